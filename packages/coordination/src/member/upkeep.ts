/** Background work of a member: commits the state, writes the rows of large deletions, removes compacted rows and saves the index. */
import type { Clock } from '@synod/consensus';
import type { Backend } from '../backend/backend.ts';
import { COMMIT_BYTES, SWEEP_HELD_AT_COMMITS, SWEEP_WAIT_FOR_PROMPT_MS, SWEEP_WAIT_MS } from '../limits.ts';
import type { CoordinationMachine } from '../machine/machine.ts';
import type { StoreBacklog } from '../machine/machine-api.ts';
import type { MemberMeasurements } from '../service/member-measurements.ts';
import type { WatchHub } from '../watches/watch-hub.ts';
import type { IndexSaver } from './index-saver.ts';
import type { MemberPaces } from './paces.ts';

/** The rows of a large deletion go to the disk in pieces of this share of a commit. Passing a piece to the store holds the thread. */
const WRITTEN_AHEAD_SHARE = 1 / 4;
/** Beside clients, a sweep commits scattered rows at this share. The journal would wait long behind a commit of more pages. */
const SWEPT_SHARE = 1 / 40;
/** It commits neighbouring rows at this share. They take few pages, but to pass them to the store holds the thread. */
const SWEPT_NEIGHBOURS_SHARE = 1 / 10;
/** Its steps then have this share of their rows. */
const SWEEP_STEP_SHARE = 1 / 5;

export interface UpkeepParts {
  readonly machine: Pick<
    CoordinationMachine,
    | 'appliedIndex'
    | 'backlog'
    | 'deferRows'
    | 'durableIndex'
    | 'persist'
    | 'prepareCommit'
    | 'sweep'
    | 'tally'
    | 'whenSettled'
    | 'writeRows'
  >;
  readonly backend: Pick<
    Backend,
    'isDefragmenting' | 'pendingRows' | 'pendingBytes' | 'progress' | 'writeAhead'
  >;
  readonly clock: Clock;
  readonly paces: Pick<
    MemberPaces,
    'commitRows' | 'commitsBehindMax' | 'commitIntervalMs' | 'deletedRowsATurn' | 'sweepRowsATurn'
  >;
  readonly saver?: Pick<IndexSaver, 'tick' | 'stop'> | undefined;
  readonly hub?: Pick<WatchHub, 'releaseHistory'>;
  /** Called after each piece of a large deletion's rows. */
  readonly rowsWritten?: () => void;
  /** A commit failed, so the member must stop. */
  readonly failed: (error: Error) => void;
  readonly measurements: Pick<MemberMeasurements, 'compactionStep' | 'compacted'>;
}

export class Upkeep implements StoreBacklog {
  private readonly parts: UpkeepParts;
  /** The commit under way: the backend's progress, and when that last changed. */
  private committing: { readonly progress: number | undefined; readonly sinceMs: number } | undefined;
  private lastCommitMs: number;
  private isWritingRows = false;
  private sweeping = false;
  /** The current sweep waits for a commit. */
  private isSweepHeld = false;
  /** The machine's counts when the last commit began. */
  private tallyAtCommit = { puts: 0, rowsCompacted: 0, runsCompacted: 0 };
  /** When the first step of the current sweep began. */
  private sweepStartedMs = 0;
  /** Set while the sweep waits for watchers. */
  private watchersAwaitedSinceMs: number | undefined;
  /** Called once all compacted rows are removed and that is committed. */
  private reclaiming: (() => void)[] = [];
  /** Goes on applying entries. Set while they wait for the store. */
  private applyMore: (() => void) | undefined = undefined;
  private isUrgent = false;
  private stopped = false;

  constructor(parts: UpkeepParts) {
    this.parts = parts;
    this.lastCommitMs = parts.clock.nowMs();
    parts.machine.deferRows(() => this.beginRows());
    parts.machine.backlog = this;
  }

  /** A replay, or a follower with a slow disk, applies faster than the store writes. A defragmentation must not stop writes. */
  get isLong(): boolean {
    const { backend, paces } = this.parts;
    return (
      this.pendingShare >= (paces.commitsBehindMax ?? Number.POSITIVE_INFINITY) && !backend.isDefragmenting
    );
  }

