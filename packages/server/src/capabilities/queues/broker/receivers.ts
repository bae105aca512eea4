/**
 * The receives that wait at this member. It watches its own copy of each queue, and proposes a take only when that has
 * messages. So a waiting receive costs no log entry and no message between members, and outlives a change of leader.
 * Those of members without a copy wait here too.
 */

import { IN_FLIGHT_MAX } from '@synod/coordination/queues/limits.ts';
import type { MessageStory, QueueTake, TakenMessage } from '@synod/coordination/queues/queue-commands.ts';
import { present } from '@synod/coordination/state/present.ts';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import type { Work } from '../../../base/admission/work.ts';
import { WaitingClient } from '../../../host/own-calls.ts';
import type { DefinedQueue } from '../model/queue-definition.ts';
import { noSuchQueue, SqsError } from '../model/sqs-error.ts';
import type { QueueBroker } from './broker.ts';
import type { QueueGroup } from './queue-group.ts';
import { RoutedReceive } from './routed-receive.ts';
import { catchUp } from './service-calls.ts';

/** Messages go back if their take lasted longer than both: too little of their timeout may be left. */
const SLOW_TAKE = { shareOfTimeout: 0.1, ms: 1_000 } as const;

/** How long the messages of an offer wake no other receive. */
const OFFER_MS = 10;

/** What a host learns of a receive. */
export interface PartReceive extends Pick<QueueTake, 'attempt' | 'count' | 'hiddenMs'> {
  readonly waitMs: number;
  /** An earlier attempt may have taken messages through another member. */
  readonly mayBeRepeated: boolean;
  readonly wantsStories: boolean;
}

export interface ReceiveRequest extends PartReceive {
  readonly client: WaitingClient;
  /** Undefined in a simulated member, and for another member's client. */
  readonly work?: Work | undefined;
  /** Throws if the caller has lost its rights while it waited. */
  readonly checkRights: () => void;
}

export interface ReceivedMessage {
  readonly group: number;
  readonly taken: TakenMessage;
  readonly content: Uint8Array;
  readonly story: MessageStory | undefined;
}

/** The receives of one queue. */
interface Line {
  receives: number;
  /** Each wakes a receive. Oldest first. */
  readonly sleepers: Set<() => void>;
  /** By group: each wakes a receive that waits for an offer of that part. */
  readonly watchers: Map<number, Set<() => void>>;
  /** When the receives were last woken, the queue had so many parts. */
  parts: number;
  /** By group: the messages that takes under way will probably get. */
  readonly claimed: number[];
}

export class Receivers {
  /** Written by `stop`. */
  isStopping = false;
  private readonly broker: QueueBroker;
  /** By queue, while it has receives. */
  private readonly lines = new Map<number, Line>();
  /** Each wakes a call of `awaitChange`. By the id of a job, in any queue, or by that of a queue. */
  private readonly changeWaits = new Map<string | number, Line['sleepers']>();
  /** Each ends a call of `firstOf`, and has the queue whose parts that waits at. */
  private readonly hangUps = new Map<() => void, DefinedQueue>();

  constructor(broker: QueueBroker) {
    this.broker = broker;
    broker.groups.listeners.push((group, queues) => {
      if (this.lines.size + this.changeWaits.size > 0) group.service.hurry();
      for (const queue of queues) this.wakeNext(queue);
      if (this.changeWaits.size === 0) return;
      for (const id of [...queues, ...group.state.store.stories.gone])
        for (const wake of this.changeWaits.get(id) ?? []) wake();
    });
    broker.groups.endListeners.push(() => this.wakeAll());
    broker.directory.listeners.add((changes) => {
      for (const { id } of changes) {
        const line = this.lines.get(id);
        if (line === undefined) continue;
        const parts = broker.withId(id)?.definition.groups.length ?? 0;
        if (parts === line.parts) this.wakeNext(id);
        else wakeLine(line);
        line.parts = parts;
      }
      for (const [hangUp, queue] of this.hangUps) if (!this.hasSameParts(queue)) hangUp();
    });
  }

