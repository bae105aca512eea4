/**
 * The receives that wait at this member. It watches its own copy of each queue, and proposes a take only when that has
 * messages. So a waiting receive costs no log entry and no message between members, and outlives a change of leader.
 */

import { IN_FLIGHT_MAX } from '@synod/coordination/queues/limits.ts';
import type { QueueTake, TakenMessage } from '@synod/coordination/queues/queue-commands.ts';
import { present } from '@synod/coordination/state/present.ts';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import type { WaitingClient } from '../../../host/own-calls.ts';
import type { DefinedQueue } from '../model/queue-definition.ts';
import { noSuchQueue, SqsError } from '../model/sqs-error.ts';
import type { QueueBroker } from './broker.ts';
import type { QueueGroup } from './queue-group.ts';

/** Messages go back if their take lasted longer than both: too little of their timeout may be left. */
const SLOW_TAKE = { shareOfTimeout: 0.1, ms: 1_000 } as const;

export interface ReceiveRequest extends Pick<QueueTake, 'attempt' | 'count' | 'hiddenMs'> {
  readonly waitMs: number;
  /** An earlier attempt may have taken messages through another member. */
  readonly mayBeRepeated: boolean;
  readonly client: WaitingClient;
  /** Throws if the caller has lost its rights while it waited. */
  readonly checkRights: () => void;
}

export interface ReceivedMessage {
  readonly group: number;
  readonly taken: TakenMessage;
  readonly content: Uint8Array;
}

/** The receives of one queue. */
interface Line {
  receives: number;
  /** Each wakes a receive. Oldest first. */
  readonly sleepers: Set<() => void>;
  /** By group: the messages that takes under way will probably get. */
  readonly claimed: number[];
}

export class Receivers {
  private readonly broker: QueueBroker;
  /** By queue, while it has receives. */
  private readonly lines = new Map<number, Line>();
  /** By the id of a job, in any queue: each wakes a call that waits for its end. */
  private readonly jobWaits = new Map<string, Line['sleepers']>();
  private isStopping = false;

  constructor(broker: QueueBroker) {
    this.broker = broker;
    broker.listeners.push((group, queues) => {
      if (this.lines.size + this.jobWaits.size > 0) group.service.hurry();
      for (const queue of queues) this.wakeNext(queue);
      for (const id of group.state.store.stories.gone) for (const wake of this.jobWaits.get(id) ?? []) wake();
    });
    broker.directory.listeners.add(() => {
      for (const queue of this.lines.keys()) this.wakeNext(queue);
    });
  }

  waitingAt({ id }: DefinedQueue): number {
    return this.lines.get(id)?.sleepers.size ?? 0;
  }

  async receive(queue: DefinedQueue, request: ReceiveRequest): Promise<ReceivedMessage[]> {
    const line = this.lines.get(queue.id) ?? { receives: 0, sleepers: new Set(), claimed: [] };
    this.lines.set(queue.id, line);
    line.receives++;
    try {
      return await this.poll(queue, line, request);
    } finally {
      if (--line.receives === 0) this.lines.delete(queue.id);
      else this.wakeNext(queue.id);
    }
  }

  /** Waits until a job with this id leaves a part. @returns false if there is no time to wait */
  async awaitJob(id: string, client: WaitingClient, endMs: number): Promise<boolean> {
    const { clock } = this.broker;
    if (client.isGone || this.isStopping || clock.nowMs() >= endMs) return false;
    const sleepers = this.jobWaits.get(id) ?? new Set();
    this.jobWaits.set(id, sleepers);
    await sleep(sleepers, client, endMs, clock);
    if (this.jobWaits.get(id)?.size === 0) this.jobWaits.delete(id);
    return true;
  }

  /** Ends all waits with empty answers. */
  stop(): void {
    this.isStopping = true;
    for (const { sleepers } of this.lines.values()) for (const wake of sleepers) wake();
    for (const sleepers of this.jobWaits.values()) for (const wake of sleepers) wake();
  }

