/** The targets of the buckets' events. They must get the events of the reference: each once, and in order (F18). */
import {
  EVENT_NAMES,
  type EventBatch,
  type EventRule,
} from '@synod/coordination/files/model/bucket-events.ts';
import { require } from '../model/rule-broken.ts';
import type { NameChange } from './reference-names.ts';

export const SIMULATED_RULES: readonly EventRule[] = [
  { id: 'all', target: 'everything', names: EVENT_NAMES, prefix: '', suffix: '' },
  {
    id: 'some',
    target: 'filtered',
    names: ['ObjectCreated:Put', 'ObjectCreated:Copy'],
    prefix: 'a/',
    suffix: 'a',
  },
];

export class EventChecker {
  arrived = 0;
  /** The buckets that have the rules. */
  readonly watched = new Set<string>();
  /** By target: the events that have not arrived, for each change. Within a change their order is free. */
  private readonly due = new Map<string, string[][]>(SIMULATED_RULES.map(({ target }) => [target, []]));
  /** What a group of queues remembers: the last sequence of each source and target. */
  private readonly last = new Map<string, number>();

  expect(changes: readonly NameChange[]): void {
    for (const { target, prefix, suffix } of SIMULATED_RULES) {
      const events = changes
        .filter(
          ({ bucket, key }) => this.watched.has(bucket) && key.startsWith(prefix) && key.endsWith(suffix),
        )
        .filter(({ etag }) => target === 'everything' || etag !== undefined)
        .map(describeEvent);
      if (events.length > 0) this.due.get(target)!.push(events);
    }
  }

  deliver(target: string, { source, events }: EventBatch): void {
    const due = this.due.get(target)!;
    for (const event of events) {
      if (event.sequence <= (this.last.get(source + target) ?? 0)) continue;
      this.last.set(source + target, event.sequence);
      const at = due[0]?.indexOf(describeEvent(event)) ?? -1;
      require(at >= 0, 'F18', () =>
        `${target} gets ${describeEvent(event)}, and ${due[0] ?? 'nothing'} is due`);
      due[0]!.splice(at, 1);
      if (due[0]!.length === 0) due.shift();
      this.arrived++;
    }
  }

  missing(): string | undefined {
    const [target, due] = [...this.due].find(([, changes]) => changes.length > 0) ?? [];
    return target && `${target} does not get ${due![0]}`;
  }
}

function describeEvent({ bucket, key, etag }: NameChange): string {
  return `${bucket}/${key}=${etag ?? 'removed'}`;
}
