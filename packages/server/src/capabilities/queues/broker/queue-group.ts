/** This member's copy of one group with parts of queues. */

import { MEMBER_CALLER } from '@synod/coordination';
import type {
  GateRules,
  PartCommand,
  QueueCommand,
  QueueOutcome,
} from '@synod/coordination/queues/queue-commands.ts';
import type { QueuePart } from '@synod/coordination/queues/queue-part.ts';
import type { Queues } from '@synod/coordination/queues/queues.ts';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import type { CoordinationService, OrderedRequests } from '@synod/coordination/service/service-api.ts';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import { type DefinedQueue, gateIn } from '../model/queue-definition.ts';
import { noSuchQueue, SqsError } from '../model/sqs-error.ts';
import { LateLetters } from './late-letters.ts';
import { errorOf, isFailure, leads, unavailable } from './service-calls.ts';

const UNUSED_POLL_MS = 5;

type WithoutModule<Command> = Command extends unknown ? Omit<Command, 'module'> : never;

interface OutcomeKinds {
  send: 'queueSent';
  take: 'queueTaken';
  settle: 'queueReceipts';
  hide: 'queueReceipts';
  giveBack: 'queueDone';
  purge: 'queueDone';
  move: 'queueMoved';
  sendJob: 'queueSent';
  report: 'queueReceipts';
  finish: 'queueReceipts';
  fail: 'queueReceipts';
  hasten: 'queueMoved';
  remove: 'queueMoved';
  sendJobs: 'queueJobsSent';
  postpone: 'queueReceipts';
  follow: 'queueDone';
  setRecurring: 'queueDone';
  removeRecurring: 'queueMoved';
}

export type OutcomeOf<Command extends PartCommand> = Extract<
  QueueOutcome,
  { kind: OutcomeKinds[Command['kind']] }
>;

export class QueueGroup {
  readonly number: number;
  readonly service: CoordinationService;
  readonly state: Queues;
  readonly lateLetters: LateLetters;
  /** Whether it is in `GroupCopies.served`. Begin nothing otherwise. */
  isServed = false;
  /** The commands and questions that are under way. */
  users = 0;
  private readonly clock: TimerClock;
  private knownLeader: { readonly term: number; readonly id: string | undefined } | undefined;
  /** The commands of a turn share an entry, as do those that come while one is on its way. */
  private requests: OrderedRequests;
  private readonly openRequests: () => OrderedRequests;

  constructor(number: number, service: CoordinationService, state: Queues, clock: TimerClock) {
    this.number = number;
    this.service = service;
    this.state = state;
    this.lateLetters = new LateLetters(number, state.store.outbox);
    this.clock = clock;
    this.openRequests = () => service.openOrderedRequests((propose) => clock.defer(propose));
    this.requests = this.openRequests();
  }

  /** A term has one leader, so the whole status is seldom needed. */
  get leader(): string | undefined {
    const { term } = this.service;
    if (this.knownLeader?.term !== term || this.knownLeader.id === undefined)
      this.knownLeader = { term, id: this.service.status().leader };
    return this.knownLeader.id;
  }

  /** Whether this member does the group's upkeep. */
  get leads(): boolean {
    return this.isServed && leads(this.service);
  }

  /** By queue. @throws SqsError at work that has outlasted `isServed`, because a missing part would mean an empty queue */
  get parts(): ReadonlyMap<number, QueuePart> {
    const { store } = this.state;
    if (store.isUnloaded) throw unavailable('it loads a snapshot');
    return store.parts;
  }

  /** It looks between turns, so it does not take the moment between two steps of a request for its end. */
  async untilUnused(calledOff?: AbortSignal): Promise<void> {
    do await this.clock.pause(UNUSED_POLL_MS);
    while (this.users > 0 && !calledOff?.aborted);
  }

  /** A purge or a snapshot replaces the object, so do not keep it. */
  partOf({ id }: DefinedQueue): QueuePart | undefined {
    return this.parts.get(id);
  }

  isConfigured(queue: DefinedQueue): boolean {
    return (this.partOf(queue)?.facts.settings.version ?? 0) >= queue.version;
  }

  /** Gives the group the queue's part and settings, unless it has them. @returns false if the queue was deleted */
  async configure(queue: DefinedQueue): Promise<boolean> {
    if (this.isConfigured(queue)) return true;
    const { kind } = await this.submit(configuration(queue, gateIn(queue, this.number)));
    return kind === 'queueDone';
  }

  async run<Command extends PartCommand>(queue: DefinedQueue, command: Command): Promise<OutcomeOf<Command>> {
    if (!this.isConfigured(queue)) await this.configure(queue);
    const outcome = await this.submit(command);
    if (outcome.kind === 'queueGone') throw noSuchQueue();
    if (outcome.kind === 'queueBusy')
      throw new SqsError(
        'RequestThrottled',
        'The group of this queue remembers too many recent sends. Send more slowly, or use more groups.',
      );
    return outcome as OutcomeOf<Command>;
  }

  submit(command: WithoutModule<QueueCommand>): Promise<{ readonly kind: string }> {
    const { requests } = this;
    this.users++;
    return new Promise((resolve, reject) => {
      const complete = (result: { readonly kind: string }): void => {
        this.users--;
        // After an unknown outcome, the order abandons all later commands.
        if (isFailure(result) && requests === this.requests) this.requests = this.openRequests();
        if (isFailure(result)) reject(errorOf(result));
        else if (result.kind === 'abandoned') reject(unavailable('timeout'));
        else resolve(result);
      };
      requests.submitTo(queuesModule, { module: 'queues', ...command }, { complete }, MEMBER_CALLER);
    });
  }
}

/** The oldest command that can carry the settings, so that a cluster of an earlier version takes it. */
function configuration(
  { id: queue, settings }: DefinedQueue,
  gate: GateRules | undefined,
): WithoutModule<QueueCommand> {
  if (gate === undefined) return { kind: 'configure', queue, settings };
  const { runningMax } = gate;
  return runningMax === undefined
    ? { kind: 'regulate', queue, settings, gate }
    : { kind: 'regulateRunning', queue, settings, gate: { ...gate, runningMax } };
}
