/** Requests that are answered from this member's own state, and change at most the watches of their connection. */
import { TREE_ERROR } from '@synod/coordination/tree/tree-errors.ts';
import type { TreeReading } from '@synod/coordination/tree/tree-reading.ts';
import { type Acl, PERMISSION, type ZkIdentity } from '@synod/coordination/tree/znode.ts';
import { ERROR } from '../records/error-codes.ts';
import type { Format, JuteReader, JuteWriter } from '../records/jute.ts';
import { OPCODE } from '../records/opcodes.ts';
import { REPLIES, REQUESTS } from '../records/records.ts';
import { WATCH, type WatchTable } from '../watches/watch-table.ts';
import type { Requester } from './requester.ts';

export interface ReadContext {
  readonly tree: TreeReading;
  readonly watches: WatchTable<Requester>;
  readonly requester: Requester;
}

/**
 * Writes the record of the answer behind its header, or returns an error, and what it has written then does not count.
 * @throws UndecodableRecord
 */
export type Read = (reader: JuteReader, context: ReadContext, writer: JuteWriter) => number;

function read<Request>(
  format: Format<Request>,
  answer: (request: Request, context: ReadContext, writer: JuteWriter) => number,
): Read {
  return (reader, context, writer) => answer(format.read(reader), context, writer);
}

const exists = read(REQUESTS.watch, ({ path, watch }, { tree, watches, requester }, writer) => {
  if (path.includes('\0')) return ERROR.badArguments;
  const found = tree.find(path, PERMISSION.read, requester.identities);
  if (found === TREE_ERROR.noPermission) return found;
  // A watch on a missing node fires when the node is created.
  if (watch && !watches.add(path, requester, WATCH.data)) return ERROR.quotaExceeded;
  if (typeof found === 'number') return found;
  REPLIES.stat.write(writer, { stat: found });
  return ERROR.ok;
});

export function writeData(
  { path, watch }: { readonly path: string; readonly watch: boolean },
  { tree, watches, requester }: ReadContext,
  writer: JuteWriter,
): number {
  const found = tree.find(path, PERMISSION.read, requester.identities);
  if (typeof found === 'number') return found;
  if (watch && !watches.add(path, requester, WATCH.data)) return ERROR.quotaExceeded;
  REPLIES.data.write(writer, { data: found.data, stat: found });
  return ERROR.ok;
}

const getAcl = read(REQUESTS.path, ({ path }, { tree, requester }, writer) => {
  const isAdmin = typeof tree.find(path, PERMISSION.admin, requester.identities) !== 'number';
  const found = tree.find(path, PERMISSION.read | PERMISSION.admin, requester.identities);
  if (typeof found === 'number') return found;
  REPLIES.acl.write(writer, { acl: isAdmin ? found.acl : withoutHashes(found.acl), stat: found });
  return ERROR.ok;
});

/** Who may not change the list sees users, but not the hashes of their passwords. */
function withoutHashes(acl: Acl): Acl {
  return acl.map((entry) => (entry.scheme === 'digest' ? { ...entry, id: `${userOf(entry)}:x` } : entry));
}

const whoAmI: Read = (_, { requester }, writer) => {
  const clientInfo = requester.identities.map((identity) => ({
    authScheme: identity.scheme,
    user: userOf(identity),
  }));
  REPLIES.clientInfo.write(writer, { clientInfo });
  return ERROR.ok;
};

function userOf({ scheme, id }: ZkIdentity): string {
  return scheme === 'digest' ? id.slice(0, id.indexOf(':')) : id;
}

const getEphemerals = read(REQUESTS.ephemerals, ({ prefixPath }, { tree, requester }, writer) => {
  // Clients expect no order. The newest come first.
  const ephemerals = tree.ephemeralsOf(requester.session, prefixPath ?? '').reverse();
  REPLIES.ephemerals.write(writer, { ephemerals });
  return ERROR.ok;
});

const getAllChildrenNumber = read(REQUESTS.path, ({ path }, { tree, requester }, writer) => {
  const found = tree.find(path, PERMISSION.read, requester.identities);
  if (typeof found === 'number') return found;
  REPLIES.number.write(writer, { totalNumber: tree.descendantCount(path) });
  return ERROR.ok;
});

/** By the `type` of checkWatches and removeWatches. */
const WATCH_TYPES: Readonly<Record<number, number | 'any'>> = {
  1: WATCH.child,
  2: WATCH.data,
  3: 'any',
  4: WATCH.persistent,
  5: WATCH.recursive,
};

const checkWatches = read(REQUESTS.watchKind, ({ path, type }, { watches, requester }) => {
  const kinds = WATCH_TYPES[type];
  if (kinds === undefined) return ERROR.marshalling;
  return watches.has(path, requester, kinds) ? ERROR.ok : ERROR.noWatcher;
});

const removeWatches = read(REQUESTS.watchKind, ({ path, type }, { watches, requester }) => {
  const kinds = WATCH_TYPES[type];
  if (kinds === undefined) return ERROR.marshalling;
  return watches.remove(path, requester, kinds) ? ERROR.ok : ERROR.noWatcher;
});

/** By the `mode` of addWatch. */
const WATCH_MODES: Readonly<Record<number, number>> = { 0: WATCH.persistent, 1: WATCH.recursive };

const addWatch = read(REQUESTS.addWatch, ({ path, mode }, { watches, requester }, writer) => {
  const kind = WATCH_MODES[mode];
  if (kind === undefined) return ERROR.marshalling;
  if (!watches.add(path, requester, kind)) return ERROR.quotaExceeded;
  REPLIES.error.write(writer, { err: ERROR.ok });
  return ERROR.ok;
});

/** The request has been ordered behind a quorum round, which is all that it is for. */
const sync = read(REQUESTS.sync, ({ path }, _, writer) => {
  REPLIES.sync.write(writer, { path });
  return ERROR.ok;
});

export const READS: ReadonlyMap<number, Read> = new Map<number, Read>([
  [OPCODE.exists, exists],
  [OPCODE.getAcl, getAcl],
  [OPCODE.sync, sync],
  [OPCODE.checkWatches, checkWatches],
  [OPCODE.removeWatches, removeWatches],
  [OPCODE.addWatch, addWatch],
  [OPCODE.getEphemerals, getEphemerals],
  [OPCODE.getAllChildrenNumber, getAllChildrenNumber],
  [OPCODE.whoAmI, whoAmI],
]);
