/** Senders, workers and couriers of queues. Each asks random members, loses some answers, and repeats its calls as SDKs do. */
import { latin1Encode } from '@synod/consensus';
import type { StateModule } from '@synod/coordination';
import type { QueueCommand, QueueResult, Receipt } from '@synod/coordination/queues/queue-commands.ts';
import type { QueueStore } from '@synod/coordination/queues/queue-store.ts';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import type { Publish, PublishResult } from '@synod/coordination/topics/topic-commands.ts';
import { topicsModule } from '@synod/coordination/topics/topics-module.ts';
import type { QueuePromises } from '../checkers/queue-promises.ts';
import type { SimulatedMember } from '../members/simulated-member.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { EventQueue } from '../world/event-queue.ts';

type AnyModule = StateModule<QueueCommand | Publish, QueueResult | PublishResult>;

export const QUEUE = { standard: 1, ordered: 2, dead: 3 } as const;
/** A world has one group. Letters to this one come back to it through the couriers. */
const OTHER_GROUP = 7;
export const SETTINGS = { version: 1, isOrdered: false, retentionMs: 14 * 24 * 60 * 60 * 1000, delayMs: 0 };
const PATIENCE_MS = 600;
const HIDDEN_MS_MAX = 2_000;
const MISHAP_CHANCE = 0.15;

export interface QueueClientParts {
  readonly events: EventQueue;
  readonly members: readonly SimulatedMember[];
  readonly leader: () => SimulatedMember | undefined;
  readonly random: SeededRandom;
  readonly promises: QueuePromises;
}

export class QueueClients {
  /** While they drain the queues, nothing new is sent and all work succeeds. */
  phase: 'busy' | 'resting' | 'draining' = 'busy';
  private readonly parts: QueueClientParts;
  private calls = 0;

  constructor(parts: QueueClientParts) {
    this.parts = parts;
  }

  start(): void {
    for (const queue of Object.values(QUEUE))
      this.configure(queue, queue === QUEUE.ordered, () => {
        if (queue === QUEUE.dead) this.every(300, () => this.carryLetters(OTHER_GROUP, 100));
        else this.every(900, () => this.send(queue));
        this.every(400, () => this.receive(queue));
      });
    this.every(4_000, () => this.tickAsFormerLeader());
  }

  configure(queue: number, isOrdered: boolean, done: () => void): void {
    this.insist({ module: 'queues', kind: 'configure', queue, settings: { ...SETTINGS, isOrdered } }, done);
  }

  /** A deposed leader still measures time from the last tick that it saw. Faults alone rarely get such a tick into the log. */
  private tickAsFormerLeader(): void {
    const clock = this.someCopy()?.clock;
    if (clock === undefined) return;
    const { ticks: follows, stamp: seen } = clock;
    const elapsedMs = this.parts.random.whole(1, HIDDEN_MS_MAX);
    this.parts.events.after(elapsedMs, () =>
      this.submit({ module: 'queues', kind: 'tick', follows, elapsedMs, seen, seenAgoMs: elapsedMs }),
    );
  }

  private send(queue: number): void {
    if (this.phase !== 'busy') return;
    const { random, promises } = this.parts;
    const isOrdered = queue === QUEUE.ordered;
    const call = `send ${++this.calls}`;
    const names = Array.from({ length: random.whole(1, 3) }, (_, at) => `${call}.${at}`);
    const messages = names.map((name) => ({
      content: latin1Encode(name),
      strand: random.whole(isOrdered ? 1 : 0, 3),
      priority: random.below(2),
      delayMs: isOrdered || random.chance(0.7) ? 0 : random.below(HIDDEN_MS_MAX),
      deduplication: isOrdered ? name : '',
    }));
    this.insist(
      { module: 'queues', kind: 'send', queue, invocation: isOrdered ? '' : call, messages },
      () => {
        for (const name of names) promises.sendAcknowledged(name);
      },
    );
  }

