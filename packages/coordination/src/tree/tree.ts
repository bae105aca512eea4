/**
 * The replicated tree of znodes and the sessions that own its ephemeral ones. Only commands from the log change it. It has no
 * clock: the leader decides when a session has expired (session-clock.ts) and submits a command (S6).
 */

import { unreachable } from '@synod/consensus';
import type { BackendReader } from '../backend/backend.ts';
import { ZNODE_EVENTS_A_KEY } from '../limits.ts';
import type { ApplyMeter } from '../state/apply-meter.ts';
import { atOnce, type LoadSteps } from '../state/load-steps.ts';
import type { StateHash } from '../state/state-hash.ts';
import type { EntryInProgress, ModuleState } from '../state/state-module.ts';
import { permits } from './access-lists.ts';
import { Quotas } from './quotas.ts';
import type { TreeChange, TreeCommand, TreeResult, WriteOrigin, ZnodeOutcome } from './tree-commands.ts';
import { TreeEdits } from './tree-edits.ts';
import { TREE_ERROR, type TreeErrorCode } from './tree-errors.ts';
import { HISTORY_TABLE, type HistoryBackend, imageOf, TreeHistory, type ZnodeImage } from './tree-history.ts';
import { TreeImports, type TreeReversal } from './tree-imports.ts';
import { readTree } from './tree-loading.ts';
import type { TreeListener, TreeReading, ZkSessionFacts } from './tree-reading.ts';
import { FRESH_COUNTERS, TREE_TABLE, type TreeCounters, TreeRows } from './tree-rows.ts';
import { type OperationContext, refused, TreeVerdicts } from './tree-verdicts.ts';
import { NO_SESSION, type ZkIdentity, type ZkSessionId, type ZnodeView } from './znode.ts';
import { ROOT } from './znode-paths.ts';
import { LIFETIME, NARROW, NOWHERE, type Slot, WIDE, ZnodeTable } from './znode-table.ts';

type CommandOf<Kind extends TreeCommand['kind']> = Extract<TreeCommand, { readonly kind: Kind }>;
type EndSessionCommand = CommandOf<'closeSession' | 'expireSession'>;

/** A result without the facts that all have. */
type Done = TreeResult extends infer Result
  ? Result extends TreeResult
    ? Omit<Result, 'zxid' | 'revision'>
    : never
  : never;

const SUPERUSER = [{ scheme: 'super', id: '' }];
const REFUSED: Done = { kind: 'attachmentRefused' };

export class Tree implements ModuleState<TreeCommand, TreeResult>, TreeReading {
  readonly history: TreeHistory;
  private readonly backend: HistoryBackend;
  private readonly table = new ZnodeTable();
  private readonly counters: TreeCounters = { ...FRESH_COUNTERS };
  private readonly version: { readonly current: number };
  private readonly rows: TreeRows;
  private readonly edits: TreeEdits;
  private readonly quotas: Quotas;
  private readonly verdicts: TreeVerdicts;
  private readonly imports: TreeImports;
  private zkSessions = new Map<ZkSessionId, ZkSessionFacts>();
  private readonly listeners = new Set<TreeListener>();
  /** Events that the listeners have sent, and that the meter has not counted yet. */
  private eventCount = 0;
  /** While a multi runs: its changes, which the listeners hear of afterwards. */
  private untold: TreeChange[] | undefined = undefined;
  /** Something changed since the rows were flushed. */
  private isDirty = false;

  constructor(backend: HistoryBackend, version: { readonly current: number }) {
    this.version = version;
    this.backend = backend;
    this.rows = new TreeRows(backend, this.table);
    this.history = new TreeHistory(backend, this.table);
    this.edits = new TreeEdits(this.table, this.rows, this.counters, this.history);
    this.quotas = new Quotas(this.table, this.edits);
    this.verdicts = new TreeVerdicts(this.table, this.edits, this.quotas);
    this.imports = new TreeImports(this.table, {
      edits: this.edits,
      quotas: this.quotas,
      verdicts: this.verdicts,
    });
  }

  unload(): void {
    this.table.replaceBy(new ZnodeTable());
  }

  load(): void {
    this.unload();
    atOnce(this.prepareLoad(this.backend))();
  }

  *prepareLoad(rows: BackendReader): LoadSteps<() => void> {
    const { table, counters, sessions } = yield* readTree(rows);
    const loadQuotas = yield* this.quotas.prepareLoad(table);
    return () => {
      this.table.replaceBy(table);
      this.zkSessions = sessions;
      Object.assign(this.counters, counters);
      loadQuotas();
      this.rows.forgetChanges();
      this.history.load();
      this.isDirty = false;
      this.tell({ kind: 'replaced' });
    };
  }

