/** A member's part of an undo of keys or of the tree: it finds a moment, gives pages, and takes guarded writes. It remembers nothing. */

import { prefixEnd } from '@synod/client/key-range.ts';
import { ByteReader, MalformedBytes } from '@synod/consensus';
import { type KeySpan, key, MEMBER_CALLER, NO_FLAGS, NO_LEASE, NO_SESSION } from '@synod/coordination';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import type { BatchOperation } from '@synod/coordination/batches/batch-commands.ts';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import { askAll } from '@synod/coordination/control/questions.ts';
import type { Keyspace } from '@synod/coordination/keyspace/keyspace.ts';
import { membersModule } from '@synod/coordination/members/members-module.ts';
import { namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import {
  PAGE_BYTES_MAX,
  PAGE_ROWS_MAX,
  type TreePage,
  type TreeQuery,
  treePage,
} from '@synod/coordination/undo/tree-undo.ts';
import { REVERSAL, UNDO_VERSION, type UndoState, undoModule } from '@synod/coordination/undo/undo-module.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { UndoMoment, UndoPlace } from '../../host/contract/undo.ts';
import { membersOf } from '../../host/health.ts';
import type { BasicHost } from '../../host/host.ts';
import {
  answered,
  fieldIn,
  type OwnCall,
  OwnCallError,
  requireRights,
  textIn,
  textsIn,
} from '../../host/own-calls.ts';
import { read, submit } from '../../host/service-calls.ts';
import { BACKUP_PLACES, historyBytesMaxOf, UNDO_IN_NAMESPACE, type UndoActions } from './serve-undo.ts';

interface KeyContent {
  /** In base64. */
  readonly value: string;
  readonly flags: string;
}

export interface ListedKey extends KeyContent {
  readonly name: string;
  readonly modRevision: number;
  /** By a lease or a session. */
  readonly isHeld: boolean;
}

/** Without a value, the key is deleted. `modRevision` is what the key must have; 0: it must not exist. */
export type KeyWrite = Pick<ListedKey, 'name' | 'modRevision'> & Partial<KeyContent>;

export interface KeysQuery {
  readonly path: string;
  /** 0: the current one. */
  readonly revision: number;
  /** `next` of the page before. */
  readonly from: string;
}

export interface KeysPage {
  readonly keys: readonly ListedKey[];
  readonly next: string | undefined;
}

type Located = UndoMoment & { readonly path: string };

export async function answerUndo(host: BasicHost, call: OwnCall): Promise<object> {
  if (host.clusterVersion() < UNDO_VERSION)
    throw new OwnCallError(
      STATUS.failedPrecondition,
      `an undo needs cluster version ${UNDO_VERSION}: upgrade all members`,
    );
  const namespace = fieldIn(call, 'namespace');
  if (namespace && namespace !== host.namespace?.name) return await passToNamespace(host, call);
  try {
    return await undoActions(host)[call.action as keyof UndoActions](call.input as never, call);
  } catch (error) {
    throw error instanceof MalformedBytes ? malformed() : error;
  }
}

export function undoActions(host: BasicHost) {
  const { service } = host;
  const look = async <Answer>(at: (state: UndoState) => Answer) =>
    answered(await read(service, undoModule, false, at));
  return {
    async locateKeys(input: Located, call: OwnCall): Promise<UndoPlace> {
      await requirePermission(host, call, input.path);
      return await look((state) => {
        const { revision, compactRevision } = state.keyspace;
        const past = locate(state, input, 'revision');
        return {
          now: revision,
          past: past && past.position >= Math.max(1, compactRevision) ? past : undefined,
        };
      });
    },
    async readKeys(query: KeysQuery, call: OwnCall): Promise<KeysPage> {
      requireCounts(query.revision);
      if (!textIn(call, 'from').startsWith(query.path)) throw malformed();
      await requirePermission(host, call, query.path);
      return await look(({ keyspace }) => keysPage(keyspace, query));
    },
    async writeKeys({ path, writes }: { path: string; writes: readonly KeyWrite[] }, call: OwnCall) {
      await requirePermission(host, call, path);
      if (!Array.isArray(writes)) throw malformed();
      const computed = host.calls.keys?.prefix;
      let operations = writes.map(operationOf);
      if (computed && operations.some((one) => one.key.startsWith(computed))) throw malformed();
      const left: string[] = [];
      // A batch takes effect wholly or not at all, so it is sent again without the keys that others have written.
      while (operations.length > 0) {
        const command = { module: 'batches', kind: 'run', operations, knownDelays: 0 } as const;
        const result = answered(await submit(service, batchesModule, command, call.caller));
        if (result.kind !== 'batch' || result.succeeded) break;
        const isDone = (at: number): boolean => result.outcomes[at]?.kind === 'done';
        left.push(...operations.flatMap((one, at) => (isDone(at) ? [] : one.key)));
        operations = operations.filter((_, at) => isDone(at));
      }
      return { left };
    },
    /** Makes the present a checkpoint, so that the undo can be undone. */
    async locateTree(input: Located): Promise<UndoPlace> {
      const command = {
        module: 'undo',
        kind: 'mark',
        timeMs: undefined,
        historyBytesMax: historyBytesMaxOf(host),
      } as const;
      const { zxid } = answered(await submit(service, undoModule, command, MEMBER_CALLER));
      return await look((state) => {
        const past = locate(state, input, 'zxid');
        return {
          now: zxid,
          past: past && state.tree.history.lastNumberAt(past.position) !== undefined ? past : undefined,
        };
      });
    },
    async readTree(query: TreeQuery): Promise<TreePage<string>> {
      requireCounts(query.zxid ?? 0, query.from?.[0] ?? 0, query.from?.[1] ?? 0);
      const page = await look(({ tree }) => treePage(tree, query));
      if (page === undefined) throw historyGone();
      return { ...page, images: page.images.map((image) => Buffer.from(image).toString('base64')) };
    },
    async writeTree(_: { path: string; writes: readonly string[] }, call: OwnCall) {
      const changes = textsIn(call, 'writes').map((one) =>
        REVERSAL.read(new ByteReader(Buffer.from(one, 'base64'))),
      );
      const command = { module: 'undo', kind: 'revertTree', timeMs: host.time.nowMs(), changes } as const;
      return { left: answered(await submit(service, undoModule, command, call.caller)).left };
    },
    places: (_: object) => placesAtMembers(host),
    /** Says whose backups suit, from when an age counts, and which protocol the namespace `of` has. */
    async identify({ of }: { readonly of?: string }, call: OwnCall) {
      if (of) host.calls.requireRoot(call);
      const protocol = answered(
        await read(service, namespacesModule, false, (all) => all.named(of ?? '')?.protocol),
      );
      return {
        clusterId: service.clusterId,
        namespace: host.namespace?.name,
        nowMs: host.time.nowMs(),
        protocol,
      };
    },
  };
}

/** The command may run on any member's machine. The root of a namespace is not the cluster's. */
async function placesAtMembers(host: BasicHost) {
  const members = host.namespace === undefined ? await membersOf(host.service) : [];
  return { places: [...(await askAll(host, members, BACKUP_PLACES, null)).values()] };
}

function locate(state: UndoState, { timeMs, position }: Located, counter: 'revision' | 'zxid') {
  requireCounts(timeMs ?? 0, position ?? 0);
  if (timeMs === undefined) return position === undefined ? undefined : { position };
  const mark = state.newestMark((one) => one.timeMs <= timeMs);
  return mark && { position: mark[counter], timeMs: mark.timeMs };
}

/** @throws OwnCallError */
export function keysPage(keyspace: Keyspace, { path, revision, from }: KeysQuery): KeysPage {
  const span = { ...spanOf(path), ...(from !== '' && { from: key(from) }) };
  const page = keyspace.page({
    span,
    revision,
    recordsMax: PAGE_ROWS_MAX,
    keysMax: 4 * PAGE_ROWS_MAX,
    bytesMax: PAGE_BYTES_MAX,
  });
  if (page.kind === 'failure') throw historyGone();
  const keys = page.records.map(({ key: name, value, modRevision, lease, lock }) => ({
    name,
    modRevision,
    value: Buffer.from(value).toString('base64'),
    flags: lock?.flags ?? NO_FLAGS,
    isHeld: lease !== NO_LEASE || (lock?.session ?? NO_SESSION) !== NO_SESSION,
  }));
  return { keys, next: page.next };
}

function operationOf(write: KeyWrite): Extract<BatchOperation, { kind: 'put' | 'delete' }> {
  const { name, modRevision: expectedRevision, value, flags = NO_FLAGS } = { ...write };
  requireCounts(expectedRevision);
  if (
    [name, value ?? '', flags].some((text) => typeof text !== 'string') ||
    !/^[^\u0100-\uffff]+$/.test(name) ||
    !/^[\da-f]{16}$/.test(flags)
  )
    throw malformed();
  return typeof value === 'string'
    ? { kind: 'put', key: key(name), expectedRevision, value: Buffer.from(value, 'base64'), flags }
    : { kind: 'delete', key: key(name), expectedRevision };
}

function spanOf(prefix: string): KeySpan {
  if (/[\u0100-\uffff]/.test(prefix)) throw malformed();
  return { from: key(prefix || '\0'), to: key(prefixEnd(prefix)) };
}

/** The declaration admits every user, because only the input names the keys. */
async function requirePermission({ service }: BasicHost, { caller }: OwnCall, prefix: string): Promise<void> {
  const span = spanOf(prefix);
  const refusal = await read(service, authModule, false, ({ isEnabled, rights }) =>
    isEnabled
      ? (rights.refusalOfSpan(caller, span, 'read') ?? rights.refusalOfSpan(caller, span, 'write'))
      : undefined,
  );
  requireRights(answered(refusal), 'read and write permission for the whole prefix');
}

/** A namespace's own list of namespaces is empty, so its clients reach no other (NS1). */
async function passToNamespace(host: BasicHost, call: OwnCall): Promise<object> {
  host.calls.requireRoot(call);
  const name = textIn(call, 'namespace');
  const group = answered(await read(host.service, namespacesModule, false, (all) => all.named(name)?.group));
  if (group === undefined)
    throw new OwnCallError(STATUS.notFound, 'there is no such namespace: see `synod namespace list`');
  const members = answered(
    await read(host.service, membersModule, false, (all) => all.list().map(({ id }) => id)),
  );
  const unavailable = (why: string) =>
    new OwnCallError(STATUS.unavailable, `the namespace did not answer (${why}): see \`synod health\``);
  for (const member of members.filter(host.reaches)) {
    const [answer] = await host.members
      .ask(member, UNDO_IN_NAMESPACE, { group, action: call.action, input: call.input })
      .catch(({ message }: Error) => Promise.reject(unavailable(message)));
    if (answer === undefined) continue;
    if ('output' in answer) return answer.output;
    throw new OwnCallError(answer.status, answer.message);
  }
  throw unavailable('this member reaches none of its hosts');
}

function requireCounts(...numbers: readonly number[]): void {
  if (!numbers.every((number) => Number.isSafeInteger(number) && number >= 0)) throw malformed();
}

function malformed(): OwnCallError {
  return new OwnCallError(
    STATUS.invalidArgument,
    'the request is not that of an undo: use the same release of synod for the command and the members',
  );
}

function historyGone(): OwnCallError {
  return new OwnCallError(
    STATUS.failedPrecondition,
    'the history was compacted while it was read, and nothing was changed: try again',
  );
}