  waitingAt({ id }: DefinedQueue): number {
    const { sleepers, watchers } = this.lines.get(id) ?? {};
    return [...(watchers?.values() ?? [])].reduce((sum, { size }) => sum + size, sleepers?.size ?? 0);
  }

  async receive(first: DefinedQueue, request: ReceiveRequest): Promise<ReceivedMessage[]> {
    const { broker } = this;
    const endMs = broker.clock.nowMs() + request.waitMs;
    while (!request.client.isGone && !this.isStopping) {
      const queue = broker.withId(first.id);
      if (queue === undefined) throw noSuchQueue();
      const copies = broker.copiesOf(queue);
      const messages = await (copies.length === queue.definition.groups.length
        ? this.poll(queue, copies, request, endMs)
        : new RoutedReceive(broker, queue, request, endMs).run());
      if (messages !== undefined) return messages;
    }
    return [];
  }

  /** From one part. @returns undefined if the receive must begin again, perhaps at another host */
  receiveFrom(group: QueueGroup, queue: DefinedQueue, request: ReceiveRequest) {
    return this.poll(queue, [group], request, this.broker.clock.nowMs() + request.waitMs);
  }

  /** Waits until a part has messages, and takes none. @returns false if it has given up, perhaps early */
  async awaitOffer(
    group: QueueGroup,
    queue: DefinedQueue,
    { count, waitMs, client }: Pick<ReceiveRequest, 'count' | 'waitMs' | 'client'>,
  ): Promise<boolean> {
    const { clock } = this.broker;
    const endMs = clock.nowMs() + waitMs;
    const line = this.enter(queue);
    const watchers = line.watchers.get(group.number) ?? new Set();
    line.watchers.set(group.number, watchers);
    while (this.mayGoOn(queue, [group], client) && clock.nowMs() < endMs) {
      if (unclaimed(queue, group, line) > 0) {
        claim(line, group, count);
        this.wakeNext(queue.id);
        clock.setTimeout(() => {
          claim(line, group, -count);
          this.leave(queue, line);
        }, OFFER_MS);
        return true;
      }
      await sleep(watchers, client, endMs, clock);
    }
    this.leave(queue, line);
    return false;
  }

  /** Waits until a job with this id leaves a part at this member, or until a command touches the queue with this id. May end early. */
  async awaitChange(id: string | number, client: WaitingClient, waitMs: number): Promise<void> {
    const { clock } = this.broker;
    if (client.isGone || this.isStopping) return;
    const sleepers = this.changeWaits.get(id) ?? new Set();
    this.changeWaits.set(id, sleepers);
    await sleep(sleepers, client, clock.nowMs() + waitMs, clock);
    if (this.changeWaits.get(id)?.size === 0) this.changeWaits.delete(id);
  }

  /**
   * Waits at several places, each with a client of its own. These hang up when one wait ends or `client` does, when the queue gets
   * another part, and when this member stops.
   */
  async firstOf<Place, Result>(
    { queue, client }: { readonly queue: DefinedQueue; readonly client: WaitingClient },
    places: readonly Place[],
    wait: (place: Place, inner: WaitingClient) => Promise<Result>,
  ): Promise<Result> {
    const inners = new Map(places.map((place) => [new WaitingClient(), place]));
    const hangUp = (): void => {
      if (this.hangUps.delete(hangUp)) for (const inner of inners.keys()) inner.hangUp();
    };
    this.hangUps.set(hangUp, queue);
    client.onGone = hangUp;
    if (!this.mayGoOn(queue, [], client)) hangUp();
    try {
      return await Promise.race(Array.from(inners, ([inner, place]) => wait(place, inner)));
    } finally {
      hangUp();
    }
  }

  /** Ends all waits with empty answers. */
  stop(): void {
    this.isStopping = true;
    this.wakeAll();
    for (const hangUp of this.hangUps.keys()) hangUp();
  }

