/**
 * S9: the cluster accepts commands of a new release only when every member knows them. After that an old member can do no harm.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StateModule, StateResult } from '@synod/coordination';
import type { ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { paxosUnderTest, raftUnderTest, type SimulatedModule, World, withModules } from '@synod/simulator';
import type { SimulatedMember } from '../../src/members/simulated-member.ts';
import { type CounterCommand, counterModule } from './counter-module.ts';
import { simulatedCounter } from './simulated-counter.ts';

const OLD_RELEASE = withModules([]);
const OLD_VERSION = OLD_RELEASE.version;
const NEW_VERSION = OLD_VERSION + 1;
const newerCounter = { ...counterModule, since: NEW_VERSION } as unknown as StateModule;
const newRelease = simulatedCounter(newerCounter);
const ADD: CounterCommand = { module: 'counter', kind: 'add', amount: 5 };

function clusterOfOldMembers(protocol: typeof raftUnderTest): World {
  const world = new World({
    seed: 5,
    protocol,
    members: 3,
    faults: [],
    clients: 0,
    modules: [newRelease],
    isCurrent: false,
  });
  for (const member of world.members) {
    member.modules = OLD_RELEASE;
    member.start();
  }
  world.advance(5_000);
  return world;
}

function upgrade(world: World, member: SimulatedMember): void {
  member.modules = withModules([newRelease]);
  member.end(undefined);
  member.start();
  world.advance(5_000);
}

function add(world: World, member: SimulatedMember): string {
  let answer = 'none';
  const complete = (result: StateResult | ServiceFailure): void => {
    answer =
      result.kind === 'failure' ? (result as never as { reason: { code: string } }).reason.code : result.kind;
  };
  member.life!.service.submitTo(counterModule, ADD, { complete });
  world.advance(2_000);
  return answer;
}

for (const protocol of [raftUnderTest, paxosUnderTest])
  test(`S9 a cluster is upgraded a member at a time, on ${protocol.name}`, () => {
    const world = clusterOfOldMembers(protocol);
    const [first, second, third] = world.members as [SimulatedMember, SimulatedMember, SimulatedMember];
    upgrade(world, first);
    upgrade(world, second);
    assert.equal(first.life!.machine.clusterVersion, OLD_VERSION, 'one member still runs the old release');
    assert.equal(add(world, first), 'clusterVersionTooLow');
    const hashes = (): string[] => world.members.map(({ life }) => life!.machine.stateHash());
    assert.equal(new Set(hashes()).size, 1, 'old and new members have the same state');
    upgrade(world, third);
    assert.deepEqual(
      world.members.map(({ life }) => life!.machine.clusterVersion),
      [NEW_VERSION, NEW_VERSION, NEW_VERSION],
    );
    assert.equal(add(world, second), 'counted');
    assert.equal(new Set(hashes()).size, 1);
  });

test('S9 a member cannot go back to an old release after the cluster version was raised', () => {
  const world = clusterOfOldMembers(raftUnderTest);
  for (const member of world.members) upgrade(world, member);
  const [member] = world.members as [SimulatedMember];
  assert.equal(add(world, member), 'counted');
  member.modules = OLD_RELEASE;
  member.end(undefined);
  assert.throws(() => member.start(), new RegExp(`cluster version ${NEW_VERSION}`));
});

test('S9 elections take no longer once the cluster version was raised', () => {
  /** How long a cluster has no leader after the first one ended, over several seeds. */
  const leaderlessMs = (modules: readonly SimulatedModule[]): number => {
    let total = 0;
    for (let seed = 1; seed <= 10; seed++) {
      const world = new World({
        seed,
        protocol: raftUnderTest,
        members: 3,
        faults: [],
        clients: 0,
        modules,
        isCurrent: false,
      });
      for (const member of world.members) member.start();
      world.advance(5_000);
      world.leader()!.end(undefined);
      for (; world.leader() === undefined; total += 50) world.advance(50);
    }
    return total;
  };
  const [before, raised] = [leaderlessMs([]), leaderlessMs([newRelease])];
  assert.ok(raised < before * 1.3, `${raised} ms for 10 elections, ${before} ms before`);
});

test('S9 a new member with an old release gets no entries', () => {
  const world = clusterOfOldMembers(raftUnderTest);
  for (const member of world.members) upgrade(world, member);
  const recruit = world.recruit();
  recruit.modules = OLD_RELEASE;
  recruit.end(undefined);
  recruit.start();
  world.advance(100);
  world.leader()!.life!.replica.changeMembership({
    voters: world.members.slice(0, 3).map(({ id }) => id),
    learners: [recruit.id],
  });
  assert.throws(() => world.advance(20_000), /S9.*considers .* an older release/);
  assert.equal(recruit.life!.machine.appliedIndex, 0);
});
