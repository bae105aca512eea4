/**
 * Opens a replica: opens the journal, restores the snapshot that the log begins after if necessary, checks that state
 * and log are contiguous, and has the owner create the core.
 */
import type { ConsensusCore, RecoveredLog } from '../core/core.ts';
import { DiskFailure, type JournalError } from '../journal/journal-error.ts';
import { type JournalOpenResult, type JournalOptions, openJournal } from '../journal/open.ts';
import { JOURNAL_DIRECTORY, segmentFirstSequence } from '../journal/segment-name.ts';
import { GROUP_ZERO } from '../vocabulary/numbers.ts';
import { Replica, type ReplicaOptions } from './replica.ts';
import { isPartName, readWholeFile, SNAPSHOT_DIRECTORY, snapshotPath } from './snapshot-files.ts';
import { restoreSnapshot, streamsOf } from './snapshot-restore.ts';

export interface ReplicaOpenOptions extends ReplicaOptions, Omit<JournalOptions, 'clock' | 'disk'> {
  /** Creates the core of this member's protocol. */
  readonly makeCore: (recovered: RecoveredLog, incarnation: number) => ConsensusCore;
}

export type ReplicaOpenResult =
  | {
      readonly ok: true;
      readonly replica: Replica;
      readonly recovered: RecoveredLog;
      readonly incarnation: number;
    }
  | { readonly ok: false; readonly error: JournalError };

type OpenedJournal = Extract<JournalOpenResult, { ok: true }>;

export function openReplica(options: ReplicaOpenOptions, done: (result: ReplicaOpenResult) => void): void {
  const startedMs = options.clock.nowMs();
  const missing = missingJournal(options);
  if (missing !== undefined) {
    done({ ok: false, error: missing });
    return;
  }
  openJournal(options, (opened) => {
    if (!opened.ok) return done(opened);
    // The journal may be preparing a segment, which the next attempt to open it must not meet.
    const finish = (result: ReplicaOpenResult): void =>
      result.ok ? done(result) : opened.journal.close(() => done(result));
    removeParts(options, (partsError) => {
      if (partsError !== undefined) return finish({ ok: false, error: partsError });
      restoreIfNeeded(options, opened.recovered, (restoreError) => {
        if (restoreError !== undefined) return finish({ ok: false, error: restoreError });
        begin(options, opened, startedMs, finish);
      });
    });
  });
}

/** Must run before the journal is opened, since that creates one. */
function missingJournal({ disk, machine, group }: ReplicaOpenOptions): JournalError | undefined {
  const stateIndex = machine.appliedIndex;
  if (stateIndex === 0) return undefined;
  try {
    const names = disk.list(JOURNAL_DIRECTORY);
    if (names.some((name) => segmentFirstSequence(name, group) !== undefined)) return undefined;
    return { kind: 'journalMissing', stateIndex };
  } catch (error) {
    if (!(error instanceof DiskFailure)) throw error;
    return { kind: 'disk', error: error.diskError };
  }
}

function begin(
  options: ReplicaOpenOptions,
  opened: OpenedJournal,
  startedMs: number,
  done: (result: ReplicaOpenResult) => void,
): void {
  const { journal, recovered, incarnation, tornBytes } = opened;
  const logBeginsAfter = recovered.snapshot.index;
  // The awaited state will hold everything that the log lacks. This member had applied that much before, so it is
  // committed.
  const stateIndex = options.awaitsState === true ? logBeginsAfter : options.machine.appliedIndex;
  if (stateIndex < logBeginsAfter) {
    done({ ok: false, error: { kind: 'stateBehindLog', stateIndex, logBeginsAfter } });
    return;
  }
  options.observer.observe({
    kind: 'recovered',
    entries: recovered.entries.length,
    lastIndex: highestIndex(recovered),
    tornBytes,
    milliseconds: options.clock.nowMs() - startedMs,
  });
  const core = options.makeCore({ ...recovered, stateIndex }, incarnation);
  done({ ok: true, replica: new Replica(core, journal, options), recovered, incarnation });
}

/** Paxos writes slots in any order, so the last entry need not be the highest. */
function highestIndex({ snapshot, entries }: RecoveredLog): number {
  return entries.reduce((highest, { index }) => Math.max(highest, index), snapshot.index as number);
}

/** Removes files that an earlier start did not finish. */
function removeParts(options: ReplicaOpenOptions, done: (error: JournalError | undefined) => void): void {
  const group = options.group ?? GROUP_ZERO;
  const parts = options.disk.list(SNAPSHOT_DIRECTORY).filter((name) => isPartName(name, group));
  const removeNext = (): void => {
    const name = parts.pop();
    if (name === undefined) {
      done(undefined);
      return;
    }
    options.disk.remove(`${SNAPSHOT_DIRECTORY}/${name}`, (error) => {
      if (error !== undefined) done({ kind: 'disk', error });
      else removeNext();
    });
  };
  removeNext();
}

/**
 * Restores the snapshot that the log begins after, if the state does not reach it: the member received the file and
 * stopped before or during the restore. Other files are ignored. They were made here for other members, or were
 * received before the log recorded them, and the state must not get ahead of the durable log (P14). Their sender sends
 * them again.
 */
function restoreIfNeeded(
  options: ReplicaOpenOptions,
  recovered: RecoveredLog,
  done: (error: JournalError | undefined) => void,
): void {
  const { index } = recovered.snapshot;
  // This member's own file may be as wrong as the state that it was made from.
  const isNeeded = options.awaitsState !== true && index > options.machine.appliedIndex;
  // Nobody reads the old state yet.
  const ports = { ...options, group: options.group ?? GROUP_ZERO, mayHoldTwoStates: () => false };
  const path = snapshotPath(index, ports.group);
  const restore = (): void =>
    void restoreSnapshot(ports, index, (failure, error) => {
      if (failure === undefined) done(undefined);
      else if (error !== undefined) done({ kind: 'disk', error });
      else done({ kind: 'damaged', path, offset: 0, detail: `${failure} (the log begins after ${index})` });
    });
  const streams = streamsOf(options.machine);
  let isKept: boolean;
  try {
    streams?.discard((kept) => !isNeeded || kept !== index);
    isKept = streams?.kept(index) !== undefined;
  } catch (error) {
    if (!(error instanceof DiskFailure)) throw error;
    done({ kind: 'disk', error: error.diskError });
    return;
  }
  if (isKept) restore();
  else if (!isNeeded || options.disk.size(path) === undefined) done(undefined);
  // Verify the file before replacing the state, so that a damaged file does not cost the existing state.
  else
    readWholeFile(ports, path, {
      piece: () => {},
      end: restore,
      failed: (result) =>
        done(result.kind === 'malformed' ? undefined : { kind: 'disk', error: result.error }),
    });
}
