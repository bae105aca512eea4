/** Sets a client's watches again after it has reconnected, and tells it what it missed since. */
import { TREE_ERROR } from '@synod/coordination/tree/tree-errors.ts';
import type { TreeReading } from '@synod/coordination/tree/tree-reading.ts';
import { PERMISSION, type ZkIdentity, type ZnodeView } from '@synod/coordination/tree/znode.ts';
import type { SetWatches } from '../records/records.ts';
import { eventFrame } from '../watches/watch-events.ts';
import { WATCH } from '../watches/watch-table.ts';
import type { ReadContext } from './reads.ts';

type Request = Omit<SetWatches, 'persistentWatches' | 'persistentRecursiveWatches'> & Partial<SetWatches>;

export function setWatches(request: Request, { tree, watches, requester }: ReadContext): void {
  const { relativeZxid, persistentWatches = [], persistentRecursiveWatches = [] } = request;
  // A client may name any path here. As with other events, one that it may not read only uses up the watch.
  const tell = (event: Parameters<typeof eventFrame>[0], path: string): void => {
    if (tree.find(path, PERMISSION.read, requester.identities) !== TREE_ERROR.noPermission)
      requester.sendEvent(eventFrame(event, path));
  };
  for (const path of request.dataWatches) {
    const znode = znodeAt(tree, path);
    if (znode === undefined) tell('deleted', path);
    else if (znode.mzxid > relativeZxid) tell('dataChanged', path);
    else watches.add(path, requester, WATCH.data);
  }
  for (const path of request.existWatches)
    if (znodeAt(tree, path) === undefined) watches.add(path, requester, WATCH.data);
    else tell('created', path);
  for (const path of request.childWatches) {
    const znode = znodeAt(tree, path);
    if (znode === undefined) tell('deleted', path);
    else if (znode.pzxid > relativeZxid) tell('childrenChanged', path);
    else watches.add(path, requester, WATCH.child);
  }
  // ZooKeeper tells nothing of what these missed.
  for (const path of persistentWatches) watches.add(path, requester, WATCH.persistent);
  for (const path of persistentRecursiveWatches) watches.add(path, requester, WATCH.recursive);
}

const ANYBODY: readonly ZkIdentity[] = [{ scheme: 'super', id: '' }];

function znodeAt(tree: TreeReading, path: string): ZnodeView | undefined {
  const found = tree.find(path, PERMISSION.read, ANYBODY);
  return typeof found === 'number' ? undefined : found;
}
