/** Lock sessions and blocking reads under faults, and that each rule's checker finds a bug planted against it (docs/internals/spec/sessions.md). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import {
  type FaultKind,
  type Mutant,
  type ProtocolUnderTest,
  paxosUnderTest,
  RuleBroken,
  raftUnderTest,
  SimulatedLocks,
  World,
} from '@synod/simulator';
import { LOCK_MUTANTS } from '../../src/mutants/lock-mutants.ts';

const PROTOCOLS = [raftUnderTest, paxosUnderTest];
const SEEDS = Number(process.env['SEEDS'] ?? 6);
/** How many seeds may pass before one shows a planted bug. */
const HUNT_SEEDS = 25;
const FAULTS: readonly FaultKind[] = [
  'crash',
  'pause',
  'cut',
  'clog',
  'network',
  'transfer',
  'clockRate',
  'clockJump',
];
const CLIENTS = 4;
const REST_MS = 10_000;
const RESTS_MAX = 12;

/** @throws RuleBroken */
function runWorld(seed: number, protocol: ProtocolUnderTest, planted?: Mutant): SimulatedLocks {
  const locks = new SimulatedLocks();
  const world = new World({
    seed,
    protocol,
    clients: 1,
    faults: FAULTS,
    modules: locks.modules,
    mutant: locks.mutant(planted),
  });
  locks.join(world, seed, CLIENTS);
  for (const client of [...locks.clients, ...locks.readers]) client.start();
  world.queue.after(world.shape.faultsMs + 1_000, () => {
    for (const client of locks.clients) client.stop();
  });
  world.run();
  // All sessions end, and the readers hear of that. Some worlds end only one lease a tick.
  for (let rests = 0; rests < RESTS_MAX && locks.reference!.sessions.size > 0; rests++)
    world.advance(REST_MS);
  world.advance(REST_MS);
  const { keys } = world.leader()!.life!.machine.state(batchesModule);
  const { span } = locks;
  for (const reader of locks.readers) {
    const last = keys.lastChangeOf(span);
    if (last > 0 && reader.index < last)
      throw new RuleBroken('L5', `a blocking read above ${reader.index} does not hear of the change ${last}`);
    if (last > 0) assert.deepEqual(reader.records, [...keys.recordsOf(span)]);
  }
  assert.equal(locks.reference!.sessions.size, 0, 'every session without renewals ends');
  assert.equal(locks.reference!.holders.size, 0);
  return locks;
}

for (const protocol of PROTOCOLS)
  test(`L1 L2 L3 L5 clients with locks get what sessions promise under faults, on ${protocol.name}`, () => {
    const totals = { locks: 0, expiries: 0, delayed: 0, answers: 0 };
    for (let seed = 1; seed <= SEEDS; seed++) {
      const { promises, readers } = runWorld(seed, protocol);
      totals.locks += promises.tally.locks;
      totals.expiries += promises.tally.expiries;
      totals.delayed += promises.tally.delayed;
      for (const { answers } of readers) totals.answers += answers;
    }
    for (const [name, count] of Object.entries(totals)) assert.ok(count > SEEDS, `${name}: ${count}`);
  });

for (const mutant of LOCK_MUTANTS)
  test(`${mutant.of} a checker finds this bug: ${mutant.what}`, () => {
    for (let seed = 1; seed <= HUNT_SEEDS; seed++) {
      try {
        runWorld(seed, PROTOCOLS[seed % 2]!, mutant);
      } catch (error) {
        assert.ok(error instanceof RuleBroken, String((error as Error).stack));
        return;
      }
    }
    assert.fail(`none of ${HUNT_SEEDS} seeds shows it`);
  });
