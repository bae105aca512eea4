/** The queues of a cluster at one member: finds them in the directory, changes their definitions, and brings commands to their parts. */

import { AMOUNT_MAX } from '@synod/coordination/queues/command-ranges.ts';
import {
  JOB_RULES_VERSION,
  JOBS_VERSION,
  QUEUES_MAX,
  REVISED_IN,
} from '@synod/coordination/queues/limits.ts';
import type { PartAddress, PartCommand, QueueTake } from '@synod/coordination/queues/queue-commands.ts';
import {
  type QueueDirectory,
  type QueueListing,
  queueDirectoryModule,
} from '@synod/coordination/queues/queue-directory.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { byBytes } from '@synod/coordination/state/values.ts';
import { FINISH_UPGRADE } from '@synod/coordination/versions/versions-module.ts';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import type { BasicHost } from '../../../host/host.ts';
import { clockOf } from '../../../host/service-calls.ts';
import {
  activeTask,
  type DefinedQueue,
  deadLetterName,
  definedQueue,
  entrancesOf,
  inletsOf,
  type QueueDefinition,
  type QueueVersion,
  SKIPPING_NAME,
} from '../model/queue-definition.ts';
import { noSuchQueue, SqsError, VersionTooLow } from '../model/sqs-error.ts';
import type { HostStreams } from '../streams/question-streams.ts';
import { type CopiesHost, GroupCopies } from './group-copies.ts';
import { GroupRouter } from './group-router.ts';
import { LetterRoutes } from './letter-routes.ts';
import type { OutcomeOf, QueueGroup } from './queue-group.ts';
import { Receivers } from './receivers.ts';
import { catchUp, submit } from './service-calls.ts';

export type BrokerHost = CopiesHost &
  Pick<BasicHost, 'clusterVersion' | 'time'> & { readonly streams: HostStreams };

/** With the version of the queue from which it was computed. */
export type QueueAddress = PartAddress & Pick<DefinedQueue, 'version'>;

export class QueueBroker {
  readonly service: CoordinationService;
  readonly directory: QueueDirectory;
  /** For all timers of queues, which also run in simulated time. */
  readonly clock: TimerClock;
  readonly time: BasicHost['time'];
  readonly groups: GroupCopies;
  readonly router: GroupRouter;
  readonly receivers: Receivers;
  readonly reaches: BasicHost['reaches'];
  /** By group: how many queues have a part in it. */
  readonly partCounts = new Map<number, number>();
  /** By id: the queues that have a move task or an inlet. */
  readonly needingUpkeep = new Map<number, DefinedQueue>();
  private readonly host: BrokerHost;
  private readonly routes: LetterRoutes;
  private readonly parsed = new WeakMap<QueueListing, DefinedQueue>();
  /** Until the directory changes. */
  private lists: { all?: readonly DefinedQueue[]; byName?: readonly DefinedQueue[] } = {};