  beforeCommit(): void {
    if (!this.isDirty) return;
    this.isDirty = false;
    this.rows.flush(this.counters);
    this.history.flush();
  }

  hashInto(hash: StateHash): void {
    this.beforeCommit();
    hash.rows(this.backend, TREE_TABLE);
    hash.rows(this.backend, HISTORY_TABLE);
  }

  /** Users of the keyspace have no rights here: access lists decide. */
  refusal(): undefined {
    return undefined;
  }

  apply(entry: EntryInProgress, command: TreeCommand): TreeResult {
    this.isDirty = true;
    // The most frequent result is made without a spread.
    const result: TreeResult =
      command.kind === 'write'
        ? { kind: 'written', outcome: this.write(command), zxid: this.counters.zxid, revision: entry.current }
        : this.resultOf(this.run(command), entry);
    this.spend(entry.meter, command.kind === 'multi' ? command.operations.length : 0);
    return result;
  }

  /** Counts the keys, and what was done since the last call. @returns whether the turn is over */
  private spend(meter: ApplyMeter, keys: number): boolean {
    meter.spend(keys + this.eventCount / ZNODE_EVENTS_A_KEY, this.verdicts.touchedBytes);
    this.eventCount = 0;
    this.verdicts.touchedBytes = 0;
    return meter.isSpent;
  }

  /** A session may have very many ephemeral znodes, and an entry very many commands. */
  applyInSteps(entry: EntryInProgress, command: TreeCommand): Generator<void, TreeResult> | undefined {
    if (command.kind === 'closeSession' || command.kind === 'expireSession')
      return this.endInSteps(entry, command);
    if (command.kind === 'multi') return this.multiInSteps(entry, command);
    return entry.meter.isSpent ? this.inNextTurn(entry, command) : undefined;
  }

  /** Each of its changes may have thousands of watchers. No client reads the tree before all are told. */
  private *multiInSteps(entry: EntryInProgress, command: CommandOf<'multi'>): Generator<void, TreeResult> {
    if (entry.meter.isSpent) yield;
    const changes: TreeChange[] = [];
    this.untold = changes;
    const result = this.apply(entry, command);
    this.untold = undefined;
    for (const change of changes) {
      this.tell(change);
      if (this.eventCount > 0 && this.spend(entry.meter, 0)) yield;
    }
    return result;
  }

  private *inNextTurn(entry: EntryInProgress, command: TreeCommand): Generator<void, TreeResult> {
    yield;
    return this.apply(entry, command);
  }

  private *endInSteps(entry: EntryInProgress, command: EndSessionCommand): Generator<void, TreeResult> {
    this.isDirty = true;
    const isVoid = command.kind === 'expireSession' && !this.admitClock(command.epoch);
    return this.resultOf(isVoid ? REFUSED : yield* this.endSession(command, entry.meter), entry);
  }

  private resultOf(done: Done, { current }: EntryInProgress): TreeResult {
    return { ...done, zxid: this.counters.zxid, revision: current } as TreeResult;
  }

  private run(command: Exclude<TreeCommand, CommandOf<'write'>>): Done {
    switch (command.kind) {
      case 'multi':
        return { kind: 'multiWritten', outcomes: this.multi(command) };
      case 'import':
        return { kind: 'written', outcome: this.import(command) };
      case 'createSession':
        return this.createSession(command);
      case 'attachSession':
        return this.attachSession(command);
      case 'closeSession':
      case 'expireSession':
        throw new Error('the end of a session is applied in steps');
      case 'announceClock':
        this.admitClock(command.epoch);
        return { kind: 'clockAnnounced' };
      case 'reap':
        return this.reap(command);
      default:
        return unreachable(command);
    }
  }

  private write(command: CommandOf<'write'>): ZnodeOutcome {
    const context = this.begin(command);
    const outcome = this.refusalOf(command) ?? this.verdicts.run(command.operation, context);
    this.settle();
    return outcome;
  }

  private import(command: CommandOf<'import'>): ZnodeOutcome {
    const context = this.begin(command);
    const outcome = this.refusalOf(command) ?? this.imports.run(command.change, context);
    if (outcome.kind !== 'refused') this.counters.zxid = Math.max(context.zxid, command.change.sourceZxid);
    this.settle();
    return outcome;
  }

