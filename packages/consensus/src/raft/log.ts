/**
 * The log in memory: every entry above the trim, and how much of it is durable. The journal, messages and the state
 * machine share the entries, so they are immutable.
 */
import { EntryShelf } from '../core/entry-shelf.ts';
import { assert } from '../vocabulary/assert.ts';
import { type Entry, entryBytes } from '../vocabulary/entry.ts';
import { type Epoch, epoch, type LogIndex, logIndex, type Ticket } from '../vocabulary/numbers.ts';

/** The identity of an entry. Two logs that share it are equal up to it (R5). */
export interface LogPosition {
  readonly index: LogIndex;
  readonly epoch: Epoch;
}

/** Consecutive entries, and their size by entryBytes. */
export interface LogSlice {
  readonly from: LogIndex;
  /** The index after the last. */
  readonly to: number;
  readonly entries: readonly Entry[];
  readonly bytes: number;
}

export class RaftLog {
  /** The last removed entry, or 0. Raised by `trim` and `reset`. */
  trimmedIndex: LogIndex;
  /** The term of that entry. */
  trimmedEpoch: Epoch;
  /** Without gaps. Terms never fall from one entry to the next. */
  private readonly entries: EntryShelf;
  /** The last slice returned. A leader reads the same one for each follower. */
  private slice: LogSlice | undefined;

  constructor(start: LogPosition) {
    this.trimmedIndex = start.index;
    this.trimmedEpoch = start.epoch;
    this.entries = new EntryShelf(start.index);
  }

  /** By entryBytes. */
  get bytes(): number {
    return this.entries.bytes;
  }

  get lastIndex(): LogIndex {
    return logIndex(this.entries.lastIndex);
  }

  get lastEpoch(): Epoch {
    return this.epochAt(this.lastIndex)!;
  }

  /** The term of an entry. Undefined below the trim and above the last entry. */
  epochAt(index: LogIndex): Epoch | undefined {
    if (index === this.trimmedIndex) return this.trimmedEpoch;
    return this.entries.at(index)?.epoch;
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.entries.at(index);
  }

  append(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, 'an entry is appended right after the last');
    assert(entry.epoch >= this.lastEpoch, 'terms never fall along the log');
    this.entries.put(entry);
  }

  applied(index: LogIndex): void {
    this.entries.applied(index);
  }

  /** Removes `from` and everything above. The caller has checked that none of it is committed. */
  truncateFrom(from: LogIndex): void {
    assert(from > this.trimmedIndex && from <= this.lastIndex, 'a truncation begins inside the log');
    this.entries.truncateFrom(from);
    this.slice = undefined;
  }

  /** Removes `index` and everything below. */
  trim(index: LogIndex): void {
    assert(index > this.trimmedIndex && index <= this.lastIndex, 'a trim ends inside the log');
    this.trimmedEpoch = this.entries.at(index)!.epoch;
    this.entries.trim(index);
    this.trimmedIndex = index;
    this.slice = undefined;
  }

  /** Restarts the log after a snapshot. */
  reset(start: LogPosition): void {
    assert(start.index > this.trimmedIndex, 'a snapshot moves the trim forward');
    this.entries.truncateFrom(start.index + 1);
    this.entries.trim(start.index);
    this.trimmedIndex = start.index;
    this.trimmedEpoch = start.epoch;
    this.slice = undefined;
  }

  matches(index: LogIndex, term: Epoch): boolean {
    return this.epochAt(index) === term;
  }

  /** Whether a log that ends at `last` is at least as up to date as this one (Raft §5.4.1). */
  isUpToDate(last: LogPosition): boolean {
    if (last.epoch !== this.lastEpoch) return last.epoch > this.lastEpoch;
    return last.index >= this.lastIndex;
  }

  /** The entries in [from, to): at least one, otherwise at most `bytesMax` bytes. Empty if from ≥ to. */
  read(from: LogIndex, to: LogIndex, bytesMax: number): LogSlice {
    assert(from > this.trimmedIndex && to <= this.lastIndex + 1, 'a read lies inside the log');
    const entries: Entry[] = [];
    let end: number = from;
    let bytes = 0;
    while (end < to) {
      const entry = this.entries.at(end)!;
      const more = entryBytes(entry);
      if (bytes + more > bytesMax && end > from) break;
      entries.push(entry);
      bytes += more;
      end++;
    }
    if (this.slice?.from === from && this.slice.to === end) return this.slice;
    this.slice = { from, to: end, entries, bytes };
    return this.slice;
  }

  /**
   * The last position at or below `index` whose term is at most `term`. No entry above it can match a log that has
   * `term` at `index`. Below the trim the term is unknown and returned as 0.
   */
  lastThatMayMatch(index: LogIndex, term: Epoch): LogPosition {
    let at: number = Math.min(index, this.lastIndex);
    while (at > this.trimmedIndex && this.entries.at(at)!.epoch > term) at--;
    return { index: logIndex(at), epoch: this.epochAt(logIndex(at)) ?? epoch(0) };
  }
}

interface LogWrite {
  readonly ticket: Ticket;
  /** The current log is durable up to here once this write is. A truncation lowers it. */
  lastIndex: LogIndex;
}

/** Tracks how much of the log is durable. */
export class LogWrites {
  /** The current log would survive a power cut up to here. Rises, except when a truncation cuts it. */
  durableIndex: LogIndex;
  /** By rising ticket. */
  private outstanding: LogWrite[] = [];

  constructor(durableIndex: LogIndex) {
    this.durableIndex = durableIndex;
  }

  /** The log up to `lastIndex` is part of the write `ticket` or of an earlier one. */
  began(ticket: Ticket, lastIndex: LogIndex): void {
    const newest = this.outstanding[this.outstanding.length - 1];
    if (newest?.ticket === ticket) {
      newest.lastIndex = lastIndex;
      return;
    }
    assert(newest === undefined || newest.ticket < ticket, 'tickets rise');
    this.outstanding.push({ ticket, lastIndex });
  }

  /** Writes up to this ticket are durable. Returns whether the durable part of the log grew. */
  completed(ticket: Ticket): boolean {
    let done = 0;
    const before = this.durableIndex;
    while (done < this.outstanding.length && this.outstanding[done]!.ticket <= ticket) {
      this.durableIndex = logIndex(Math.max(this.durableIndex, this.outstanding[done]!.lastIndex));
      done++;
    }
    if (done > 0) this.outstanding.splice(0, done);
    return this.durableIndex > before;
  }

  /** The log was cut from `index` on. Writes begun before do not make the entries that replace it durable. */
  truncatedFrom(index: LogIndex): void {
    const kept = logIndex(index - 1);
    this.durableIndex = logIndex(Math.min(this.durableIndex, kept));
    for (const write of this.outstanding) write.lastIndex = logIndex(Math.min(write.lastIndex, kept));
  }
}
