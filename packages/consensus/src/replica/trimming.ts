/**
 * Makes the state durable and then trims the log, on disk and in memory. The trim is never above the durable state, and
 * the durable state never above the applied index (R9). Some entries are kept, so that a member that lags a little
 * needs no snapshot.
 */

import type { ConsensusCore } from '../core/core.ts';
import type { AnyStateMachine, Clock } from '../core/ports.ts';
import type { Journal } from '../journal/journal.ts';
import { type LogIndex, logIndex } from '../vocabulary/numbers.ts';
import type { DiskRoom } from './disk-room.ts';
import {
  CATCH_UP_BYTES_SHARE,
  CATCH_UP_ENTRIES_DEFAULT,
  JOURNAL_BYTES_MAX,
  LOG_BYTES_DEFAULT,
  LOG_BYTES_DURING_TRANSFER_FACTOR,
  SMALL_LOG_SHARE,
  SNAPSHOT_COUNT_DEFAULT,
} from './limits.ts';
import type { SnapshotExchange } from './snapshot-exchange.ts';

export interface TrimmingOptions {
  /** Applied entries that trigger a persist. */
  readonly snapshotCount: number;
  /** Entries kept below the durable state. */
  readonly catchUpEntries: number;
  /** Bytes of log in memory that trigger a persist. */
  readonly logBytesMax: number;
  /**
   * For a large state. Up to this size of the log, a leader trims nothing that a running member lacks: neither while its
   * snapshot is made and sent, nor while it catches up afterwards. A leader that is short of disk does not
   * wait. Default: 0.
   */
  readonly laggardLogBytesMax?: number;
  /** While the log is small, persists are at least this far apart. Each has a fixed cost, which adds up with many small entries. */
  readonly persistPauseMs?: number;
}

export const TRIMMING_DEFAULTS: TrimmingOptions = {
  snapshotCount: SNAPSHOT_COUNT_DEFAULT,
  catchUpEntries: CATCH_UP_ENTRIES_DEFAULT,
  logBytesMax: LOG_BYTES_DEFAULT,
};

export interface TrimmingFacts {
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly trimmedIndex: number;
  readonly logBytes: number;
  readonly journalBytes: number;
}

export function shouldPersist(
  facts: TrimmingFacts,
  persistedIndex: number,
  options: TrimmingOptions,
  neededAfter?: number,
): boolean {
  const appliedSince = facts.appliedIndex - Math.max(persistedIndex, facts.trimmedIndex);
  if (appliedSince >= options.snapshotCount) return true;
  if (facts.logBytes <= options.logBytesMax && facts.journalBytes <= JOURNAL_BYTES_MAX) return false;
  // The log is too large. A persist is still only worthwhile if it allows a trim.
  return appliedSince > 0 && trimTarget(facts, facts.appliedIndex, neededAfter, options) > facts.trimmedIndex;
}

/**
 * The highest index that may be trimmed. `durableIndex` is the last entry in the durable state. `neededAfter` is the
 * index of a snapshot that is being sent, whose receiver needs the entries after it.
 */
export function trimTarget(
  facts: TrimmingFacts,
  durableIndex: number,
  neededAfter: number | undefined,
  options: TrimmingOptions,
): number {
  const entries = Math.max(1, facts.lastIndex - facts.trimmedIndex);
  const averageBytes = Math.max(1, facts.logBytes / entries);
  const keptBytesMax = options.logBytesMax * CATCH_UP_BYTES_SHARE;
  const kept = Math.min(options.catchUpEntries, Math.floor(keptBytesMax / averageBytes));
  const target = Math.min(durableIndex, facts.appliedIndex) - kept;
  if (neededAfter === undefined || facts.logBytes > options.logBytesMax * LOG_BYTES_DURING_TRANSFER_FACTOR)
    return target;
  return Math.min(target, neededAfter);
}

export interface LogTrimmerPorts {
  readonly core: ConsensusCore;
  readonly journal: Journal;
  readonly machine: AnyStateMachine;
  readonly options: TrimmingOptions;
  readonly clock: Pick<Clock, 'nowMs'>;
  /** The index last reported to the core as applied. */
  appliedIndex(): LogIndex;
  readonly snapshots: Pick<SnapshotExchange, 'neededAfter' | 'served' | 'keepsFile' | 'makeRoom'>;
  readonly room: DiskRoom;
  /** The journal is trimmed. The core and the snapshot files follow. */
  trimmed(index: LogIndex): void;
  failed(reason: string): void;
}

/** Persists the state and trims the log when the functions above say so. */
export class LogTrimmer {
  private readonly ports: LogTrimmerPorts;
  /** The applied index when the last persist began. Monotonic. */
  private persistedIndex = 0;
  private pauseEndMs = Number.NEGATIVE_INFINITY;
  private persisting = false;
  private stopped = false;