  whenShorter(go: () => void): void {
    this.applyMore = go;
    if (!this.committing && !this.stopped) this.commit(() => {});
  }

  /** How long the commit under way has made no progress. */
  get committingMs(): number {
    return this.committing === undefined ? 0 : this.parts.clock.nowMs() - this.committing.sinceMs;
  }

  tick(): void {
    this.releaseHistory();
    this.beginSweep();
    if (!this.committing) this.parts.saver?.tick();
    if (this.applyMore !== undefined && !this.isLong) this.releaseEntries();
    const { machine, backend, clock, paces } = this.parts;
    if (this.committing && this.committing.progress !== backend.progress) this.noteProgress();
    // Rows removed by a sweep need a commit even without new entries: only then is their space free.
    const hasWork = machine.appliedIndex !== machine.durableIndex || backend.pendingRows > 0;
    if (this.committing || !hasWork) return;
    if (this.pendingShare < 1 && clock.nowMs() - this.lastCommitMs < paces.commitIntervalMs) return;
    this.commit(() => {});
  }

  /**
   * Removes all rows compacted so far and commits that. `done` is called once it is durable, and never after a failed
   * commit or `stop`. The sweep stops yielding to clients, unless the caller is patient.
   */
  reclaim(done: () => void, isPatient = false): void {
    this.isUrgent ||= !isPatient;
    this.reclaiming.push(done);
    this.beginSweep();
    this.commitReclaimed();
  }

  /** Gives the compacted history to the sweep, once the watchers have read it or have had their time. */
  releaseHistory(): void {
    const nowMs = this.parts.clock.nowMs();
    const sinceMs = this.watchersAwaitedSinceMs ?? nowMs;
    const isOverdue = this.isUrgent || nowMs - sinceMs >= SWEEP_WAIT_FOR_PROMPT_MS;
    const awaited = nowMs - sinceMs < SWEEP_WAIT_MS ? 'all' : isOverdue ? 'none' : 'prompt';
    if (this.parts.hub?.releaseHistory(awaited) === false) this.watchersAwaitedSinceMs = sinceMs;
    else if (this.watchersAwaitedSinceMs !== undefined) {
      this.watchersAwaitedSinceMs = undefined;
      this.beginSweep();
    }
  }

  stop(): void {
    this.stopped = true;
    this.parts.saver?.stop();
  }

  private releaseEntries(): void {
    if (this.applyMore !== undefined) this.parts.clock.defer(this.applyMore);
    this.applyMore = undefined;
  }

  private beginRows(): void {
    if (this.isWritingRows) return;
    this.isWritingRows = true;
    this.writeRowsLater(this.pendingShare);
  }

  /** @param pendingShare after the last write ahead */
  private writeRowsLater(pendingShare: number): void {
    const { machine, backend, clock, paces, failed } = this.parts;
    const { puts } = machine.tally;
    clock.defer(() => {
      if (this.stopped) return;
      if (this.committing) this.noteProgress();
      // One more row for each put. Otherwise a client that puts and deletes could hold commits back for ever.
      this.isWritingRows = machine.writeRows(paces.deletedRowsATurn + machine.tally.puts - puts);
      this.parts.rowsWritten?.();
      if (!this.isWritingRows) return;
      if (backend.writeAhead === undefined || this.pendingShare < pendingShare + WRITTEN_AHEAD_SHARE)
        this.writeRowsLater(Math.min(pendingShare, this.pendingShare));
      // A deletion is the remedy for a full memory, so its rows must not pile up there.
      else backend.writeAhead((error) => (error ? failed(error) : this.writeRowsLater(this.pendingShare)));
    });
  }

  /** From 1 on, the uncommitted rows are worth a commit. */
  private get pendingShare(): number {
    const { backend, paces } = this.parts;
    return Math.max(backend.pendingRows / paces.commitRows, backend.pendingBytes / COMMIT_BYTES);
  }

  private beginSweep(): void {
    if (this.sweeping) return;
    this.sweeping = true;
    this.sweepStartedMs = this.parts.clock.nowMs();
    this.parts.machine.whenSettled(() => this.sweep());
  }