  /** @returns undefined if the receive cannot go on with these copies */
  private async poll(
    first: DefinedQueue,
    groups: readonly QueueGroup[],
    request: ReceiveRequest,
    endMs: number,
  ): Promise<ReceivedMessage[] | undefined> {
    const { clock } = this.broker;
    const line = this.enter(first);
    for (const group of groups) group.users++;
    try {
      let isBehind = request.mayBeRepeated || request.waitMs === 0;
      // Another part could give new messages before this member knows of the first attempt.
      if (request.mayBeRepeated && groups.length > 1) await catchUpWith(groups);
      while (this.mayGoOn(first, groups, request.client)) {
        const queue = present(this.broker.withId(first.id), 'a receive goes on only while its queue exists');
        const group = choose(queue, groups, line, request);
        if (group !== undefined) {
          const messages = await this.take(queue, group, line, request);
          if (messages.length > 0 || clock.nowMs() > endMs + SLOW_TAKE.ms) return messages;
        } else if (isBehind) {
          await catchUpWith(groups);
          isBehind = false;
        } else if (clock.nowMs() < endMs) await sleep(line.sleepers, request.client, endMs, clock);
        else return await nothing(queue, groups, request);
      }
      if (this.broker.withId(first.id) === undefined) throw noSuchQueue();
      return undefined;
    } finally {
      for (const group of groups) group.users--;
      this.leave(first, line);
    }
  }

  private mayGoOn(queue: DefinedQueue, groups: readonly QueueGroup[], client: WaitingClient): boolean {
    if (client.isGone || this.isStopping) return false;
    return this.hasSameParts(queue) && groups.every(({ isServed }) => isServed);
  }

  private hasSameParts({ id, definition }: DefinedQueue): boolean {
    return this.broker.withId(id)?.definition.groups.length === definition.groups.length;
  }

  private enter({ id, definition }: DefinedQueue): Line {
    const line = this.lines.get(id) ?? {
      receives: 0,
      sleepers: new Set(),
      watchers: new Map(),
      parts: definition.groups.length,
      claimed: [],
    };
    this.lines.set(id, line);
    line.receives++;
    return line;
  }

  private leave({ id }: DefinedQueue, line: Line): void {
    if (--line.receives === 0) this.lines.delete(id);
    else this.wakeNext(id);
  }

  private async take(
    queue: DefinedQueue,
    group: QueueGroup,
    line: Line,
    request: ReceiveRequest,
  ): Promise<ReceivedMessage[]> {
    request.checkRights();
    // In a FIFO queue, one message group may fill the whole receive.
    const count = queue.isFifo ? 1 : request.count;
    claim(line, group, count);
    this.wakeNext(queue.id);
    try {
      return await this.commitTake(queue, group, request);
    } finally {
      claim(line, group, -count);
    }
  }

  private async commitTake(
    queue: DefinedQueue,
    group: QueueGroup,
    { attempt, count, hiddenMs, client, work, wantsStories }: ReceiveRequest,
  ): Promise<ReceivedMessage[]> {
    const { clock } = this.broker;
    const mayHaveLimit = queue.deadLetters !== undefined || (group.partOf(queue)?.storyCount ?? 0) > 0;
    const deadLetters = mayHaveLimit ? await this.broker.deadLettersOf(queue, group.number) : undefined;
    const command: QueueTake = {
      kind: 'take',
      queue: queue.id,
      attempt,
      count,
      hiddenMs,
      wallMs: this.broker.time.nowMs(),
      deadLetters,
    };
    // Only one slow take is undone, so that an overloaded cluster still delivers.
    let slowAtMs = clock.nowMs() + Math.max(SLOW_TAKE.ms, hiddenMs * SLOW_TAKE.shareOfTimeout);
    while (!client.isGone) {
      const { messages } = await group.run(queue, command);
      const received: ReceivedMessage[] = [];
      const read = () => received.push(...contentsOf(queue, group, messages, wantsStories));
      // Many takes share an entry, and each reads up to ten large messages.
      if (work === undefined) read();
      else if (!work.runNow(read)) await work.turn().then(read, () => client.isGone || read());
      if (messages.length === 0 || (!client.isGone && clock.nowMs() < slowAtMs)) return received;
      await group.run(queue, { kind: 'giveBack', queue: queue.id, receipts: messages });
      slowAtMs = Number.POSITIVE_INFINITY;
    }
    return [];
  }

