/** The queues of a cluster at one member: finds them in the directory, changes their definitions, and opens their groups. */

import { JOBS_VERSION, QUEUES_MAX } from '@synod/coordination/queues/limits.ts';
import type { MessageStatus } from '@synod/coordination/queues/message-state.ts';
import type { PartAddress, QueueTake } from '@synod/coordination/queues/queue-commands.ts';
import {
  type QueueDirectory,
  type QueueListing,
  queueDirectoryModule,
} from '@synod/coordination/queues/queue-directory.ts';
import type { QueuePart } from '@synod/coordination/queues/queue-part.ts';
import type { Queues } from '@synod/coordination/queues/queues.ts';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { present } from '@synod/coordination/state/present.ts';
import { QUEUE_GROUP_MODULES } from '@synod/coordination/topics/topics-module.ts';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import type { Host } from '../../../host/host.ts';
import { clockOf } from '../../../host/service-calls.ts';
import { decodeContent } from '../model/message-content.ts';
import {
  type DefinedQueue,
  definedQueue,
  entrancesOf,
  type QueueDefinition,
  SKIPPING_NAME,
} from '../model/queue-definition.ts';
import { noSuchQueue, SqsError } from '../model/sqs-error.ts';
import { LetterRoutes } from './letter-routes.ts';
import { QueueGroup } from './queue-group.ts';
import { catchUp, inTime, submit, unavailable } from './service-calls.ts';

/** A quarter of what group 0 keeps in memory, because there may be many groups. A member that lags further gets a snapshot. */
const TRIMMING = { logBytesMax: 16 * 1024 * 1024 };

export type BrokerHost = Pick<Host, 'service' | 'follow' | 'clusterVersion'> & {
  readonly groups: Pick<Host['groups'], 'list' | 'faultOf' | 'openState'>;
};

export class QueueBroker {
  readonly service: CoordinationService;
  readonly directory: QueueDirectory;
  /** For all dates and timers of queues, which also run in simulated time. */
  readonly clock: TimerClock;
  /** By number: the groups that are open at this member. */
  readonly groups = new Map<number, QueueGroup>();
  /** Called inside the apply after each command of a group, with the queues that it touched. They may only take note. */
  readonly listeners: ((group: QueueGroup, queues: ReadonlySet<number>) => void)[] = [];
  private readonly host: BrokerHost;
  private readonly opening = new Map<number, Promise<QueueGroup>>();
  private readonly routes = new LetterRoutes((number) => this.group(number));
  private readonly parsed = new WeakMap<QueueListing, DefinedQueue>();

  constructor(host: BrokerHost, directory: QueueDirectory) {
    this.host = host;
    this.service = host.service;
    this.clock = clockOf(host.service);
    this.directory = directory;
  }

  /** As far as this member knows. */
  named(name: string): DefinedQueue | undefined {
    const listing = this.directory.byName.get(name);
    return listing && this.parse(listing);
  }

  withId(id: number): DefinedQueue | undefined {
    const listing = this.directory.byId.get(id);
    return listing && this.parse(listing);
  }

  /** In the order of their creation. */
  all(): DefinedQueue[] {
    return [...this.directory.byId.values()].flatMap((listing) =>
      listing.name === SKIPPING_NAME ? [] : this.parse(listing),
    );
  }

  /** The queue as the cluster knows it now. */
  async current(name: string): Promise<DefinedQueue> {
    await catchUp(this.service);
    return this.existing(name);
  }

  /**
   * Runs work on a queue without asking the leader of the directory, so that messages put no load on the group of the
   * keys. If this member's directory was behind, the work fails without effect and runs again.
   */
  async use<Result>(name: string, work: (queue: DefinedQueue) => Promise<Result>): Promise<Result> {
    const known = this.named(name);
    try {
      if (known !== undefined) return await work(known);
    } catch (error) {
      if (!(error instanceof SqsError) || error.name !== 'QueueDoesNotExist') throw error;
    }
    return await work(await this.current(name));
  }

  /** Creates, changes or deletes a queue. @returns false if another change came first */
  async define(
    { id, name, version }: Omit<QueueListing, 'definition'>,
    next: QueueDefinition | undefined,
  ): Promise<boolean> {
    const definition = next && JSON.stringify(next);
    const { outcome } = await submit(this.service, queueDirectoryModule, {
      module: 'queueDirectory',
      kind: 'defineQueue',
      id,
      name,
      version,
      definition,
      wallMs: this.clock.dateMs(),
    });
    if (outcome === 'tooManyQueues')
      throw new SqsError('OverLimit', `A cluster has at most ${QUEUES_MAX} queues. Delete some.`);
    return outcome === 'done';
  }

  /** Changes a definition atomically. `change` may be called several times, and deletes the queue by giving undefined. */
  async change(name: string, change: (queue: DefinedQueue) => QueueDefinition | undefined): Promise<void> {
    let queue = await this.current(name);
    while (!(await this.define(queue, change(queue)))) queue = this.existing(name);
    await this.spread(queue);
  }

  /** Tells the groups of a queue what the directory says. If this member fails before, their leaders do it. */
  async spread(queue: DefinedQueue): Promise<void> {
    const next = this.withId(queue.id);
    const groups = await this.groupsOf(queue);
    await Promise.all(
      groups.map((group) =>
        next === undefined ? group.submit({ kind: 'drop', queue: queue.id }) : group.configure(next),
      ),
    );
  }

