/** Compares what one watch receives with the history: rules C7 to C16 of docs/internals/spec/watches.md. */
import { type ChangeLog, describeChange, isSameChange, type KeyChange } from './change-log.ts';
import type { Findings } from './findings.ts';

export interface WatchedKeys {
  readonly prefix: string;
  /** The first revision. */
  readonly from: number;
  readonly without?: 'puts' | 'deletes' | undefined;
}

export interface WatchEvent extends KeyChange {
  readonly previous?: KeyChange | undefined;
}

export class WatchRule {
  /** The first revision that the watch has not received. */
  next: number;
  private readonly log: ChangeLog;
  private readonly keys: WatchedKeys;
  private readonly violate: (detail: string) => void;

  constructor({ findings, log }: { findings: Findings; log: ChangeLog }, member: string, keys: WatchedKeys) {
    this.next = keys.from;
    this.log = log;
    this.keys = keys;
    this.violate = (detail) =>
      findings.violate('watch', `The watch ${JSON.stringify(keys)} at ${member} ${detail}`);
  }

  /** One response with at least one event. */
  received(events: readonly WatchEvent[]): void {
    const early = events.find(({ revision }) => revision < this.next);
    if (early === undefined) this.advance(events.at(-1)!.revision, events);
    else this.violate(`got ${describeChange(early)} while it waited for revision ${this.next}`);
  }

  progressed(revision: number): void {
    if (revision >= this.next - 1) this.advance(revision, []);
    else this.violate(`got progress to ${revision} while it waited for revision ${this.next}`);
  }

  private advance(last: number, events: readonly WatchEvent[]): void {
    const { log, next } = this;
    this.next = last + 1;
    log.at(last, () => {
      const first = Math.max(next, log.base + 1);
      const expected: KeyChange[] = [];
      for (let revision = first; revision <= last; revision++)
        expected.push(...log.changesAt(revision).filter((change) => this.wants(change)));
      const difference = this.difference(
        events.filter(({ revision }) => revision >= first),
        expected,
      );
      if (difference !== undefined) this.violate(difference);
    });
  }

  private difference(events: readonly WatchEvent[], expected: readonly KeyChange[]): string | undefined {
    for (const [i, event] of events.entries()) {
      if (!isSameChange(event, expected[i]))
        return `got ${describeChange(event)} instead of ${describeChange(expected[i])}`;
      // A compaction may have removed the previous record.
      if (
        event.previous !== undefined &&
        !isSameChange(event.previous, this.log.recordAt(event.key, event.revision - 1))
      )
        return `got ${describeChange(event.previous)} as the record before ${describeChange(event)}`;
    }
    return expected.length > events.length ? `missed ${describeChange(expected[events.length])}` : undefined;
  }

  private wants({ key, value }: KeyChange): boolean {
    return key.startsWith(this.keys.prefix) && this.keys.without !== (value === null ? 'deletes' : 'puts');
  }
}
