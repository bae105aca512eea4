/** Publishers and a source of events, whose messages go to queues in their own group and, through the outbox, in another. */
import { latin1Encode } from '@synod/consensus';
import type { Publish, PublishedMessage } from '@synod/coordination/topics/topic-commands.ts';
import type { PublishedName, TopicPromises } from '../checkers/topic-promises.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { QueueClients } from './queue-clients.ts';

/** The couriers bring the letters for this group back to the world's only one. */
export const SUBSCRIBERS_GROUP = 8;
export const SUBSCRIBERS = [
  { queue: 11, group: undefined, isOrdered: false },
  { queue: 12, group: undefined, isOrdered: true },
  { queue: 13, group: SUBSCRIBERS_GROUP, isOrdered: false },
  { queue: 14, group: SUBSCRIBERS_GROUP, isOrdered: true },
] as const;

export class TopicClients {
  private readonly clients: QueueClients;
  private readonly random: SeededRandom;
  private readonly promises: TopicPromises;
  private readonly events: PublishedMessage[] = [];
  /** The kinds of which a call is under way that the next must wait for. */
  private readonly waiting = new Set<PublishedName['kind']>();
  private count = 0;

  constructor(clients: QueueClients, random: SeededRandom, promises: TopicPromises) {
    this.clients = clients;
    this.random = random;
    this.promises = promises;
  }

  start(): void {
    const { clients } = this;
    let missing = SUBSCRIBERS.length;
    for (const { queue, isOrdered } of SUBSCRIBERS)
      clients.configure(queue, isOrdered, () => {
        if (--missing > 0) return;
        for (const kind of ['plain', 'ordered', 'event'] as const)
          clients.every(2_000, () => this.publish(kind));
        clients.every(600, () => clients.carryLetters(SUBSCRIBERS_GROUP, 1_000));
        clients.every(5_000, () => this.repeatOldEvents());
      });
  }

  private publish(kind: PublishedName['kind']): void {
    if (this.clients.phase !== 'busy' || this.waiting.has(kind)) return;
    if (kind !== 'plain') this.waiting.add(kind);
    const messages = Array.from({ length: this.random.whole(1, 2) }, () => this.newMessage(kind));
    const isEvent = kind === 'event';
    // A source that has missed an answer brings old events together with new ones.
    const old = isEvent ? this.events.slice(this.events.length - this.random.below(3)) : [];
    if (isEvent) this.events.push(...messages);
    const invocation = kind === 'plain' ? `publish ${this.count}` : '';
    this.clients.insist(commandOf([...old, ...messages], invocation, isEvent), () => {
      for (const { id } of messages) this.promises.acknowledged(id);
      this.waiting.delete(kind);
    });
  }

  /** As a former leader of the source would. */
  private repeatOldEvents(): void {
    if (this.clients.phase !== 'busy' || this.events.length === 0) return;
    this.clients.insist(commandOf(this.events.slice(0, this.random.whole(1, 3)), '', true));
  }

  /** Chance stands for the filters. */
  private newMessage(kind: PublishedName['kind']): PublishedMessage {
    const name = `${kind} ${++this.count}`;
    const to = SUBSCRIBERS.filter(() => this.random.chance(0.8));
    this.promises.asked({ name, kind, queues: to.map(({ queue }) => queue) });
    return {
      id: name,
      sequence: this.count,
      deduplication: kind === 'ordered' ? name : '',
      strand: 1,
      priority: 0,
      forms: [{ content: latin1Encode(name), numberAt: 0, to }],
    };
  }
}

function commandOf(messages: readonly PublishedMessage[], invocation: string, areEvents: boolean): Publish {
  return { module: 'topics', kind: 'publish', invocation, stream: areEvents ? 'bucket' : '', messages };
}
