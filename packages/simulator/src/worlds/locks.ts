/** Lock sessions, batches and blocking reads (docs/internals/spec/sessions.md). */
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import { require } from '../model/rule-broken.ts';
import { LOCK_MUTANTS } from '../mutants/lock-mutants.ts';
import { World } from '../run/world.ts';
import { PASSING_FAULTS, sumOf, type WorldKind } from '../run/world-kind.ts';
import { SimulatedLocks } from '../workload/simulated-locks.ts';

const CLIENTS = 4;
const REST_MS = 10_000;
const RESTS_MAX = 12;

export const locksWorld: WorldKind = {
  mutants: LOCK_MUTANTS,
  faults: PASSING_FAULTS,
  open(options) {
    const locks = new SimulatedLocks();
    const mutant = locks.mutant(options.mutant);
    const world = new World({ ...options, clients: 1, errands: false, modules: locks.modules, mutant });
    locks.join(world, options.seed, CLIENTS);
    return {
      world,
      run: () => run(world, locks),
      tally: () => ({ ...locks.promises.tally, operations: sumOf(locks.readers, ({ answers }) => answers) }),
    };
  },
};

function run(world: World, locks: SimulatedLocks): void {
  for (const client of [...locks.clients, ...locks.readers]) client.start();
  world.queue.after(world.shape.faultsMs + 1_000, () => {
    for (const client of locks.clients) client.stop();
  });
  world.run();
  const { sessions, holders } = locks.reference!;
  // All sessions end, and the readers hear of that. Some worlds end only one lease a tick.
  for (let rests = 0; rests < RESTS_MAX && sessions.size > 0; rests++) world.advance(REST_MS);
  world.advance(REST_MS);
  checkReaders(world, locks);
  require(sessions.size === 0, 'L2', () => 'a session without renewals does not end');
  require(holders.size === 0, 'L1', () => 'a lock outlives its session');
}

function checkReaders(world: World, { span, readers }: SimulatedLocks): void {
  const { keys } = world.settledLeader().machine.state(batchesModule);
  const last = keys.lastChangeOf(span);
  if (last === 0) return;
  const right = JSON.stringify([...keys.recordsOf(span)]);
  for (const { index, records } of readers) {
    require(index >= last, 'L5', () => `a blocking read above ${index} does not hear of the change ${last}`);
    const seen = JSON.stringify(records);
    require(seen === right, 'L5', () => `a blocking read ends with ${seen}, not ${right}`);
  }
}
