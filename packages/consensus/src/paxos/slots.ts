/**
 * The slots that a replica has accepted or learned, with gaps, and which of them are durable. The journal, messages and
 * the state machine share the entries, so they are immutable.
 */
import { EntryShelf } from '../core/entry-shelf.ts';
import { assert } from '../vocabulary/assert.ts';
import { type Entry, entryBytes } from '../vocabulary/entry.ts';
import { type Epoch, type LogIndex, logIndex, type Ticket } from '../vocabulary/numbers.ts';
import type { SlotRange } from './messages.ts';

/** A set of slots that is mostly a prefix. */
export class SlotSet {
  /** Every slot up to here is in the set. Monotonic. */
  prefix: number;
  /** Slots above the prefix. The one right after the prefix is missing. */
  private readonly above = new Set<number>();

  constructor(prefix: LogIndex) {
    this.prefix = prefix;
  }

  has(slot: number): boolean {
    return slot <= this.prefix || this.above.has(slot);
  }

  add(first: number, last: number): void {
    if (first <= this.prefix + 1) {
      if (last > this.prefix) this.prefix = last;
      while (this.above.delete(this.prefix + 1)) this.prefix++;
      if (this.above.size > 0)
        for (const slot of this.above) if (slot <= this.prefix) this.above.delete(slot);
      return;
    }
    for (let slot = first; slot <= last; slot++) this.above.add(slot);
  }
}

interface SlotWrite {
  readonly ticket: Ticket;
  readonly ranges: SlotRange[];
  lowest: number;
}

/** Tracks which slots are not durable yet. */
export class SlotWrites {
  private outstanding: SlotWrite[] = [];

  began(ticket: Ticket, range: SlotRange): void {
    const newest = this.outstanding.at(-1);
    if (newest?.ticket === ticket) {
      const before = newest.ranges.at(-1);
      // The slots of one write are usually consecutive.
      if (before !== undefined && before.last + 1 === range.first)
        newest.ranges[newest.ranges.length - 1] = { first: before.first, last: range.last };
      else newest.ranges.push(range);
      newest.lowest = Math.min(newest.lowest, range.first);
      return;
    }
    assert(newest === undefined || newest.ticket < ticket, 'tickets rise');
    this.outstanding.push({ ticket, ranges: [range], lowest: range.first });
  }

  /** Writes up to this ticket are durable. Returns the slots in them. */
  completed(ticket: Ticket): SlotRange[] {
    const done: SlotRange[] = [];
    for (let first = this.outstanding[0]; first !== undefined && first.ticket <= ticket; ) {
      done.push(...first.ranges);
      this.outstanding.shift();
      first = this.outstanding[0];
    }
    return done;
  }

  /** The lowest slot whose newest value would not survive a power cut; Infinity if there is none. */
  get lowestOutstanding(): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (const write of this.outstanding) if (write.lowest < lowest) lowest = write.lowest;
    return lowest;
  }
}

export class AcceptedSlots {
  /** Slots up to here are chosen and removed. Raised by `trim` and `reset`. */
  trimmedIndex: LogIndex;
  /** The ballot of the last removed value. Used only in the meta of a snapshot. */
  trimmedEpoch: Epoch;
  private readonly entries: EntryShelf;

  constructor(trimmedIndex: LogIndex, trimmedEpoch: Epoch) {
    this.trimmedIndex = trimmedIndex;
    this.trimmedEpoch = trimmedEpoch;
    this.entries = new EntryShelf(trimmedIndex);
  }

  /** By entryBytes. */
  get bytes(): number {
    return this.entries.bytes;
  }

  /** The highest slot with a value, or the trim. */
  get lastIndex(): LogIndex {
    return logIndex(this.entries.lastIndex);
  }

  at(slot: number): Entry | undefined {
    return this.entries.at(slot);
  }

  /** Stores a value in its slot, replacing any earlier one. */
  put(entry: Entry): void {
    assert(entry.index > this.trimmedIndex, 'a slot is filled above the trim');
    this.entries.put(entry);
  }

  applied(index: LogIndex): void {
    this.entries.applied(index);
  }

  /** Removes `index` and everything below. All of these slots have values. */
  trim(index: LogIndex): void {
    const last = this.at(index);
    assert(last !== undefined, 'a trim ends at a slot with a value');
    this.forget(index, last.epoch);
  }

  /** Restarts after a snapshot. Values accepted above it stay (P4). */
  reset(index: LogIndex, epoch: Epoch): void {
    assert(index > this.trimmedIndex, 'a snapshot moves the trim forward');
    this.forget(index, epoch);
  }

  private forget(index: LogIndex, epoch: Epoch): void {
    this.entries.trim(index);
    this.trimmedIndex = index;
    this.trimmedEpoch = epoch;
  }

  /** The values in [from, to], without gaps: at least one if there is any, otherwise at most `bytesMax` bytes. */
  read(from: number, to: number, bytesMax: number): Entry[] {
    const found: Entry[] = [];
    let bytes = 0;
    const end = Math.min(to, this.lastIndex);
    for (let slot = Math.max(from, this.trimmedIndex + 1); slot <= end; slot = this.entries.after(slot)) {
      const entry = this.at(slot);
      if (entry === undefined) continue;
      bytes += entryBytes(entry);
      if (bytes > bytesMax && found.length > 0) break;
      found.push(entry);
    }
    return found;
  }
}
