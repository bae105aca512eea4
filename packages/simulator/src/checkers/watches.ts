/**
 * Compares the events of a watch with the log. A watch gets every matching change of every revision from its start on, in
 * order, once and whole (C7 to C10), filtered as requested (C13), with the right records before and after (C14, C15), and
 * nothing from before its start (C16). Progress to a revision comes after all its events (C12) and never before the start
 * revision (C16).
 */
import type { KeyEvent, Revision, WatchEvent, WatchSpec } from '@synod/coordination';
import { describeRecord } from '../model/describe-result.ts';
import { isInSpan, type ReferenceKeyspace } from '../model/reference-keyspace.ts';
import { require } from '../model/rule-broken.ts';

export class CheckedWatch {
  private readonly name: string;
  private readonly spec: WatchSpec;
  private readonly keyspace: ReferenceKeyspace;
  /** The first revision whose events have not come yet. Rises. */
  nextRevision: number;
  /** Number of events received. */
  eventCount = 0;

  /** `currentRevision`: the member's revision when the watch was created. */
  constructor(name: string, spec: WatchSpec, currentRevision: number, keyspace: ReferenceKeyspace) {
    this.name = name;
    this.spec = spec;
    this.keyspace = keyspace;
    this.nextRevision = spec.startRevision > 0 ? spec.startRevision : currentRevision + 1;
  }

  events(batch: Iterable<WatchEvent>): void {
    const events = [...batch];
    const last = events.at(-1)?.record.modRevision ?? 0;
    const expected = this.expectedUpTo(last);
    require(events.length === expected.length, 'C9', () =>
      `${this.name} got ${events.length} changes from ${this.nextRevision} to ${last}, but the log has ${expected.length}`);
    for (const [i, event] of events.entries()) this.compare(event, expected[i]!);
    this.eventCount += events.length;
    this.nextRevision = last + 1;
  }

  progress(revision: Revision): void {
    const { startRevision } = this.spec;
    // etcd's client resumes after this revision, even if it asked for a later start.
    require(revision >= startRevision, 'C16', () =>
      `${this.name} begins at ${startRevision} but got progress to ${revision}`);
    const missed = this.expectedUpTo(revision);
    require(missed.length === 0, 'C12', () =>
      `${this.name} got progress to ${revision} without the change at ${missed[0]!.record.modRevision}`);
    this.nextRevision = Math.max(this.nextRevision, revision + 1);
  }

  compacted(compactRevision: Revision): void {
    require(this.nextRevision < compactRevision, 'C11', () =>
      `a compaction at ${compactRevision} ended ${this.name}, which was at ${this.nextRevision}`);
  }

  /** C17. @returns the first change up to `revision` that has not come, if any */
  missing(revision: number): string | undefined {
    const missed = this.expectedUpTo(revision);
    return missed.length === 0
      ? undefined
      : `${this.name} did not get the change at ${missed[0]!.record.modRevision}`;
  }

  private expectedUpTo(last: number): KeyEvent[] {
    const { span, puts, deletes } = this.spec;
    const expected: KeyEvent[] = [];
    for (let revision = this.nextRevision; revision <= last; revision++)
      for (const event of this.keyspace.eventsOf(revision))
        if (isInSpan(event.record.key, span) && (event.kind === 'put' ? puts : deletes)) expected.push(event);
    return expected;
  }

  private compare(event: WatchEvent, expected: KeyEvent): void {
    const describe = ({ kind, record }: KeyEvent): string => `${kind} ${describeRecord(record)}`;
    require(describe(event) === describe(expected), 'C15', () =>
      `${this.name} got\n  ${describe(event)}\nbut the log has\n  ${describe(expected)}`);
    if (!this.spec.previous) return;
    const { key, modRevision } = expected.record;
    // As in etcd, a creation has no previous record, even if the same revision deleted the key before.
    const isCreation = expected.kind === 'put' && expected.record.version === 1;
    const before = isCreation ? undefined : this.keyspace.recordBefore(key, modRevision);
    const isGone = event.previous === undefined && this.keyspace.compactRevision >= modRevision;
    require(isGone || describeRecord(event.previous) === describeRecord(before), 'C14', () =>
      `${this.name} got ${describeRecord(event.previous)} as the previous record of ${key}, but it was ${describeRecord(before)}`);
  }
}