  private sweep(): void {
    const { machine, clock, paces, measurements } = this.parts;
    const startedMs = clock.nowMs();
    const { compactions } = machine.tally;
    const rows = Math.ceil(paces.sweepRowsATurn * (this.yieldsToClients ? SWEEP_STEP_SHARE : 1));
    this.sweeping = !this.stopped && machine.sweep(rows);
    const isCompacted = machine.tally.compactions > compactions;
    // Usually there was nothing to do, which is not measured.
    if (this.sweeping || isCompacted) {
      const endedMs = clock.nowMs();
      measurements.compactionStep(endedMs - startedMs);
      if (isCompacted) measurements.compacted(endedMs - this.sweepStartedMs);
      if (isCompacted) this.sweepStartedMs = endedMs;
    }
    this.isSweepHeld = this.sweeping && this.hasSweptEnough;
    if (!this.sweeping) this.commitReclaimed();
    else if (!this.isSweepHeld) this.sweepLater();
    else if (!this.committing) this.commit(() => {});
  }

  private get yieldsToClients(): boolean {
    return !this.isUrgent && this.parts.clock.isQuiet?.() !== true;
  }

  private get hasSweptEnough(): boolean {
    const { backend, paces } = this.parts;
    if (backend.pendingRows >= SWEEP_HELD_AT_COMMITS * paces.commitRows) return true;
    if (!this.yieldsToClients) return false;
    return (
      this.hasSwept('runsCompacted', SWEPT_SHARE) || this.hasSwept('rowsCompacted', SWEPT_NEIGHBOURS_SHARE)
    );
  }

  /** Since the last commit. A commit takes two more rows for each put, so that a sweep outruns the clients. */
  private hasSwept(count: 'rowsCompacted' | 'runsCompacted', share: number): boolean {
    const { machine, paces } = this.parts;
    const puts = machine.tally.puts - this.tallyAtCommit.puts;
    return machine.tally[count] - this.tallyAtCommit[count] >= share * paces.commitRows + 2 * puts;
  }

  private sweepLater(spentMs = 0): void {
    const { machine, clock } = this.parts;
    const step = (): void => machine.whenSettled(() => this.sweep());
    if (this.isUrgent || clock.deferBulk === undefined) clock.defer(step);
    else clock.deferBulk(step, spentMs);
  }

  private commitReclaimed(): void {
    if (this.reclaiming.length === 0 || this.sweeping || this.committing || this.stopped) return;
    if (this.watchersAwaitedSinceMs !== undefined) return;
    const waiting = this.reclaiming;
    this.reclaiming = [];
    this.isUrgent = false;
    this.commit(() => {
      for (const done of waiting) done();
    });
  }

  private noteProgress(): void {
    const { backend, clock } = this.parts;
    this.committing = { progress: backend.progress, sinceMs: clock.nowMs() };
  }

  private commit(done: () => void, leftBefore = Number.POSITIVE_INFINITY, steps = 1): void {
    const { machine, clock, failed } = this.parts;
    this.noteProgress();
    let left = machine.prepareCommit();
    for (let step = 1; step < steps && left > 0; step++) left = machine.prepareCommit();
    if (left > 0) {
      // Clients may change more between two turns than one turn prepares. Then each further turn takes a step more.
      clock.defer(() => this.stopped || this.commit(done, left, left < leftBefore ? steps : steps + 1));
      return;
    }
    // Only a commit of many pages delays the journal, so only its time counts against the sweep's share.
    const isScattered = this.hasSwept('runsCompacted', SWEPT_SHARE);
    this.tallyAtCommit = { ...machine.tally };
    const startedMs = clock.nowMs();
    machine.persist((error) => {
      this.committing = undefined;
      this.lastCommitMs = clock.nowMs();
      if (error === undefined) {
        this.releaseEntries();
        done();
      } else failed(error);
      if (this.isSweepHeld) {
        this.isSweepHeld = false;
        this.sweepLater(isScattered ? this.lastCommitMs - startedMs : 0);
      }
      this.commitReclaimed();
    });
  }
}
