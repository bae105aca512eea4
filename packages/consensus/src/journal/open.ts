/**
 * Opens a journal. Creates it if there is none. Otherwise recovers it, checks its owner and overwrites a torn tail.
 * Returns it after this start's incarnation is durable.
 */

import type { RecoveredLog } from '../core/core.ts';
import type { Clock, Disk, DiskError } from '../core/ports.ts';
import { assert } from '../vocabulary/assert.ts';
import { GROUP_ZERO, type GroupNumber } from '../vocabulary/numbers.ts';
import { continuesLife, type JournalIdentity, lifeOf } from './identity.ts';
import { Journal, type JournalStart } from './journal.ts';
import { DiskFailure, type JournalError } from './journal-error.ts';
import { SEGMENT_BYTES_DEFAULT, SEGMENT_BYTES_MAX, SEGMENT_BYTES_MIN } from './limits.ts';
import { type RecoveredJournal, type RecoveryResult, recoverJournal } from './recovery.ts';
import { SegmentFiles } from './segment-files.ts';
import { preparedSegmentPath } from './segment-name.ts';

export interface JournalOptions {
  readonly disk: Disk;
  readonly clock: Pick<Clock, 'nowMs'>;
  /** This member. The founding membership is used only when the journal is created. */
  readonly identity: JournalIdentity;
  /** 32 bits that clients cannot guess, used only when the journal is created. See frame.ts. */
  readonly salt: number;
  readonly segmentBytes?: number;
  /** Asked for each new segment, which is then no larger. For a disk with little room. */
  readonly segmentBytesNow?: () => number;
  /** The group whose log this is. Default: group 0. */
  readonly group?: GroupNumber;
  /** This member's last known life. An older or different journal is refused before anything is written. */
  readonly knownLife?: number | undefined;
  /** The owner's own check of what was read, before anything is written. It may throw DiskFailure. */
  readonly check?: (found: RecoveredJournal) => JournalError | undefined;
}

export type JournalOpenResult =
  | {
      readonly ok: true;
      readonly journal: Journal;
      readonly recovered: RecoveredLog;
      /** The number of this start of the member, from 1. Durable. */
      readonly incarnation: number;
      /** Bytes of an unfinished last write that were removed. 0 after a clean stop. */
      readonly tornBytes: number;
    }
  | { readonly ok: false; readonly error: JournalError };

export function openJournal(options: JournalOptions, done: (result: JournalOpenResult) => void): void {
  const segmentBytes = options.segmentBytes ?? SEGMENT_BYTES_DEFAULT;
  assert(segmentBytes >= SEGMENT_BYTES_MIN, `a segment has at least ${SEGMENT_BYTES_MIN} bytes`);
  assert(segmentBytes <= SEGMENT_BYTES_MAX, `a segment has at most ${SEGMENT_BYTES_MAX} bytes`);
  const recovery = readJournal(options);
  if (recovery.ok) new JournalOpening(options, recovery.journal, segmentBytes, done).run();
  else done(recovery);
}

/** Reads and checks a journal as `openJournal` does, and writes nothing. */
export function readJournal({ disk, group, identity, knownLife, check }: JournalOptions): RecoveryResult {
  try {
    const recovery = recoverJournal(disk, group);
    if (!recovery.ok) return recovery;
    const found = recovery.journal;
    const error =
      (found.state.identity && compareIdentities(found.state.identity, identity)) ??
      compareLives(found, knownLife) ??
      check?.(found);
    return error === undefined ? recovery : { ok: false, error };
  } catch (error) {
    if (!(error instanceof DiskFailure)) throw error;
    return { ok: false, error: { kind: 'disk', error: error.diskError } };
  }
}

