/** A new state module plugs in from its own folder. It runs on members under faults, and the simulator finds its bugs. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MODULES, type StateModule, StateModules } from '@synod/coordination';
import { paxosUnderTest, raftUnderTest, runSeed, World } from '@synod/simulator';
import { byEffort } from '../effort.ts';
import { counterModule } from './counter-module.ts';
import { simulatedCounter } from './simulated-counter.ts';

const PROTOCOLS = [raftUnderTest, paxosUnderTest];
const SEEDS = 12;

const correct = counterModule as unknown as StateModule;

test('a module from its own folder runs under faults on both protocols', () => {
  for (const protocol of PROTOCOLS)
    for (let seed = 1; seed <= byEffort({ short: 2, long: SEEDS }); seed++) {
      const { failure } = runSeed(seed, { protocol, modules: [simulatedCounter(correct)] });
      assert.equal(failure, undefined, `${protocol.name}, seed ${seed}: ${failure?.message}`);
    }
});

test('the leader’s timer of a module takes effect through the log, on every member', () => {
  const world = new World({
    seed: 3,
    protocol: raftUnderTest,
    members: 3,
    faults: [],
    clients: 0,
    modules: [simulatedCounter(correct)],
  });
  for (const member of world.members) member.start();
  world.advance(5_000);
  const leader = world.leader()!.life!;
  leader.service.submitTo(
    counterModule,
    { module: 'counter', kind: 'add', amount: 100 },
    { complete: () => {} },
  );
  world.advance(500);
  const values = (): number[] => world.members.map(({ life }) => life!.machine.state(counterModule).value);
  assert.deepEqual(values(), [100, 100, 100]);
  world.advance(2_000);
  assert.deepEqual(values(), [0, 0, 0]);
});

test('the simulator finds a bug planted in a module', () => {
  // A restarted member forgets the counter.
  const forgetful = {
    ...counterModule,
    open: (host: Parameters<typeof counterModule.open>[0]) => {
      const counter = counterModule.open(host);
      counter.load = () => {
        counter.value = 0;
      };
      return counter;
    },
  } as unknown as StateModule;
  const fails = (seed: number): boolean =>
    runSeed(seed, { protocol: raftUnderTest, modules: [simulatedCounter(forgetful)] }).failure !== undefined;
  assert.ok(Array.from({ length: SEEDS }, (_, at) => at + 1).some(fails), `none of ${SEEDS} seeds shows it`);
});

test('two modules cannot share a table or a tag', () => {
  const twin = { ...correct, name: 'twin' };
  assert.throws(() => new StateModules([...MODULES, correct, twin]), /number/);
  assert.throws(() => new StateModules([...MODULES, correct, { ...twin, tables: [] }]), /tag/);
});