  *checkpoint(historyBytesMax: number, meter: ApplyMeter): Generator<void, void> {
    yield* this.history.checkpoint(this.counters, historyBytesMax, meter);
    this.isDirty = true;
  }

  /** @returns whether it took effect */
  revert(change: TreeReversal, timeMs: number): boolean {
    this.isDirty = true;
    const origin = {
      timeMs,
      session: NO_SESSION,
      attachment: 0,
      identities: SUPERUSER,
      enforcesQuotas: false,
    };
    const isDone = this.imports.revert(change, this.begin(origin));
    this.settle();
    return isDone;
  }

  /** The znodes from a number on. All members have them in the same order. */
  *images(fromNumber: number): Generator<[place: number[], image: ZnodeImage]> {
    // The root has no row until it changes.
    for (const paths of [fromNumber === 0 ? [ROOT] : [], this.rows.paths(fromNumber || 1)])
      for (const path of paths) {
        const image = imageOf(this.table, this.table.find(path)!);
        yield [[image.number], image];
      }
  }

  private multi(command: CommandOf<'multi'>): ZnodeOutcome[] {
    const { operations } = command;
    const context = this.begin(command);
    const gone = this.refusalOf(command);
    const outcomes: ZnodeOutcome[] = [];
    for (const operation of operations) {
      const outcome = gone ?? this.verdicts.run(operation, context);
      if (outcome.kind === 'refused') {
        this.edits.rollBack();
        this.quotas.reload();
        const failed = outcomes.length;
        return operations.map((_, at) =>
          at === failed ? outcome : refused(at < failed ? 'none' : 'notTried'),
        );
      }
      outcomes.push(outcome);
    }
    this.settle();
    return outcomes;
  }

  /** Every write has its own number, even if it is refused. */
  private begin({ timeMs, session, identities, enforcesQuotas }: WriteOrigin): OperationContext {
    this.quotas.begin();
    this.counters.timeMs = timeMs;
    return {
      zxid: ++this.counters.zxid,
      timeMs,
      session,
      identities,
      enforcesQuotas,
      clusterVersion: this.version.current,
    };
  }

  private refusalOf({ session, attachment }: WriteOrigin): ZnodeOutcome | undefined {
    const known = this.zkSessions.get(session);
    if (known === undefined) return refused('sessionExpired');
    return known.attachment === attachment ? undefined : refused('sessionMoved');
  }

  private settle(): void {
    this.edits.settle(this.counters.zxid, this.listeners.size === 0 ? undefined : this.tell);
  }

  private createSession({ session, password, timeoutMs }: CommandOf<'createSession'>): Done {
    if (this.zkSessions.has(session)) return REFUSED;
    this.counters.zxid++;
    return this.attach({ id: session, password, timeoutMs });
  }

  private attachSession({ session, password, timeoutMs }: CommandOf<'attachSession'>): Done {
    if (this.zkSessions.get(session)?.password !== password) return REFUSED;
    return this.attach({ id: session, password, timeoutMs });
  }

  private attach(facts: Omit<ZkSessionFacts, 'attachment'>): Done {
    const attachment = ++this.counters.lastAttachment;
    const session = { ...facts, attachment };
    this.zkSessions.set(facts.id, session);
    this.rows.saveSession(session);
    this.tell({ kind: 'sessionAttached', session: facts.id, attachment });
    return { kind: 'sessionAttached', attachment };
  }

  /** All ephemeral znodes go in one step for clients, because no client reads the tree before the entry is complete. */
  private *endSession(command: EndSessionCommand, meter: ApplyMeter): Generator<void, Done> {
    const session = this.zkSessions.get(command.session);
    if (session?.attachment !== command.attachment) return REFUSED;
    this.counters.zxid++;
    this.quotas.begin();
    for (const slot of [...(this.table.ephemerals.get(session.id) ?? [])]) {
      this.verdicts.remove(slot, this.counters.zxid);
      this.settle();
      if (!this.spend(meter, 1)) continue;
      // Otherwise the next commit would write the rows of all parents in one turn.
      this.rows.flush(this.counters);
      yield;
    }
    this.zkSessions.delete(session.id);
    this.rows.removeSession(session);
    this.tell({ kind: 'sessionEnded', session: session.id });
    return { kind: 'sessionEnded' };
  }

  /** Notes that the session clock of an epoch is in use. @returns false if a later epoch's clock is known */
  private admitClock(epoch: number): boolean {
    if (epoch < this.counters.clockEpoch) return false;
    this.counters.clockEpoch = epoch;
    return true;
  }