function compareIdentities(found: JournalIdentity, expected: JournalIdentity): JournalError | undefined {
  if (found.protocol !== expected.protocol)
    return { kind: 'wrongProtocol', found: found.protocol, expected: expected.protocol };
  if (found.clusterId !== expected.clusterId)
    return { kind: 'wrongCluster', found: found.clusterId, expected: expected.clusterId };
  if (found.memberId !== expected.memberId)
    return { kind: 'wrongMember', found: found.memberId, expected: expected.memberId };
  return undefined;
}

function compareLives(found: RecoveredJournal, knownLife: number | undefined): JournalError | undefined {
  if (knownLife === undefined) return undefined;
  const isCurrent =
    found.segments.length > 0 &&
    continuesLife(lifeOf({ salt: found.salt, incarnation: found.state.incarnation }), knownLife);
  return isCurrent ? undefined : { kind: 'journalOutdated' };
}

/** The writes that opening takes, one after the other. */
class JournalOpening {
  private readonly disk: Disk;
  private readonly found: RecoveredJournal;
  private readonly isNew: boolean;
  private readonly start: JournalStart;
  private readonly files: SegmentFiles;
  private readonly journal: Journal;
  private readonly done: (result: JournalOpenResult) => void;
  private ended = false;

  constructor(
    options: JournalOptions,
    found: RecoveredJournal,
    segmentBytes: number,
    done: (result: JournalOpenResult) => void,
  ) {
    this.disk = options.disk;
    this.found = found;
    this.isNew = found.segments.length === 0;
    this.done = done;
    const group = options.group ?? GROUP_ZERO;
    this.start = {
      identity: found.state.identity ?? options.identity,
      group,
      incarnation: found.state.incarnation + 1,
      salt: this.isNew ? options.salt >>> 0 : found.salt,
      nextSequence: found.nextSequence,
      hardState: found.state.hardState,
      base: found.state.base,
    };
    this.files = new SegmentFiles({
      disk: options.disk,
      group,
      segmentBytes: () => Math.min(segmentBytes, options.segmentBytesNow?.() ?? segmentBytes),
      segments: found.segments,
      endOffset: found.endOffset,
      failed: (error) => {
        if (this.ended) this.journal.fail(error);
        else this.fail(error);
      },
    });
    this.journal = new Journal(this.start, this.files, () => options.clock.nowMs());
  }

  run(): void {
    // A partly prepared segment of an earlier start. Nothing in it counts.
    this.disk.remove(preparedSegmentPath(this.start.group), (error) => {
      if (error !== undefined) return this.fail(error);
      if (this.isNew) this.journal.rotate(0, () => this.succeed());
      else this.makeWhatWasReadDurable();
    });
  }

  /**
   * Recovered data may exist only in the operating system's cache, and a power cut would then take back what this
   * member already vouched for. This happens when a process was killed between write and sync, and after a failed sync:
   * the system considers the bytes written, and the next sync succeeds without writing them. So the last frame is
   * written again, with zeros over a torn tail, and synced together with the file's name, before anything relies on it.
   * Every earlier frame was durable before the next one began.
   */
  private makeWhatWasReadDurable(): void {
    const { segments, endOffset, lastFrame, tornBytes } = this.found;
    const { path } = segments.at(-1)!;
    const bytes = [lastFrame, new Uint8Array(tornBytes)];
    this.disk.writeDurably(path, endOffset - lastFrame.length, bytes, (writeError) => {
      if (writeError !== undefined) return this.fail(writeError);
      this.disk.rename(path, path, (renameError) => {
        if (renameError !== undefined) return this.fail(renameError);
        this.journal.recordBoot(() => this.succeed());
      });
    });
  }

  private succeed(): void {
    this.ended = true;
    this.done({
      ok: true,
      journal: this.journal,
      recovered: this.found.state.log(this.start.identity),
      incarnation: this.start.incarnation,
      tornBytes: this.found.tornBytes,
    });
  }

  private fail(error: DiskError): void {
    this.ended = true;
    this.done({ ok: false, error: { kind: 'disk', error } });
  }
}
