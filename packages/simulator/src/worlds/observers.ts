/** Observers with clients of keys and of ZooKeeper's tree, under all faults (docs/internals/spec/observers.md). */
import { LEVELS_MAX } from '@synod/consensus/observer/limits.ts';
import { FAULT_KINDS } from '../faults/fault.ts';
import { OBSERVER_MUTANTS } from '../mutants/observer-mutants.ts';
import { forceNewCluster } from '../observers/forced-cluster.ts';
import { StandingWatches } from '../observers/standing-watches.ts';
import { TreeTrials } from '../observers/tree-trials.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import { World } from '../run/world.ts';
import { sumOf, type WorldKind } from '../run/world-kind.ts';
import { SimulatedTree } from '../workload/simulated-tree.ts';

/** In most worlds with up to so many observers, a parent takes so few children that the tree has all its levels. */
const SMALL = { observers: 20, childrenMax: 3 };
/** Every observer applies the enrolment of every other. With the usual tiny sizes, a large world would take hours. */
const LARGE = {
  observers: 200,
  sizes: {
    segmentBytes: 128 * 1024,
    batchMs: 80,
    trimming: { snapshotCount: 500, catchUpEntries: 300, logBytesMax: 1_000_000 },
  },
};
const OBSERVERS_A_CLIENT = 100;
const TREE_CLIENTS = 2;
const LAST_PING_MS = 1_000;
const TRIAL_WRITERS = 50;
/** Short enough that the leader forgets an observer during the faults. */
const BRIEFLY_KEPT_MS = 9_000;

export const observersWorld: WorldKind = {
  mutants: OBSERVER_MUTANTS,
  faults: FAULT_KINDS,
  open(options) {
    const random = new SeededRandom(options.seed, 'observers');
    const drawn = random.whole(2, SMALL.observers);
    const { observers = drawn } = options;
    const tree = new SimulatedTree();
    const world = new World({
      ...options,
      observers,
      childrenMax: observers <= SMALL.observers && options.seed % 5 > 0 ? SMALL.childrenMax : undefined,
      sizes: observers >= LARGE.observers ? LARGE.sizes : undefined,
      zones: random.pick([0, 2, 3, 4]),
      clients: 4 + Math.floor(observers / OBSERVERS_A_CLIENT),
      errands: false,
      modules: [tree],
    });
    for (const observer of world.observers) if (random.chance(0.3)) observer.keptMs = BRIEFLY_KEPT_MS;
    tree.join({ queue: world.queue, members: world.servers }, options.seed, TREE_CLIENTS);
    const seen = { atLastLevel: 0, inOtherZone: 0, orphanedMs: 0, cutOffMs: 0 };
    const watches = new StandingWatches(world);
    const run = (): void => {
      for (const client of tree.clients) {
        client.start();
        world.queue.after(world.shape.faultsMs, () => client.stop());
      }
      for (let atMs = 500; atMs < world.shape.faultsMs; atMs += 1_000)
        world.queue.after(atMs, () => watches.renew());
      world.run();
      new TreeTrials(world).demand('C17', 5_000, () => watches.missing());
      Object.assign(seen, runTrials(world, random));
    };
    const sum = (what: keyof World['observers'][number]['tally']) =>
      sumOf(world.observers, ({ tally }) => tally[what]);
    const tally = () => ({
      operations: tree.promises.tally.answers,
      observers,
      watchEvents: watches.eventCount,
      ...seen,
      moves: sum('moves'),
      snapshots: sum('snapshots'),
      forgotten: sum('forgotten'),
      outdated: sum('outdated'),
    });
    return { world, run, tally };
  },
};

function runTrials(world: World, random: SeededRandom) {
  const { observers, members, network } = world;
  const trials = new TreeTrials(world);
  const { electionTimeoutTicks } = world.shape;
  // A ping that a fault has held back raises the timeouts only when its answer has come, and a tick has passed.
  world.runUntil(network.allArrivedMs + LAST_PING_MS);
  trials.demand('W4', 120_000, () => {
    const slow = observers.find(({ life }) => life?.replica.electionTimeoutTicks !== electionTimeoutTicks);
    return slow && `m${slow.place} keeps a longer election timeout`;
  });
  trials.settle();
  const atLastLevel = observers.filter((observer) => trials.above(observer).length === LEVELS_MAX).length;
  const inOtherZone = trials.farCount;
  trials.write(random.shuffled(observers).slice(0, TRIAL_WRITERS));

  const { voters } = world.settledLeader().replica.status().membership;
  const dispensable = () =>
    members.filter((member) => voters.length > 2 && voters.includes(member.id) && member !== world.leader());
  const someParent = () => {
    const observer = random.pick(observers);
    const above = trials.above(observer).filter((one) => one.isObserver || dispensable().includes(one));
    return above.length > 0 ? random.pick(above) : observer;
  };
  trials.settle();
  const orphanedMs = trials.orphan(someParent(), random.pick(['silently', 'closingLinks']));
  trials.settle();
  const cutOffMs = trials.cutOff(someParent());
  trials.settle();
  if (dispensable().length > 0) forceNewCluster(trials, random.pick(dispensable()));
  return { atLastLevel, inOtherZone, orphanedMs, cutOffMs };
}
