/** An observer's log. Every entry in it is committed, so it only grows, and an entry is applied as soon as it is durable. */
import type { RecoveredLog } from '../core/core.ts';
import type { SnapshotMeta } from '../core/effects.ts';
import { EntryShelf } from '../core/entry-shelf.ts';
import { decodeMembership } from '../core/membership-codec.ts';
import { Memberships } from '../core/memberships.ts';
import type { Outbox } from '../core/outbox.ts';
import { assert } from '../vocabulary/assert.ts';
import { type Entry, entryBytes } from '../vocabulary/entry.ts';
import { type LogIndex, logIndex, NO_TICKET, type Ticket } from '../vocabulary/numbers.ts';
import type { ChildMessage } from './messages.ts';

export class ObservedLog {
  readonly entries: EntryShelf;
  readonly memberships: Memberships;
  /** The log begins after it. */
  start: SnapshotMeta;
  appliedIndex: LogIndex;
  /** Of all entries that were handed to the state machine. Rises. */
  releasedBytes = 0;
  private readonly outbox: Outbox<ChildMessage>;
  /** Entries that the state machine gets once their write is durable, oldest first. */
  private unreleased: { readonly ticket: Ticket; readonly entries: readonly Entry[] }[] = [];

  constructor({ snapshot, entries }: RecoveredLog, outbox: Outbox<ChildMessage>) {
    this.outbox = outbox;
    this.start = snapshot;
    this.appliedIndex = snapshot.index;
    this.entries = new EntryShelf(snapshot.index);
    this.memberships = new Memberships(snapshot);
    const recovered = entries.filter(({ index }) => index > snapshot.index);
    for (const entry of recovered) this.put(entry);
    if (recovered.length > 0) this.unreleased.push({ ticket: NO_TICKET, entries: recovered });
  }

  get lastIndex(): LogIndex {
    return logIndex(this.entries.lastIndex);
  }

  /**
   * Takes what continues the log. Only the index counts, because two parents may hold one slot under different ballots (O1).
   * @returns false if entries are missing before these
   */
  append(received: readonly Entry[]): boolean {
    const entries: Entry[] = [];
    for (const entry of received) {
      if (entry.index !== this.lastIndex + 1) continue;
      this.put(entry);
      this.outbox.writeLog({ kind: 'entry', entry });
      entries.push(entry);
    }
    if (entries.length > 0) this.unreleased.push({ ticket: this.outbox.logTicket, entries });
    return (received.at(-1)?.index ?? 0) <= this.lastIndex;
  }

  install(meta: SnapshotMeta): void {
    if (meta.index <= this.lastIndex) return;
    this.start = meta;
    this.entries.trim(meta.index);
    this.memberships.reset(meta);
    this.unreleased = [];
    this.outbox.writeLog({ kind: 'snapshot', meta });
    this.outbox.push({ kind: 'restore', meta });
  }

  releaseDurable(): void {
    while (this.unreleased.length > 0 && this.unreleased[0]!.ticket <= this.outbox.durableTicket) {
      const { entries } = this.unreleased.shift()!;
      for (const entry of entries) this.releasedBytes += entryBytes(entry);
      this.outbox.push({ kind: 'apply', entries });
    }
  }

  applied(index: LogIndex): void {
    this.appliedIndex = index;
    this.entries.applied(index);
  }

  trim(index: LogIndex): void {
    if (index <= this.start.index) return;
    this.start = this.metaAt(index);
    this.entries.trim(index);
    this.memberships.trim(index);
  }

  metaAt(index: LogIndex): SnapshotMeta {
    assert(
      index >= this.start.index && index <= this.appliedIndex,
      'a snapshot is of an applied entry in the log',
    );
    return {
      index,
      epoch: (this.entries.at(index) ?? this.start).epoch,
      membership: this.memberships.at(index),
    };
  }

  private put(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, 'O1: the log of an observer has no gap');
    this.entries.put(entry);
    if (entry.kind === 'membership')
      this.memberships.append({ index: entry.index, membership: decodeMembership(entry.payload) });
  }
}
