/** Changes of the tree as clients hear of them. */
import { permits } from '@synod/coordination/tree/access-lists.ts';
import type { TreeChange } from '@synod/coordination/tree/tree-commands.ts';
import { type Acl, PERMISSION, type ZkIdentity } from '@synod/coordination/tree/znode.ts';
import { framed } from '../records/jute.ts';
import { REPLY_HEADER, WATCHER_EVENT } from '../records/records.ts';
import type { NodeEventKind, WatchOwner, WatchTable } from './watch-table.ts';

const EVENT_TYPES: Readonly<Record<NodeEventKind, number>> = {
  created: 1,
  deleted: 2,
  dataChanged: 3,
  childrenChanged: 4,
};
const NOTIFICATION_XID = -1;
const SYNC_CONNECTED = 3;
/** The zxid of events that tell what a client missed. */
const NO_ZXID = -1;

export interface EventReceiver extends WatchOwner {
  readonly identities: readonly ZkIdentity[];
  /** @param frame with its length */
  sendEvent(frame: Uint8Array): void;
}

type NodeChange = Extract<TreeChange, { readonly kind: 'created' | 'deleted' | 'dataSet' }>;

/** Tells everybody whom a change concerns. Must run before any answer that shows the change. @returns how many they are */
export function tellWatchers(table: WatchTable<EventReceiver>, change: NodeChange): number {
  if (table.count === 0) return 0;
  const { kind, path, zxid, acl, parentAcl } = change;
  const count = tell(table, { kind: kind === 'dataSet' ? 'dataChanged' : kind, path, zxid, acl });
  if (kind === 'dataSet' || path === '/') return count;
  const parent = path.slice(0, path.lastIndexOf('/')) || '/';
  return count + tell(table, { kind: 'childrenChanged', path: parent, zxid, acl: parentAcl });
}

interface NodeEvent {
  readonly kind: NodeEventKind;
  readonly path: string;
  readonly zxid: number;
  readonly acl: Acl;
}

function tell(table: WatchTable<EventReceiver>, { kind, path, zxid, acl }: NodeEvent): number {
  let frame: Uint8Array | undefined;
  const watchers = table.fire(path, kind);
  for (const watcher of watchers) {
    // The watch is used up all the same.
    if (!permits(acl, PERMISSION.read, watcher.identities)) continue;
    frame ??= eventFrame(kind, path, zxid);
    watcher.sendEvent(frame);
  }
  return watchers.length;
}

/** An event as a frame, with its length. */
export function eventFrame(kind: NodeEventKind, path: string, zxid: number = NO_ZXID): Uint8Array {
  return framed((writer) => {
    REPLY_HEADER.write(writer, { xid: NOTIFICATION_XID, zxid, err: 0 });
    WATCHER_EVENT.write(writer, { type: EVENT_TYPES[kind], state: SYNC_CONNECTED, path });
  });
}