  /** Also groups whose queues were all deleted: they may still have letters, and their membership must follow the cluster's. */
  groupNumbers(): Set<number> {
    const founded = this.host.groups.list().flatMap(({ name }) => /^queues-(\d+)$/.exec(name)?.[1] ?? []);
    return new Set([0, ...founded.map(Number), ...this.all().flatMap(({ definition }) => definition.groups)]);
  }

  group(number: number): QueueGroup | Promise<QueueGroup> {
    const group = this.groups.get(number);
    if (group !== undefined) return group;
    // The upkeep opens a group that is down.
    return this.host.groups.faultOf(`queues-${number}`) === undefined
      ? inTime(this.open(number))
      : Promise.reject(this.notOpen(number));
  }

  groupsOf({ definition }: DefinedQueue): Promise<QueueGroup[]> {
    return Promise.all(definition.groups.map((number) => this.group(number)));
  }

  /** Afterwards this member knows all messages that the queues had at the call. */
  async catchUpWith(queues: readonly DefinedQueue[]): Promise<void> {
    const numbers = new Set(queues.flatMap(({ definition }) => definition.groups));
    await Promise.all([...numbers].map(async (number) => catchUp((await this.group(number)).service)));
  }

  /** Where messages of a group go to reach a queue: the same group if possible. */
  addressOf(queue: DefinedQueue, from: QueueGroup): Promise<PartAddress> {
    const groups = entrancesOf(queue.definition);
    const group = groups.includes(from.number) ? undefined : groups[0];
    return this.addressIn(group, queue, from);
  }

  /** @param group undefined: the one that the messages come from */
  async addressIn(group: number | undefined, queue: DefinedQueue, from: QueueGroup): Promise<PartAddress> {
    await (group === undefined ? from.configure(queue) : this.routes.prepare(from, group));
    return { queue: queue.id, group };
  }

  /** When and where the messages of a part become dead letters. A dead-letter queue that is down does not stop its source. */
  async deadLettersOf({ deadLetters }: DefinedQueue, from: QueueGroup): Promise<QueueTake['deadLetters']> {
    const target = deadLetters && this.named(deadLetters.name);
    try {
      return target && { receivesMax: deadLetters.receivesMax, to: await this.addressOf(target, from) };
    } catch (error) {
      if (!(error instanceof SqsError)) throw error;
      return undefined;
    }
  }

  /** @throws SqsError until every member knows jobs */
  demandJobs(): void {
    if (this.host.clusterVersion() < JOBS_VERSION)
      throw new SqsError(
        'UnsupportedOperation',
        'This call needs every member on this release. Start or upgrade the others.',
      );
  }

  openGroupsOf({ definition }: DefinedQueue): QueueGroup[] {
    return definition.groups.flatMap((number) => this.groups.get(number) ?? []);
  }

  partsOf(queue: DefinedQueue): QueuePart[] {
    return this.openGroupsOf(queue).flatMap((group) => group.partOf(queue) ?? []);
  }

  countOf(queue: DefinedQueue, status: MessageStatus): number {
    return this.partsOf(queue).reduce((count, { counts }) => count + counts[status], 0);
  }

  /** How long ago the oldest message was sent. 0 without messages. */
  oldestAgeMs(queue: DefinedQueue): number {
    const ages = this.partsOf(queue).map(({ oldest, shelf }) =>
      oldest === undefined
        ? 0
        : this.clock.dateMs() -
          decodeContent(present(shelf.content(oldest.number), 'a stored message has its content')).sentMs,
    );
    return Math.max(0, ...ages);
  }

  /** Waits without a limit. */
  open(number: number): Promise<QueueGroup> {
    const opening = this.opening.get(number) ?? this.openOnce(number);
    this.opening.set(number, opening);
    return opening;
  }

  private async openOnce(number: number): Promise<QueueGroup> {
    const modules = QUEUE_GROUP_MODULES;
    const opened =
      number === 0
        ? { service: this.service, closing: undefined }
        : await this.host.groups.openState({ name: `queues-${number}`, modules, trimming: TRIMMING });
    const forget = (): void => {
      this.opening.delete(number);
      this.groups.delete(number);
    };
    if (opened === undefined || opened.closing?.aborted) {
      forget();
      throw this.notOpen(number);
    }
    opened.closing?.addEventListener('abort', forget);
    const state = await new Promise<Queues>((take) => this.host.follow(queuesModule, take, opened.service));
    if (opened.closing?.aborted) throw this.notOpen(number);
    const group = new QueueGroup(number, opened.service, state, this.clock);
    group.state.listeners.add((queues) => {
      for (const listener of this.listeners) listener(group, queues);
    });
    this.groups.set(number, group);
    return group;
  }

  private notOpen(number: number): SqsError {
    const fault = this.host.groups.faultOf(`queues-${number}`);
    if (fault === undefined) return unavailable('stopped');
    return new SqsError(
      'ServiceUnavailable',
      `The group queues-${number} is down at this member. Use another member, and see \`synod health\`. The cause: ${fault}`,
    );
  }

  private existing(name: string): DefinedQueue {
    const queue = this.named(name);
    if (queue === undefined) throw noSuchQueue();
    return queue;
  }

  private parse(listing: QueueListing): DefinedQueue {
    let queue = this.parsed.get(listing);
    if (queue === undefined) {
      queue = definedQueue(listing);
      this.parsed.set(listing, queue);
    }
    return queue;
  }
}
