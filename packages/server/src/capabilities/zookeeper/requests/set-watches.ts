/** Sets a client's watches again after it has reconnected, and tells it what it missed since. */
import { TREE_ERROR } from '@synod/coordination/tree/tree-errors.ts';
import type { TreeReading } from '@synod/coordination/tree/tree-reading.ts';
import { PERMISSION, type ZkIdentity, type ZnodeView } from '@synod/coordination/tree/znode.ts';
import type { SetWatches } from '../records/records.ts';
import { eventFrame } from '../watches/watch-events.ts';
import { WATCH } from '../watches/watch-table.ts';
import type { ReadContext } from './reads.ts';

type Request = Omit<SetWatches, 'persistentWatches' | 'persistentRecursiveWatches'> & Partial<SetWatches>;

export const WATCHES_A_STEP = 250;
const LISTS = [
  'dataWatches',
  'existWatches',
  'childWatches',
  'persistentWatches',
  'persistentRecursiveWatches',
] as const;

/** Smaller requests that together have the same effect. Java's client also splits its watches. */
export function stepsOf(request: Request): Request[] {
  const empty = { relativeZxid: request.relativeZxid, dataWatches: [], existWatches: [], childWatches: [] };
  const steps: Request[] = [];
  for (const list of LISTS) {
    const paths = request[list] ?? [];
    for (let at = 0; at < paths.length; at += WATCHES_A_STEP)
      steps.push({ ...empty, [list]: paths.slice(at, at + WATCHES_A_STEP) });
  }
  return steps;
}

/** @returns false if the client's share of the memory has no room for all of them */
export function setWatches(request: Request, { tree, watches, requester }: ReadContext): boolean {
  const { relativeZxid, persistentWatches = [], persistentRecursiveWatches = [] } = request;
  // A client may name any path here. As with other events, one that it may not read only uses up the watch.
  const tell = (event: Parameters<typeof eventFrame>[0], path: string): void => {
    if (tree.find(path, PERMISSION.read, requester.identities) !== TREE_ERROR.noPermission)
      requester.sendEvent(eventFrame(event, path));
  };
  let hasRoom = true;
  const add = (path: string, kinds: number): void => {
    hasRoom &&= watches.add(path, requester, kinds);
  };
  for (const path of request.dataWatches) {
    const znode = znodeAt(tree, path);
    if (znode === undefined) tell('deleted', path);
    else if (znode.mzxid > relativeZxid) tell('dataChanged', path);
    else add(path, WATCH.data);
  }
  for (const path of request.existWatches)
    if (znodeAt(tree, path) === undefined) add(path, WATCH.data);
    else tell('created', path);
  for (const path of request.childWatches) {
    const znode = znodeAt(tree, path);
    if (znode === undefined) tell('deleted', path);
    else if (znode.pzxid > relativeZxid) tell('childrenChanged', path);
    else add(path, WATCH.child);
  }
  // ZooKeeper tells nothing of what these missed.
  for (const path of persistentWatches) add(path, WATCH.persistent);
  for (const path of persistentRecursiveWatches) add(path, WATCH.recursive);
  return hasRoom;
}

const ANYBODY: readonly ZkIdentity[] = [{ scheme: 'super', id: '' }];

function znodeAt(tree: TreeReading, path: string): ZnodeView | undefined {
  const found = tree.find(path, PERMISSION.read, ANYBODY);
  return typeof found === 'number' ? undefined : found;
}