  /** Wakes one receive if there is something for it. That one wakes the next. */
  private wakeNext(id: number): void {
    const line = this.lines.get(id);
    if (line === undefined || line.sleepers.size + line.watchers.size === 0) return;
    const queue = this.broker.withId(id);
    if (queue === undefined) return;
    for (const number of queue.definition.groups) {
      const group = this.broker.groups.served.get(number);
      if (group === undefined || unclaimed(queue, group, line) <= 0) continue;
      const [wake] = line.sleepers.size > 0 ? line.sleepers : (line.watchers.get(number) ?? []);
      if (wake === undefined) continue;
      wake();
      return;
    }
  }

  private wakeAll(): void {
    for (const line of this.lines.values()) wakeLine(line);
    for (const sleepers of this.changeWaits.values()) for (const wake of sleepers) wake();
  }
}

/** @throws SqsError if a short poll has got nothing because too many messages are in flight */
export function checkInFlight(
  queue: DefinedQueue,
  { waitMs }: ReceiveRequest,
  parts: readonly { readonly held: number }[],
): void {
  const held = parts.reduce((count, part) => count + part.held, 0);
  if (waitMs === 0 && !queue.isFifo && held >= IN_FLIGHT_MAX * queue.definition.groups.length)
    throw new SqsError(
      'OverLimit',
      `${IN_FLIGHT_MAX} messages are in flight. Delete messages when their work is done.`,
    );
}

function contentsOf(
  queue: DefinedQueue,
  group: QueueGroup,
  messages: readonly TakenMessage[],
  wantsStories: boolean,
): ReceivedMessage[] {
  const part = group.partOf(queue);
  return messages.flatMap((taken) => {
    // A later entry may have deleted the message already.
    const content = part?.shelf.content(taken.number);
    const story = wantsStories ? part?.storyOf(part.shelf.get(taken.number)) : undefined;
    return content === undefined ? [] : { group: group.number, taken, content, story };
  });
}

/** An empty answer, unless an error says better why there are no messages. */
async function nothing(
  queue: DefinedQueue,
  groups: readonly QueueGroup[],
  request: ReceiveRequest,
): Promise<[]> {
  if (groups.some(({ service }) => !service.hasLeader)) await catchUpWith(groups);
  checkInFlight(
    queue,
    request,
    groups.flatMap((group) => group.partOf(queue) ?? []),
  );
  return [];
}

function catchUpWith(groups: readonly QueueGroup[]): Promise<unknown> {
  return Promise.all(groups.map(({ service }) => catchUp(service)));
}

function wakeLine({ sleepers, watchers }: Line): void {
  for (const waiting of [sleepers, ...watchers.values()]) for (const wake of waiting) wake();
}

function claim({ claimed }: Line, { number }: QueueGroup, count: number): void {
  claimed[number] = (claimed[number] ?? 0) + count;
}

/** The group of an earlier attempt, or any with messages. A short poll does not leave them to takes under way. */
function choose(
  queue: DefinedQueue,
  groups: readonly QueueGroup[],
  line: Line,
  { attempt, waitMs }: ReceiveRequest,
): QueueGroup | undefined {
  const offering: QueueGroup[] = [];
  for (const group of groups) {
    const part = group.partOf(queue);
    if (part === undefined) continue;
    if (group.state.deliveries.takenBy(part, attempt) !== undefined) return group;
    if ((waitMs === 0 ? part.available : unclaimed(queue, group, line)) > 0) offering.push(group);
  }
  return offering[Math.floor(Math.random() * offering.length)];
}

function unclaimed(queue: DefinedQueue, group: QueueGroup, { claimed }: Line): number {
  return (group.partOf(queue)?.available ?? 0) - (claimed[group.number] ?? 0);
}

function sleep(
  sleepers: Line['sleepers'],
  client: WaitingClient,
  endMs: number,
  clock: TimerClock,
): Promise<void> {
  return new Promise((resolve) => {
    const wake = (): void => {
      clock.clear(timer);
      sleepers.delete(wake);
      resolve();
    };
    const timer = clock.setTimeout(wake, Math.ceil(endMs - clock.nowMs()) + 1);
    sleepers.add(wake);
    client.onGone = wake;
  });
}
