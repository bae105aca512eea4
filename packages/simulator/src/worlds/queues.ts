/** A world with senders and workers under faults. Afterwards the workers must finish every message that was acknowledged. */

import { latin1Decode } from '@synod/consensus';
import type { StateModule } from '@synod/coordination';
import { assertQueueInvariants } from '@synod/coordination/queues/invariants.ts';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import { QueuePromises } from '../checkers/queue-promises.ts';
import { FAULT_KINDS } from '../faults/fault.ts';
import { CLOCK_DRIFT_MAX } from '../faults/swarm.ts';
import { require } from '../model/rule-broken.ts';
import { QUEUE_MUTANTS, type QueueMutant } from '../mutants/queue-mutants.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import { World, type WorldOptions } from '../run/world.ts';
import type { Scenario, WorldKind } from '../run/world-kind.ts';
import { QUEUE, QueueClients } from '../workload/queue-clients.ts';

const DRAIN_SECONDS_MAX = 120;
/** An audit reads every message and writes the open pages. After each entry it would be slow, and hide bugs of those pages. */
const ENTRIES_AN_AUDIT = 16;

export const queuesWorld: WorldKind = { mutants: QUEUE_MUTANTS, faults: FAULT_KINDS, open };

function open(options: WorldOptions): Scenario {
  const { seed, mutant } = options;
  const promises = new QueuePromises({
    fastestMs: () =>
      world.members.reduce(
        (sum, { clock }) => sum + clock.jumpedMs,
        world.queue.nowMs * (1 + CLOCK_DRIFT_MAX),
      ),
    orderedQueue: QUEUE.ordered,
  });
  // The promises judge the results, so the reference has nothing to compute.
  const createReference = () => ({ apply: () => ({ kind: 'queueDone' }) });
  const world: World = new World({
    ...options,
    errands: false,
    clients: 0,
    modules: [{ module: watchedModule(promises, mutant), createReference }],
  });
  const clients = new QueueClients({
    events: world.queue,
    members: world.members,
    leader: () => world.leader(),
    random: new SeededRandom(seed, 'queue clients'),
    promises,
  });
  const tally = () => ({ ...promises.tally, operations: promises.tally.done });
  return { world, run: () => run(world, clients, promises), tally };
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