  constructor(ports: LogTrimmerPorts) {
    this.ports = ports;
  }

  stop(): void {
    this.stopped = true;
  }

  /** Called after entries were applied: persists the state if it is time. */
  consider(): void {
    if (this.persisting || this.stopped || this.isFarFromLimits || this.isPaused) return;
    const facts = this.facts();
    const isDue = shouldPersist(facts, this.persistedIndex, this.ports.options, this.neededAfter(facts));
    if (!isDue || this.awaitsLaggard(facts)) return;
    this.persisting = true;
    this.persistedIndex = facts.appliedIndex;
    this.pauseEndMs = this.ports.clock.nowMs() + (this.ports.options.persistPauseMs ?? 0);
    if (this.ports.room.reserve()) this.ports.snapshots.makeRoom(() => this.persist({ needsRoom: true }));
    else this.persist({ needsRoom: false });
  }

  /** @param needsRoom the disk was short before. It looks ample right after the persist, and the trim must still not wait */
  private persist({ needsRoom }: { readonly needsRoom: boolean }): void {
    this.ports.machine.persist((error) => {
      this.ports.room.release();
      this.persisting = false;
      if (this.stopped) return;
      if (error !== undefined) this.ports.failed(`the state could not be made durable: ${error.message}`);
      else if (needsRoom || !this.awaitsLaggard(this.facts())) this.trim();
    });
  }

  /** Persists the state, and trims all that it has. `done` is called whatever the result. */
  trimAll(done: () => void): void {
    const { machine } = this.ports;
    machine.persist((error) => {
      const target = Math.min(machine.durableIndex, this.ports.appliedIndex());
      if (!this.stopped && error === undefined && target > this.facts().trimmedIndex) this.trimTo(target);
      done();
    });
  }

  /** A cheap check, so that the core need not build its status after each entry. */
  private get isFarFromLimits(): boolean {
    const { core, journal, options } = this.ports;
    if (this.ports.appliedIndex() - this.persistedIndex >= options.snapshotCount) return false;
    return core.logBytes() <= options.logBytesMax && journal.sizeBytes <= JOURNAL_BYTES_MAX;
  }

  private get isPaused(): boolean {
    const { clock, core, options } = this.ports;
    return clock.nowMs() < this.pauseEndMs && core.logBytes() < options.logBytesMax * SMALL_LOG_SHARE;
  }

  private trim(): void {
    const { machine, options } = this.ports;
    const facts = this.facts();
    const target = trimTarget(facts, machine.durableIndex, this.neededAfter(facts), options);
    if (target > facts.trimmedIndex) this.trimTo(target);
  }

  /** A member that has just got its snapshot still needs the entries that came meanwhile. Else it would need the next snapshot. */
  private neededAfter({ trimmedIndex }: TrimmingFacts): number | undefined {
    const { core, room, snapshots } = this.ports;
    const needs: number[] = snapshots.neededAfter === undefined ? [] : [snapshots.neededAfter];
    for (const { id, matchIndex } of core.status().progress) {
      const index = snapshots.served.get(id);
      if (index !== undefined && Math.max(index, matchIndex) >= trimmedIndex)
        needs.push(Math.max(index, matchIndex));
    }
    return needs.length === 0 || room.isNearFloor ? undefined : Math.min(...needs);
  }

  private trimTo(target: number): void {
    const { core, journal } = this.ports;
    const index = logIndex(target);
    journal.trim(core.snapshotMeta(index));
    this.ports.trimmed(index);
  }

  private awaitsLaggard(facts: TrimmingFacts): boolean {
    const { core, options } = this.ports;
    if (facts.logBytes >= (options.laggardLogBytesMax ?? 0) || this.ports.room.isShort) return false;
    if (this.ports.snapshots.neededAfter !== undefined) return true;
    const target = trimTarget(facts, facts.appliedIndex, undefined, options);
    // A member that restarts just after its snapshot must not need another.
    const awaitsSilent = this.ports.snapshots.keepsFile;
    return core
      .status()
      .progress.some(
        ({ recentlyActive, matchIndex }) => (recentlyActive || awaitsSilent) && matchIndex < target,
      );
  }

  private facts(): TrimmingFacts {
    const { core, journal } = this.ports;
    const { lastIndex, trimmedIndex } = core.status();
    return {
      appliedIndex: this.ports.appliedIndex(),
      lastIndex,
      trimmedIndex,
      logBytes: core.logBytes(),
      journalBytes: journal.sizeBytes,
    };
  }
}
