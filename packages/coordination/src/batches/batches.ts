/** Runs batches on the keyspace and the catalogue. It has no state of its own. */
import { assert, unreachable } from '@synod/consensus';
import type { AuthState } from '../auth/auth-state.ts';
import type { Catalogue } from '../catalogue/catalogue.ts';
import type { CatalogueOperation } from '../catalogue/catalogue-commands.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type { Sessions } from '../sessions/sessions.ts';
import { type ApplyMeter, UNMETERED } from '../state/apply-meter.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import type { EntryInProgress, ModuleState } from '../state/state-module.ts';
import { type Key, type KeyRecord, key, NO_SESSION, revision, type SessionId } from '../state/values.ts';
import {
  type BatchCommand,
  type BatchOperation,
  type BatchOutcome,
  type BatchRefusal,
  type BatchResult,
  writesKeys,
} from './batch-commands.ts';
import { Draft, PLAIN_LOCK } from './draft.ts';

type AuthFacts = Pick<AuthState, 'isEnabled' | 'rights'>;
export type KeyReads = Pick<
  Keyspace,
  'revision' | 'compactRevision' | 'recordOf' | 'recordsOf' | 'keysOf' | 'lastChangeOf'
>;

interface BatchNeeds {
  readonly sessions: Pick<Sessions, 'has' | 'delayCount' | 'freeBeforeEnd'>;
  readonly auth: AuthFacts;
  readonly catalogue: Pick<Catalogue, 'operate' | 'endSessions' | 'refusalOfOperation'>;
}

const FIRST_KEY = key('');

export class Batches implements ModuleState<BatchCommand, BatchResult> {
  private readonly keyspace: Keyspace;
  private readonly sessions: BatchNeeds['sessions'];
  private readonly auth: AuthFacts;
  private readonly catalogue: BatchNeeds['catalogue'];

  constructor(keyspace: Keyspace, { sessions, auth, catalogue }: BatchNeeds) {
    this.catalogue = catalogue;
    this.keyspace = keyspace;
    this.sessions = sessions;
    this.auth = auth;
  }

  load(): void {}

  apply(): never {
    throw new Error('a batch is applied in steps');
  }

  *applyInSteps(entry: EntryInProgress, command: BatchCommand): Generator<void, BatchResult> {
    const { operations, knownDelays } = command;
    if (knownDelays < this.sessions.delayCount && operations.some(({ kind }) => kind === 'lock'))
      return { kind: 'lockDelayUnknown', revision: entry.current };
    const [first] = operations;
    // Alone it cannot fail, so it needs no draft of every key.
    if (first?.kind === 'deleteAll' && operations.length === 1 && !command.catalogue?.length) {
      for (const span of first.spans) yield* entry.deleteSpan(span);
      return { kind: 'batch', revision: entry.current, succeeded: true, outcomes: [done()], catalogue: [] };
    }
    const draft = new Draft(this.keyspace, entry.next);
    const outcomes = yield* this.runAll(draft, operations, entry.meter);
    // In one turn and after the keys, so that the leader's work never sees changes that are then undone.
    const { outcomes: catalogue, losses } = this.catalogue.operate(
      command.catalogue ?? [],
      outcomes.every(isDone),
    );
    if (losses !== undefined) {
      if (losses.nodes.length + losses.checks.length > 0)
        draft.free((session, locked) => this.sessions.freeBeforeEnd(session, locked, losses));
      yield* draft.write(entry);
      yield* this.catalogue.endSessions(entry, losses);
    }
    return { kind: 'batch', revision: entry.current, succeeded: losses !== undefined, outcomes, catalogue };
  }

  /** Runs a batch that only reads, without the log. Only at rest. */
  read(
    operations: readonly BatchOperation[],
    ofCatalogue: readonly CatalogueOperation[] = [],
  ): Extract<BatchResult, { readonly kind: 'batch' }> {
    const current = this.keyspace.revision;
    const draft = new Draft(this.keyspace, revision(current + 1));
    const step = this.runAll(draft, operations, UNMETERED).next();
    assert(step.done === true, 'a batch without a meter runs in one step');
    const outcomes = step.value;
    const catalogue = this.catalogue.operate(ofCatalogue, false).outcomes;
    const succeeded = outcomes.every(isDone) && catalogue.every(isDone);
    return { kind: 'batch', revision: current, succeeded, outcomes, catalogue };
  }

  /** The current records and changes. Only at rest. It checks no rights: see `readerOf`. */
  get keys(): KeyReads {
    return this.keyspace;
  }

  /** Tells whether a caller may read a key, or all keys from it up to `to`. Or tells why the caller may read none. */
  readerOf(caller: Caller | undefined): Refusal | ((from: Key, to?: Key) => boolean) {
    if (!this.auth.isEnabled) return () => true;
    const { rights } = this.auth;
    const refusalToRead = (from: Key, to?: Key): Refusal | undefined =>
      rights.refusalOfSpan(caller, { from, to }, 'read');
    const refusal = rights.refusalOfUser(caller) ?? refusalToRead(FIRST_KEY);
    if (refusal !== undefined && refusal.code !== 'permissionDenied') return refusal;
    return (from, to) => refusalToRead(from, to) === undefined;
  }