  private async poll(first: DefinedQueue, line: Line, request: ReceiveRequest): Promise<ReceivedMessage[]> {
    const { clock } = this.broker;
    const endMs = clock.nowMs() + request.waitMs;
    let groups = await this.broker.groupsOf(first);
    let isBehind = request.mayBeRepeated || request.waitMs === 0;
    // Another part could give new messages before this member knows of the first attempt.
    if (request.mayBeRepeated && groups.length > 1) await this.broker.catchUpWith([first]);
    while (!request.client.isGone && !this.isStopping) {
      const queue = this.broker.withId(first.id);
      if (queue === undefined) throw noSuchQueue();
      if (queue.definition.groups.length !== groups.length) groups = await this.broker.groupsOf(queue);
      const group = choose(queue, groups, line, request);
      if (group !== undefined) {
        const messages = await this.take(queue, group, line, request);
        if (messages.length > 0 || clock.nowMs() > endMs + SLOW_TAKE.ms) return messages;
      } else if (isBehind) {
        await this.broker.catchUpWith([queue]);
        isBehind = false;
      } else if (clock.nowMs() < endMs) await sleep(line.sleepers, request.client, endMs, clock);
      else return await this.nothing(queue, groups, request);
    }
    return [];
  }

  /** An empty answer, unless an error says better why there are no messages. */
  private async nothing(
    queue: DefinedQueue,
    groups: readonly QueueGroup[],
    { waitMs }: ReceiveRequest,
  ): Promise<[]> {
    if (groups.some(({ service }) => !service.hasLeader)) await this.broker.catchUpWith([queue]);
    const held = this.broker.partsOf(queue).reduce((count, part) => count + part.held, 0);
    if (waitMs === 0 && !queue.isFifo && held >= IN_FLIGHT_MAX * groups.length)
      throw new SqsError(
        'OverLimit',
        `${IN_FLIGHT_MAX} messages are in flight. Delete messages when their work is done.`,
      );
    return [];
  }

  private async take(
    queue: DefinedQueue,
    group: QueueGroup,
    line: Line,
    request: ReceiveRequest,
  ): Promise<ReceivedMessage[]> {
    request.checkRights();
    // In a FIFO queue, one message group may fill the whole receive.
    const claim = queue.isFifo ? 1 : request.count;
    line.claimed[group.number] = (line.claimed[group.number] ?? 0) + claim;
    this.wakeNext(queue.id);
    try {
      const messages = await this.commitTake(queue, group, request);
      return messages.flatMap((taken) => {
        // A later entry may have deleted the message already.
        const content = group.partOf(queue)?.shelf.content(taken.number);
        return content === undefined ? [] : { group: group.number, taken, content };
      });
    } finally {
      line.claimed[group.number] = present(line.claimed[group.number], 'a take has made its claim') - claim;
    }
  }

  private async commitTake(
    queue: DefinedQueue,
    group: QueueGroup,
    { attempt, count, hiddenMs, client }: ReceiveRequest,
  ): Promise<readonly TakenMessage[]> {
    const { clock } = this.broker;
    const deadLetters = queue.deadLetters && (await this.broker.deadLettersOf(queue, group));
    const command: QueueTake = {
      kind: 'take',
      queue: queue.id,
      attempt,
      count,
      hiddenMs,
      wallMs: clock.dateMs(),
      deadLetters,
    };
    // Only one slow take is undone, so that an overloaded cluster still delivers.
    let slowAtMs = clock.nowMs() + Math.max(SLOW_TAKE.ms, hiddenMs * SLOW_TAKE.shareOfTimeout);
    while (!client.isGone) {
      const { messages } = await group.run(queue, command);
      if (messages.length === 0 || (!client.isGone && clock.nowMs() < slowAtMs)) return messages;
      await group.run(queue, { kind: 'giveBack', queue: queue.id, receipts: messages });
      slowAtMs = Number.POSITIVE_INFINITY;
    }
    return [];
  }

  /** Wakes one receive if there is something for it. That one wakes the next. */
  private wakeNext(id: number): void {
    const line = this.lines.get(id);
    if (line === undefined || line.sleepers.size === 0) return;
    const queue = this.broker.withId(id);
    const hasNews =
      queue?.definition.groups.some((number) => {
        const group = this.broker.groups.get(number);
        return group !== undefined && unclaimed(queue, group, line) > 0;
      }) ?? true;
    const [wake] = line.sleepers;
    if (hasNews) wake?.();
  }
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
