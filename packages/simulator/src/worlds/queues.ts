/** A world with senders, workers and publishers under faults. Afterwards every message that was acknowledged must be there. */

import { latin1Decode } from '@synod/consensus';
import type { StateModule } from '@synod/coordination';
import { assertQueueInvariants } from '@synod/coordination/queues/invariants.ts';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import { topicsModule } from '@synod/coordination/topics/topics-module.ts';
import { QueuePromises } from '../checkers/queue-promises.ts';
import { TopicPromises } from '../checkers/topic-promises.ts';
import { FAULT_KINDS } from '../faults/fault.ts';
import { CLOCK_DRIFT_MAX } from '../faults/swarm.ts';
import { require } from '../model/rule-broken.ts';
import { QUEUE_MUTANTS, type QueueMutant } from '../mutants/queue-mutants.ts';
import { TOPIC_MUTANTS, type TopicMutant } from '../mutants/topic-mutants.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import { World, type WorldOptions } from '../run/world.ts';
import type { Scenario, WorldKind } from '../run/world-kind.ts';
import { QUEUE, QueueClients } from '../workload/queue-clients.ts';
import { SUBSCRIBERS, SUBSCRIBERS_GROUP, TopicClients } from '../workload/topic-clients.ts';

const DRAIN_SECONDS_MAX = 120;
/** An audit reads every message and writes the open pages. After each entry it would be slow, and hide bugs of those pages. */
const ENTRIES_AN_AUDIT = 16;

export const queuesWorld: WorldKind = {
  mutants: [...QUEUE_MUTANTS, ...TOPIC_MUTANTS],
  faults: FAULT_KINDS,
  open,
};

function open(options: WorldOptions): Scenario {
  const { seed, mutant } = options;
  const fastestMs = (): number =>
    world.members.reduce((sum, { clock }) => sum + clock.jumpedMs, world.queue.nowMs * (1 + CLOCK_DRIFT_MAX));
  const promises = new QueuePromises({ fastestMs, orderedQueue: QUEUE.ordered });
  const ofTopics = new TopicPromises(fastestMs);
  // The promises judge the results, so the reference has nothing to compute.
  const createReference = () => ({ apply: () => ({ kind: 'queueDone' }) });
  const world: World = new World({
    ...options,
    errands: false,
    clients: 0,
    modules: [
      { module: watchedModule(promises, mutant), createReference },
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
  const tally = () => ({ ...promises.tally, ...ofTopics.tally, operations: promises.tally.done });
  const runAll = (): void => {
    new TopicClients(clients, new SeededRandom(seed, 'topic clients'), ofTopics).start();
    run(world, clients, promises);
    ofTopics.judge(heldBySubscribers(world));
  };
  return { world, run: runAll, tally };
}

/** Waits until the outbox is empty. */
function heldBySubscribers(world: World): Map<number, string[]> {
  for (let second = 0; second < DRAIN_SECONDS_MAX; second++) {
    world.advance(1_000);
    const store = world.leader()?.life?.machine.state(queuesModule).store;
    if (store === undefined || store.outbox.targets.includes(SUBSCRIBERS_GROUP)) continue;
    const namesIn = (queue: number): string[] => {
      const shelf = store.parts.get(queue)?.shelf;
      return Array.from(shelf?.from(0) ?? [], ({ number }) => latin1Decode(shelf!.content(number)!));
    };
    return new Map(SUBSCRIBERS.map(({ queue }) => [queue, namesIn(queue)]));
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

function watchedModule(promises: QueuePromises, mutant: QueueMutant | undefined): StateModule {
  const openWatched: typeof queuesModule.open = (host) => {
    const queues = queuesModule.open(host);
    mutant?.inState?.(queues);
    const apply = queues.apply.bind(queues);
    queues.apply = (entry, command) => {
      const result = apply(entry, mutant?.misread?.(command, queues) ?? command);
      const shelf = command.kind === 'take' ? queues.store.parts.get(command.queue)?.shelf : undefined;
      const taken = result.kind === 'queueTaken' ? result.messages : [];
      promises.applied(
        entry.index,
        command,
        result,
        taken.map(({ number }) => latin1Decode(shelf!.content(number)!)),
      );
      if (entry.index % ENTRIES_AN_AUDIT === 0) assertQueueInvariants(queues.store);
      return result;
    };
    return queues;
  };
  return { ...queuesModule, open: openWatched } as unknown as StateModule;
}