  private receive(queue: number): void {
    const { random } = this.parts;
    if (!this.someCopy()?.parts.get(queue)?.available) return;
    const to = { queue: QUEUE.dead, group: random.chance(0.5) ? OTHER_GROUP : undefined };
    const take: QueueCommand = {
      module: 'queues',
      kind: 'take',
      queue,
      attempt: `take ${++this.calls}`,
      count: random.whole(1, 10),
      hiddenMs: random.below(HIDDEN_MS_MAX),
      wallMs: 1,
      deadLetters: queue === QUEUE.standard ? { receivesMax: random.whole(1, 2), to } : undefined,
    };
    this.insist(take, (result) => {
      if (result.kind === 'queueTaken') for (const receipt of result.messages) this.work(queue, receipt);
    });
  }

  /** A worker may die, send a heartbeat, or finish too late. */
  private work(queue: number, receipt: Receipt): void {
    const { events, random } = this.parts;
    if (this.hasMishap()) return;
    events.after(1 + random.below(this.hasMishap() ? 2 * HIDDEN_MS_MAX : 100), () => {
      if (this.hasMishap()) {
        const receipts = [{ ...receipt, hiddenMs: random.below(HIDDEN_MS_MAX) }];
        this.insist({ module: 'queues', kind: 'hide', queue, demand: 'held', receipts }, () =>
          this.work(queue, receipt),
        );
      } else
        this.insist({
          module: 'queues',
          kind: 'settle',
          queue,
          demand: queue === QUEUE.standard ? 'any' : 'held',
          receipts: [receipt],
        });
    });
  }

  /** Reads any member's outbox, however far it lags. */
  carryLetters(group: number, bytesMax: number): void {
    const letters = this.someCopy()?.outbox.lettersTo(group, bytesMax) ?? [];
    if (letters.length === 0) return;
    this.insist({ module: 'queues', kind: 'adopt', fromGroup: group, letters }, () =>
      this.insist({
        module: 'queues',
        kind: 'handedOver',
        toGroup: group,
        through: letters.at(-1)!.sequence,
      }),
    );
  }

  /** Repeats a command until one answer arrives. */
  insist(command: QueueCommand | Publish, done?: (result: QueueResult | PublishResult) => void): void {
    const { events, random } = this.parts;
    let isAnswered = false;
    const attempt = (patienceMs: number): void => {
      if (isAnswered) return;
      events.after(patienceMs, () => attempt(Math.min(2 * patienceMs, 8 * PATIENCE_MS)));
      this.submit(command, (result) => {
        if (!isAnswered && !this.hasMishap()) {
          isAnswered = true;
          done?.(result);
        } else if (command.kind === 'take' && result.kind === 'queueTaken')
          // The member notices at some time that the connection is gone.
          events.after(1 + random.below(2 * PATIENCE_MS), () =>
            this.submit({
              module: 'queues',
              kind: 'giveBack',
              queue: command.queue,
              receipts: result.messages,
            }),
          );
      });
    };
    attempt(PATIENCE_MS);
  }

  private submit(
    command: QueueCommand | Publish,
    done?: (result: QueueResult | PublishResult) => void,
  ): void {
    const { events } = this.parts;
    if (this.phase === 'resting') return;
    const module = command.module === 'queues' ? queuesModule : topicsModule;
    this.member().life?.service.submitTo(module as unknown as AnyModule, command, {
      complete(result) {
        if (result.kind !== 'failure' && result.kind !== 'serviceFailure')
          events.after(1, () => done?.(result));
      },
    });
  }

  every(pauseMsMax: number, job: () => void): void {
    this.parts.events.after(1 + this.parts.random.below(pauseMsMax), () => {
      if (this.phase !== 'resting') job();
      this.every(pauseMsMax, job);
    });
  }

  someCopy(): QueueStore | undefined {
    return this.member().life?.machine.state(queuesModule).store;
  }

  /** Many members of a world may have been removed by the end, so the queues are drained at the leader. */
  private member(): SimulatedMember {
    const { random, members, leader } = this.parts;
    return (this.phase === 'draining' ? leader() : undefined) ?? random.pick(members);
  }

  hasMishap(): boolean {
    return this.phase === 'busy' && this.parts.random.chance(MISHAP_CHANCE);
  }
}