  constructor(host: BrokerHost, directory: QueueDirectory) {
    this.host = host;
    this.service = host.service;
    this.time = host.time;
    this.clock = clockOf(host.service);
    this.directory = directory;
    for (const listing of directory.byId.values()) this.count(listing, 1);
    directory.listeners.add((changes) => {
      this.lists = {};
      for (const { before, after } of changes) {
        if (before !== undefined) this.count(before, -1);
        if (after !== undefined) this.count(after, 1);
      }
    });
    this.reaches = (member) => host.reaches(member);
    this.groups = new GroupCopies(host);
    this.router = new GroupRouter(this, host.streams);
    this.routes = new LetterRoutes(this.router);
    this.receivers = new Receivers(this);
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

  /** The queue in a version that another member knows, or a later one. Undefined: it was deleted. */
  async atLeast({ id, version }: QueueVersion): Promise<DefinedQueue | undefined> {
    const { directory } = this;
    if ((directory.byId.get(id)?.version ?? 0) < version && !directory.wasDeleted(id))
      await catchUp(this.service);
    return this.withId(id);
  }

  /** In the order of their creation. */
  all(): readonly DefinedQueue[] {
    this.lists.all ??= [...this.directory.byId.values()]
      .filter(({ name }) => name !== SKIPPING_NAME)
      .map((listing) => this.parse(listing));
    return this.lists.all;
  }

  byName(): readonly DefinedQueue[] {
    this.lists.byName ??= this.all().toSorted((one, other) => byBytes(one.name, other.name));
    return this.lists.byName;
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
      wallMs: this.time.nowMs(),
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
  async spread({ id, version, definition }: DefinedQueue): Promise<void> {
    // A deletion counts as one more version.
    const next = this.withId(id) ?? { version: version + 1, definition };
    await Promise.all(
      next.definition.groups.map((group) => this.router.ask(group, 'follow', { id, version: next.version })),
    );
  }

  /** Commits a command to the queue's part in a group. */
  run<Command extends PartCommand>(
    group: number,
    queue: DefinedQueue,
    command: Command,
  ): Promise<OutcomeOf<Command>> {
    return (
      this.groups.served.get(group)?.run(queue, command) ??
      (this.router.ask(group, 'run', { queue, command }) as Promise<OutcomeOf<Command>>)
    );
  }

  /** Where messages of a group go to reach a queue: the same group if possible. A command may name it after `prepare`. */
  addressFrom(from: number, { id, version, definition }: DefinedQueue): QueueAddress {
    const groups = entrancesOf(definition);
    return { queue: id, version, group: groups.includes(from) ? undefined : groups[0] };
  }

  async prepare(from: QueueGroup, { queue: id, version, group }: QueueAddress): Promise<void> {
    if (group !== undefined) return await this.routes.prepare(from, group);
    const known = this.withId(id);
    const queue = known && known.version >= version ? known : await this.atLeast({ id, version });
    if (queue !== undefined && !from.isConfigured(queue)) await from.configure(queue);
  }

  /** `addressFrom` and `prepare`. */
  async addressOf(queue: DefinedQueue, from: number): Promise<QueueAddress> {
    const to = this.addressFrom(from, queue);
    const copy = this.groups.served.get(from);
    await (copy === undefined ? this.router.ask(from, 'prepare', { to }) : this.prepare(copy, to));
    return to;
  }

  /** When and where the messages of a part become dead letters. A dead-letter queue that is down does not stop its source. */
  async deadLettersOf(queue: DefinedQueue, from: number): Promise<QueueTake['deadLetters']> {
    // Without a redrive policy, only jobs with attempts of their own go there.
    const target = queue.deadLetters || this.hasJobRules ? this.named(deadLetterName(queue)) : undefined;
    const receivesMax = queue.deadLetters?.receivesMax ?? AMOUNT_MAX;
    try {
      return target && { receivesMax, to: await this.addressOf(target, from) };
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

  /** Does not wait for the version as `demandVersion` does, because the client library would time out first. */
  async demandJobRules(what: string): Promise<void> {
    // The library repeats a refused call in another form, so no member may have accepted it before.
    if (!this.hasJobRules) await catchUp(this.service);
    if (!this.hasJobRules)
      throw new SqsError(
        'UnsupportedOperation',
        `${what} needs cluster version ${JOB_RULES_VERSION}: ${FINISH_UPGRADE}.`,
      );
  }

  /** @param what the subject of a sentence @throws SqsError while a member may run a release before this cluster version */
  demandVersion(version: number, what: string): void {
    if (this.host.clusterVersion() < version) throw new VersionTooLow(what, version);
  }

  /** Whether the rules of cluster version 4 hold in a group. A copy takes the cluster's version when it is opened. */
  isRevised(group: number): boolean {
    return this.groups.served.get(group)?.state.store.isRevised() ?? this.host.clusterVersion() >= REVISED_IN;
  }

  /** This member's copies of the queue's groups. */
  copiesOf({ definition }: DefinedQueue): QueueGroup[] {
    const copies: QueueGroup[] = [];
    for (const number of definition.groups) {
      const copy = this.groups.served.get(number);
      if (copy !== undefined) copies.push(copy);
    }
    return copies;
  }

  private get hasJobRules(): boolean {
    return this.host.clusterVersion() >= JOB_RULES_VERSION;
  }

  private count(listing: QueueListing, change: 1 | -1): void {
    const queue = this.parse(listing);
    const { id, definition } = queue;
    for (const group of definition.groups)
      this.partCounts.set(group, (this.partCounts.get(group) ?? 0) + change);
    if (change < 0) this.needingUpkeep.delete(id);
    else if (activeTask(definition) || inletsOf(definition).length > 0) this.needingUpkeep.set(id, queue);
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