  refusal(caller: Caller | undefined, { operations, catalogue = [] }: BatchCommand): Refusal | undefined {
    let refusal = this.auth.rights.refusalOfUser(caller);
    for (const operation of operations) refusal ??= this.refusalOf(caller, operation);
    for (const operation of catalogue) refusal ??= this.catalogue.refusalOfOperation(caller, operation);
    return refusal;
  }

  refusalOf(caller: Caller | undefined, operation: BatchOperation): Refusal | undefined {
    const spans = 'spans' in operation ? operation.spans : [{ from: operation.key, to: undefined }];
    for (const span of spans) {
      const refusal = this.auth.rights.refusalOfSpan(caller, span, writesKeys(operation) ? 'write' : 'read');
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  private *runAll(
    draft: Draft,
    operations: readonly BatchOperation[],
    meter: ApplyMeter,
  ): Generator<void, BatchOutcome[]> {
    const outcomes: BatchOutcome[] = [];
    for (const operation of operations) {
      if (operation.kind === 'getAll' || operation.kind === 'deleteAll')
        outcomes.push(yield* runOnAll(draft, operation, meter));
      else outcomes.push(this.run(draft, operation));
      if (meter.spend(1)) yield;
    }
    return outcomes;
  }

  private run(draft: Draft, operation: KeyOperation): BatchOutcome {
    switch (operation.kind) {
      case 'put':
        return put(draft, operation);
      case 'lock':
        return this.sessions.has(operation.session)
          ? lock(draft, operation)
          : refused({ code: 'noSuchSession' });
      case 'unlock':
        return unlock(draft, operation);
      case 'delete':
        return remove(draft, operation);
      case 'get': {
        const record = draft.get(operation.key);
        if (record !== undefined) return done(record);
        return operation.mayBeAbsent ? done() : refused({ code: 'keyAbsent' });
      }
      case 'checkRevision':
      case 'checkHolder':
      case 'checkAbsent':
        return check(draft, operation);
      default:
        return unreachable(operation);
    }
  }
}

/** An operation on a single key. */
type KeyOperation = Extract<BatchOperation, { readonly key: Key }>;
type Operation<Kind extends BatchOperation['kind']> = Extract<BatchOperation, { readonly kind: Kind }>;

function* runOnAll(
  draft: Draft,
  { kind, spans }: Operation<'getAll' | 'deleteAll'>,
  meter: ApplyMeter,
): Generator<void, BatchOutcome> {
  if (kind === 'deleteAll') {
    for (const span of spans) yield* draft.deleteAll(span, meter);
    return done();
  }
  const records: KeyRecord[] = [];
  for (const span of spans)
    for (const record of draft.inSpan(span, meter)) {
      if (record !== undefined) records.push(record);
      else if (meter.isSpent) yield;
    }
  return { kind: 'done', records };
}

function put(draft: Draft, { key, value, flags, expectedRevision }: Operation<'put'>): BatchOutcome {
  const before = draft.get(key);
  const known = before?.modRevision ?? 0;
  if (expectedRevision !== undefined && expectedRevision !== known)
    return refused({ code: 'revisionDiffers', revision: known });
  return done(draft.put(key, value, { session: holderOf(before), takenCount: 0, flags }));
}

function lock(draft: Draft, { key, value, flags, session }: Operation<'lock'>): BatchOutcome {
  const before = draft.get(key);
  const holder = holderOf(before);
  if (holder !== NO_SESSION && holder !== session) return refused({ code: 'lockedByOther' });
  const { takenCount } = before?.lock ?? PLAIN_LOCK;
  return done(
    draft.put(key, value, { session, takenCount: takenCount + (holder === session ? 0 : 1), flags }),
  );
}

function unlock(draft: Draft, { key, value, flags, session }: Operation<'unlock'>): BatchOutcome {
  const before = draft.get(key);
  if (before === undefined || holderOf(before) !== session) return refused({ code: 'notHolder' });
  const { takenCount } = before.lock ?? PLAIN_LOCK;
  return done(draft.put(key, value, { session: NO_SESSION, takenCount, flags }));
}

function remove(draft: Draft, { key, expectedRevision }: Operation<'delete'>): BatchOutcome {
  const before = draft.get(key);
  if (before === undefined) return done();
  if (expectedRevision !== undefined && expectedRevision !== before.modRevision)
    return refused({ code: 'revisionDiffers', revision: before.modRevision });
  draft.delete(key);
  return done();
}

function check(
  draft: Draft,
  operation: Operation<'checkRevision' | 'checkHolder' | 'checkAbsent'>,
): BatchOutcome {
  const record = draft.get(operation.key);
  if (operation.kind === 'checkAbsent') return record === undefined ? done() : refused({ code: 'keyExists' });
  if (record === undefined) return refused({ code: 'keyAbsent' });
  if (operation.kind === 'checkRevision')
    return record.modRevision === operation.revision
      ? done(record)
      : refused({ code: 'revisionDiffers', revision: record.modRevision });
  const holder = holderOf(record);
  return holder === operation.session ? done(record) : refused({ code: 'holderDiffers', holder });
}

function holderOf(record: KeyRecord | undefined): SessionId {
  return record?.lock?.session ?? NO_SESSION;
}

function isDone({ kind }: { readonly kind: 'done' | 'refused' }): boolean {
  return kind === 'done';
}

function done(...records: readonly KeyRecord[]): BatchOutcome {
  return { kind: 'done', records };
}

function refused(why: BatchRefusal): BatchOutcome {
  return { kind: 'refused', why };
}
