/**
 * The promises of topics, TP1 to TP4 in docs/internals/spec/topics.md. Nobody receives from the subscribed queues, so at the
 * end they show all that ever arrived. It compares that with what the publishers asked for and were told.
 */
import { DEDUPLICATION_WINDOW_MS } from '@synod/coordination/queues/limits.ts';
import { require } from '../model/rule-broken.ts';

export interface PublishedName {
  readonly name: string;
  /** An ordered message and an event are published only after the one before was acknowledged. */
  readonly kind: 'plain' | 'ordered' | 'event';
  readonly queues: readonly number[];
}

interface KnownPublication extends PublishedName {
  isAcknowledged: boolean;
  firstAppliedMs: number | undefined;
  /** It came again after the shortest window, so there may be two. */
  isExempt: boolean;
}

export class TopicPromises {
  readonly tally = { copies: 0, republished: 0, repeatedEvents: 0 };
  private readonly fastestMs: () => number;
  /** In the order in which they were first asked for. */
  private readonly known = new Map<string, KnownPublication>();
  private readonly seenEntries = new Set<number>();

  constructor(fastestMs: () => number) {
    this.fastestMs = fastestMs;
  }

  asked(message: PublishedName): void {
    this.known.set(message.name, {
      ...message,
      isAcknowledged: false,
      firstAppliedMs: undefined,
      isExempt: false,
    });
  }

  acknowledged(name: string): void {
    this.known.get(name)!.isAcknowledged = true;
  }

  /** A member has applied a command with these messages. */
  applied(index: number, names: readonly string[]): void {
    if (this.seenEntries.has(index)) return;
    this.seenEntries.add(index);
    for (const message of names.map((name) => this.known.get(name)!)) {
      const isEvent = message.kind === 'event';
      if (message.firstAppliedMs !== undefined) this.tally[isEvent ? 'repeatedEvents' : 'republished']++;
      message.firstAppliedMs ??= this.fastestMs();
      message.isExempt ||= !isEvent && this.fastestMs() - message.firstAppliedMs >= DEDUPLICATION_WINDOW_MS;
    }
  }

  /** @param held by queue: the names of its messages in the order of their arrival, when no letter is on its way */
  judge(held: ReadonlyMap<number, readonly string[]>): void {
    const arrived = new Set([...held.values()].flat());
    for (const [queue, names] of held) {
      this.tally.copies += names.length;
      for (const { name, kind, queues, isAcknowledged, isExempt } of this.known.values()) {
        const count = names.filter((one) => one === name).length;
        const isDue = queues.includes(queue) && (isAcknowledged || arrived.has(name));
        require(count > 0 === isDue, 'TP1', () =>
          `${name} is ${count} times in queue ${queue}, and was for ${queues}`);
        require(count <= 1 || isExempt, kind === 'event' ? 'TP3' : 'TP2', () =>
          `${name} is ${count} times in queue ${queue}`);
      }
      for (const kind of ['ordered', 'event'] as const) this.judgeOrder(queue, names, kind);
    }
  }

  private judgeOrder(queue: number, names: readonly string[], kind: PublishedName['kind']): void {
    const found = [...new Set(names)].filter((name) => this.known.get(name)?.kind === kind);
    const due = [...this.known.keys()].filter((name) => found.includes(name));
    const at = found.findIndex((name, place) => name !== due[place]);
    require(at < 0, 'TP4', () => `${found[at]} overtook ${due[at]} in queue ${queue}`);
  }
}