  private reap({ znodes }: CommandOf<'reap'>): Done {
    let deletedCount = 0;
    for (const { path, mzxid, pzxid } of znodes) {
      const slot = this.table.find(path);
      if (slot === undefined || !this.isReapable(slot)) continue;
      if (this.table.wide(slot, WIDE.mzxid) !== mzxid || this.table.wide(slot, WIDE.pzxid) !== pzxid)
        continue;
      this.quotas.begin();
      this.verdicts.remove(slot, ++this.counters.zxid);
      this.settle();
      deletedCount++;
    }
    return { kind: 'reaped', deletedCount };
  }

  /** Whether a znode goes by itself once its time has come. A container that never had a child stays. */
  private isReapable(slot: Slot): boolean {
    if (this.table.narrow(slot, NARROW.childCount) > 0) return false;
    const lifetime = this.table.narrow(slot, NARROW.lifetime);
    return (
      lifetime === LIFETIME.ttl ||
      (lifetime === LIFETIME.container && this.table.narrow(slot, NARROW.creations) !== 0)
    );
  }

  /** Containers and TTL znodes without children. `ttlMs`: 0 for a container. */
  *reapable(): Generator<{
    readonly path: string;
    readonly mzxid: number;
    readonly pzxid: number;
    readonly mtimeMs: number;
    readonly ttlMs: number;
  }> {
    const { table } = this;
    for (const slots of [table.containers, table.ttls.keys()])
      for (const slot of slots)
        if (this.isReapable(slot)) {
          const { mzxid, pzxid, mtimeMs } = table.view(slot);
          yield { path: table.path(slot), mzxid, pzxid, mtimeMs, ttlMs: table.ttls.get(slot) ?? 0 };
        }
  }

  /** Whether there are containers or TTL znodes. */
  get hasReapable(): boolean {
    return this.table.containers.size > 0 || this.table.ttls.size > 0;
  }

  /** The wall clock of the last write, by its member. */
  get timeMs(): number {
    return this.counters.timeMs;
  }

  get zxid(): number {
    return this.counters.zxid;
  }

  get znodeCount(): number {
    return this.table.count;
  }

  get ephemeralCount(): number {
    return this.table.owners.size;
  }

  get dataBytes(): number {
    return this.table.bytes;
  }

  find(path: string, permissions: number, identities: readonly ZkIdentity[]): ZnodeView | TreeErrorCode {
    const slot = this.table.find(path || ROOT);
    if (slot === undefined) return TREE_ERROR.noNode;
    if (!permits(this.table.acl(slot), permissions, identities)) return TREE_ERROR.noPermission;
    return this.table.view(slot);
  }

  childNames(path: string): string[] {
    const start = path.length <= 1 ? 1 : path.length + 1;
    return this.childPaths(path).map((child) => child.slice(start));
  }

  childPaths(path: string): string[] {
    const slot = this.table.find(path || ROOT);
    return slot === undefined ? [] : this.table.childPaths(slot);
  }

  descendantCount(path: string): number {
    const slot = this.table.find(path || ROOT);
    if (slot === undefined) return 0;
    if (this.table.narrow(slot, NARROW.parent) === NOWHERE) return this.table.count - 1;
    let count = 0;
    for (const _ of this.table.descendants(slot)) count++;
    return count;
  }

  ephemeralsOf(session: ZkSessionId, prefix: string): string[] {
    return [...this.pathsOf(this.table.ephemerals.get(session) ?? [])].filter((path) =>
      path.startsWith(prefix),
    );
  }

  session(id: ZkSessionId): ZkSessionFacts | undefined {
    return this.zkSessions.get(id);
  }

  sessions(): Iterable<ZkSessionFacts> {
    return this.zkSessions.values();
  }

  get sessionCount(): number {
    return this.zkSessions.size;
  }

  *ephemerals(): Generator<{ readonly session: ZkSessionId; readonly paths: Iterable<string> }> {
    for (const [session, slots] of this.table.ephemerals) yield { session, paths: this.pathsOf(slots) };
  }

  listen(listener: TreeListener): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  private readonly tell = (change: TreeChange): void => {
    if (this.untold !== undefined) this.untold.push(change);
    else for (const listener of this.listeners) listener(change, this.noteEvents);
  };

  private readonly noteEvents = (count: number): void => {
    this.eventCount += count;
  };

  private *pathsOf(slots: Iterable<Slot>): Generator<string> {
    for (const slot of slots) yield this.table.path(slot);
  }
}
