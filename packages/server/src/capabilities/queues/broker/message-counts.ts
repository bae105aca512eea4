/** The counts of whole queues, from all their parts. */
import type { DefinedQueue } from '../model/queue-definition.ts';
import type { QueueBroker } from './broker.ts';
import type { PartCounts } from './part-reads.ts';

export class MessageCounts {
  private readonly byQueue: ReadonlyMap<number, readonly PartCounts[]>;

  private constructor(parts: readonly PartCounts[]) {
    this.byQueue = Map.groupBy(parts, ({ part }) => part);
  }

  /** Has all messages that the queues had at the call. Each group is asked once. */
  static async of(broker: QueueBroker, queues: readonly DefinedQueue[]): Promise<MessageCounts> {
    const all = [...new Set(queues)].flatMap(({ id, definition }) =>
      definition.groups.map((group) => ({ id, group })),
    );
    const reads = Array.from(
      Map.groupBy(all, ({ group }) => group),
      ([group, parts]) => broker.router.read(group, 'countParts', { parts: parts.map(({ id }) => id) }),
    );
    return new MessageCounts((await Promise.all(reads)).flat());
  }

  sum(queue: DefinedQueue, count: 'ready' | 'inFlight' | 'delayed' | 'retrying'): number {
    return this.partsOf(queue).reduce((sum, part) => sum + part[count], 0);
  }

  /** @param source counts only those that failed there */
  deadLetters(queue: DefinedQueue, source?: DefinedQueue): number {
    let sum = 0;
    for (const { deadLetters } of this.partsOf(queue))
      for (const [id, count] of deadLetters) if (source === undefined || id === source.id) sum += count;
    return sum;
  }

  oldestAgeMs(queue: DefinedQueue): number {
    return Math.max(0, ...this.partsOf(queue).map(({ oldestAgeMs }) => oldestAgeMs));
  }

  private partsOf({ id }: DefinedQueue): readonly PartCounts[] {
    return this.byQueue.get(id) ?? [];
  }
}
