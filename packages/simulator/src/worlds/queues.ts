/** A world with senders, workers, publishers and recurring jobs under faults. Afterwards every message that was acknowledged must be there. */

import { latin1Decode } from '@synod/consensus';
import type { StateModule } from '@synod/coordination';
import { assertQueueInvariants } from '@synod/coordination/queues/invariants.ts';
import type { QueuePart } from '@synod/coordination/queues/queue-part.ts';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import { topicsModule } from '@synod/coordination/topics/topics-module.ts';
import { JobPromises } from '../checkers/job-promises.ts';
import { QueuePromises } from '../checkers/queue-promises.ts';
import { TopicPromises } from '../checkers/topic-promises.ts';
import { FAULT_KINDS } from '../faults/fault.ts';
import { CLOCK_DRIFT_MAX } from '../faults/swarm.ts';
import { require } from '../model/rule-broken.ts';
import { JOB_MUTANTS } from '../mutants/job-mutants.ts';
import { QUEUE_MUTANTS, type QueueMutant } from '../mutants/queue-mutants.ts';
import { TOPIC_MUTANTS, type TopicMutant } from '../mutants/topic-mutants.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import { World, type WorldOptions } from '../run/world.ts';
import type { Scenario, WorldKind } from '../run/world-kind.ts';
import { JOB_QUEUE, JobClients } from '../workload/job-clients.ts';
import { QUEUE, QueueClients } from '../workload/queue-clients.ts';
import { SUBSCRIBERS, SUBSCRIBERS_GROUP, TopicClients } from '../workload/topic-clients.ts';

const DRAIN_SECONDS_MAX = 120;
/** An audit reads every message and writes the open pages. After each entry it would be slow, and hide bugs of those pages. */
const ENTRIES_AN_AUDIT = 16;

export const queuesWorld: WorldKind = {
  mutants: [...QUEUE_MUTANTS, ...TOPIC_MUTANTS, ...JOB_MUTANTS],
  faults: FAULT_KINDS,
  open,
};

function open(options: WorldOptions): Scenario {
  const { seed, mutant } = options;
  const fastestMs = (): number =>
    world.members.reduce((sum, { clock }) => sum + clock.jumpedMs, world.queue.nowMs * (1 + CLOCK_DRIFT_MAX));
  const promises = new QueuePromises({ fastestMs, orderedQueue: QUEUE.ordered });
  const ofTopics = new TopicPromises(fastestMs);
  const ofJobs = new JobPromises(fastestMs);
  // The promises judge the results, so the reference has nothing to compute.
  const createReference = () => ({ apply: () => ({ kind: 'queueDone' }) });
  const world: World = new World({
    ...options,
    errands: false,
    clients: 0,
    modules: [
      { module: watchedModule(promises, ofJobs, mutant), createReference },
      { module: watchedTopics(ofTopics, mutant), createReference },
    ],
  });
  const clients = new QueueClients({
    events: world.queue,
    members: world.members,
    leader: () => world.leader(),
    random: new SeededRandom(seed, 'queue clients'),
    promises,
  });
  const tally = () => ({
    ...promises.tally,
    ...ofTopics.tally,
    ...ofJobs.tally,
    operations: promises.tally.done,
  });
  const runAll = (): void => {
    new TopicClients(clients, new SeededRandom(seed, 'topic clients'), ofTopics).start();
    const random = new SeededRandom(seed, 'job clients');
    const jobs = new JobClients({ clients, events: world.queue, random, promises: ofJobs });
    jobs.start();
    run(world, clients, promises);
    drainJobs(world, ofJobs, jobs.dateMs);
    ofTopics.judge(heldBySubscribers(world));
  };
  return { world, run: runAll, tally };
}

function drainJobs(world: World, promises: JobPromises, dateMs: number): void {
  for (let second = 0; second < DRAIN_SECONDS_MAX && promises.unkept(dateMs); second++) world.advance(1_000);
  const unkept = promises.unkept(dateMs);
  if (unkept !== undefined) require(false, unkept.rule, () => unkept.detail);
}

/** The names of the messages after this number, in a queue from which nobody receives. */
function namesIn(part: QueuePart | undefined, after = 0): string[] {
  const count = (part?.facts.lastNumber ?? 0) - after;
  return Array.from({ length: count }, (_, at) => latin1Decode(part!.shelf.content(after + 1 + at)!));
}

/** Waits until the outbox is empty. */
function heldBySubscribers(world: World): Map<number, string[]> {
  for (let second = 0; second < DRAIN_SECONDS_MAX; second++) {
    world.advance(1_000);
    const store = world.leader()?.life?.machine.state(queuesModule).store;
    if (store === undefined || store.outbox.targets.includes(SUBSCRIBERS_GROUP)) continue;
    return new Map(SUBSCRIBERS.map(({ queue }) => [queue, namesIn(store.parts.get(queue))]));
  }
  require(false, 'TP1', () => 'letters stay in the outbox');
}

function watchedTopics(promises: TopicPromises, mutant: TopicMutant | undefined): StateModule {
  const openWatched: typeof topicsModule.open = (host) => {
    const topics = topicsModule.open(host);
    mutant?.inTopics?.(topics);
    const apply = topics.apply.bind(topics);
    topics.apply = (entry, command) => {
      promises.applied(
        entry.index,
        command.messages.map(({ id }) => id),
      );
      return apply(entry, mutant?.misreadPublish?.(command) ?? command);
    };
    return topics;
  };
  return { ...topicsModule, open: openWatched } as unknown as StateModule;
}

function run(world: World, clients: QueueClients, promises: QueuePromises): void {
  clients.start();
  world.queue.after(world.shape.faultsMs, () => {
    clients.phase = 'resting';
  });
  world.run();
  clients.phase = 'draining';
  for (let second = 0; second < DRAIN_SECONDS_MAX && promises.open.length > 0; second++) world.advance(1_000);
  require(promises.open.length === 0, 'U1', () =>
    `acknowledged and never finished: ${promises.open.join(', ')}`);
}

function watchedModule(
  promises: QueuePromises,
  ofJobs: JobPromises,
  mutant: QueueMutant | undefined,
): StateModule {
  const openWatched: typeof queuesModule.open = (host) => {
    const queues = queuesModule.open(host);
    mutant?.inState?.(queues);
    const apply = queues.apply.bind(queues);
    queues.apply = (entry, command) => {
      const isOfJobs = command.kind === 'recur' || ('queue' in command && command.queue >= JOB_QUEUE.worked);
      const target = queues.store.parts.get(command.kind === 'recur' ? JOB_QUEUE.recurring : JOB_QUEUE.dead);
      const lastNumber = target?.facts.lastNumber;
      const result = apply(entry, mutant?.misread?.(command, queues) ?? command);
      const shelf = command.kind === 'take' ? queues.store.parts.get(command.queue)?.shelf : undefined;
      const messages = result.kind === 'queueTaken' ? result.messages : [];
      const taken = messages.map(({ number }) => latin1Decode(shelf!.content(number)!));
      const arrived = namesIn(target, lastNumber);
      if (promises.agree(entry.index, { result, taken, arrived })) {
        if (isOfJobs) ofJobs.applied(command, result, { taken, arrived });
        else promises.applied(command, result, taken);
      }
      if (entry.index % ENTRIES_AN_AUDIT === 0) assertQueueInvariants(queues.store);
      return result;
    };
    return queues;
  };
  return { ...queuesModule, open: openWatched } as unknown as StateModule;
}
