/** The observers' tree in scenarios that drawn faults seldom reach (docs/internals/spec/observers.md). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ParentTie } from '@synod/consensus/observer/parent-tie.ts';
import {
  MEMBER_CALLER,
  type ObserverCommand,
  observersModule,
  SHIPPED_MODULES,
  type StateModule,
} from '@synod/coordination';
import { CalmCluster, type CalmClusterOptions } from '../../src/compare/calm-cluster.ts';
import { leaderCosts } from '../../src/compare/observers.ts';
import { paxosUnderTest, raftUnderTest, type World, withCurrentModules } from '../../src/index.ts';
import type { SimulatedMember } from '../../src/members/simulated-member.ts';
import { TreeTrials } from '../../src/observers/tree-trials.ts';
import { SimulatedTree } from '../../src/workload/simulated-tree.ts';
import { counterModule } from '../toy-module/counter-module.ts';
import { simulatedCounter } from '../toy-module/simulated-counter.ts';

function settled(options: Partial<CalmClusterOptions>) {
  const modules = [new SimulatedTree()];
  const cluster = new CalmCluster({
    protocol: raftUnderTest,
    members: 3,
    observers: 1,
    seed: 1,
    delayMs: 1,
    modules,
    ...options,
  });
  const { world } = cluster;
  const trials = new TreeTrials(world);
  trials.settle();
  return { cluster, world, trials, observer: world.observers[0]! };
}

function stop(world: World, server: SimulatedMember, forMs: number): void {
  world.injector.downUntilMs[server.place] = world.queue.nowMs + forMs;
  server.end(undefined);
}

function onLinks(
  { servers }: World,
  { place }: SimulatedMember,
  change: (from: number, to: number) => void,
): void {
  for (const other of servers) {
    change(place, other.place);
    change(other.place, place);
  }
}

for (const protocol of [raftUnderTest, paxosUnderTest])
  test(`with observers, a put costs the leader six messages and a read four, on ${protocol.name}`, () => {
    const { cluster } = settled({ protocol, observers: 6 });
    assert.deepEqual(leaderCosts(cluster, cluster.leader), { put: 6, read: 4 });
  });

test('a tree that is full of leaves makes room for an observer that can feed them', () => {
  const { world, trials, observer: feeder } = settled({ members: 1, observers: 4, childrenMax: 2 });
  for (const observer of world.observers) {
    observer.isLeaf = observer !== feeder;
    stop(world, observer, observer.isLeaf ? 4_000 : 10_000);
  }
  world.advance(9_000);
  assert.equal(world.observers.filter(({ parent }) => parent !== undefined).length, 2);
  trials.settle();
  assert.equal(trials.childrenOf(feeder).length, 2);
});

test('a write does not wait until an observer knows the release of its parent', () => {
  const { trials, observer } = settled({});
  observer.life!['versionAgreement'].linkBroke(trials.above(observer)[0]!.id);
  assert.ok(trials.write([observer]) <= 100);
});

test('O2 the levels do not multiply a read that waits for a leader', () => {
  const { cluster, world, trials } = settled({ observers: 6, childrenMax: 1 });
  const observer = world.observers.find((one) => trials.above(one).length === 3)!;
  const { replica } = trials.above(observer).at(-1)!.life!;
  let reads = 0;
  replica.read = () => reads++;
  for (let i = 0; i < 20; i++) {
    observer.life!.replica.read(() => {});
    cluster.world.advance(100);
  }
  assert.ok(reads > 1 && reads <= 5, `${reads} reads`);
});

test('O3 a parent sends two snapshots at a time, and commits and trims meanwhile', () => {
  const trimming = { snapshotCount: 20, catchUpEntries: 5, logBytesMax: 10_000 };
  const { cluster, world, trials } = settled({ members: 1, observers: 4, trimming });
  const { replica } = cluster.leader.life!;
  for (const observer of world.observers) {
    stop(world, observer, 500);
    onLinks(world, observer, (from, to) => world.network.setBandwidth(from, to, 5_000));
  }
  const fill = (): void => {
    for (let i = 0; i < 10; i++) {
      cluster.fill(30);
      world.advance(10);
    }
  };
  fill();
  world.advance(3_000);
  assert.ok(replica.children.length > 2);
  assert.equal(replica.activity.sendingSnapshotsTo.length, 2);
  const { commitIndex } = replica.status();
  fill();
  assert.equal(replica.activity.sendingSnapshotsTo.length, 2);
  assert.ok(replica.status().trimmedIndex > commitIndex);
  world.network.heal();
  trials.settle();
});

test('O4 two observers that move below each other part before their word is stale', () => {
  const { world, trials } = settled({ observers: 2 });
  const { observers } = world;
  for (const [at, { core }] of observers.entries()) {
    const { tie } = core as unknown as { tie: ParentTie };
    const { id } = observers[1 - at]!;
    tie.moveTo({
      peer: { id, address: id },
      word: { ...tie.word!, path: [tie.word!.path[0]!, id] },
      flaws: 0,
    });
  }
  trials.demand('O4', 500, () => observers.every(({ parent }) => parent !== undefined) && 'the cycle stands');
  assert.ok(trials.settle() < 1_000);
});

test('O5 an observer whose disk hangs reports no leader, and its child moves', () => {
  const { cluster, world, trials } = settled({ observers: 3, childrenMax: 1 });
  const parent = world.observers.find((one) => trials.childrenOf(one).length > 0)!;
  const child = trials.childrenOf(parent)[0]!;
  parent.disk.hang(60_000);
  trials.write([cluster.leader]);
  trials.demand('O5', 4_000, () => parent.life!.knownLeader && 'it reports a leader');
  trials.demand(
    'O5',
    6_000,
    () => child.life!.machine.appliedIndex < world.commandLog.last && 'its child lags',
  );
});

test('O6 a late copy of an enrolment brings back no life, and an ended life leaves no origin', () => {
  const { cluster, world, trials, observer } = settled({});
  const { service, machine, observers } = cluster.leader.life!;
  const { roster } = observers!;
  const submit = (command: ObserverCommand): void => {
    service.submitTo(observersModule, command, { complete: () => {} }, MEMBER_CALLER);
    world.advance(100);
  };
  const enrolment = { facts: roster.observer(observer.id)!, seenIndex: machine.appliedIndex };
  trials.write([observer]);
  assert.equal(machine.latestIncarnation(observer.id), enrolment.facts.life);

  observer.end(undefined);
  trials.settle();
  const { life } = observer.life!;
  submit({ module: 'observers', kind: 'enrol', enrolment });
  assert.ok(roster.isEnrolled(observer.id, life));
  assert.equal(machine.latestIncarnation(observer.id), undefined);

  trials.write([observer]);
  stop(world, observer, 60_000);
  submit({ module: 'observers', kind: 'forget', id: observer.id, life });
  submit({ module: 'observers', kind: 'enrol', enrolment });
  assert.equal(roster.size, 0);
  assert.equal(machine.latestIncarnation(observer.id), undefined);
});

test('O6 an observer that was forgotten during a pause writes nothing until it has a new life', () => {
  const { cluster, world, trials, observer } = settled({});
  observer.keptMs = 9_000;
  observer.end(undefined);
  trials.settle();
  const { machine } = cluster.leader.life!;
  const { revision } = machine;
  observer.pause();
  cluster.put(observer, () => {});
  world.advance(12_000);
  observer.resume();
  world.advance(2_000);
  trials.settle();
  assert.equal(observer.tally.forgotten, 1);
  assert.equal(machine.revision, revision);
  trials.write([observer]);
});

for (const how of ['silently', 'closingLinks'] as const)
  test(`O7 a parent that dies ${how} becomes absent, and its children keep their presence and sessions`, () => {
    const { cluster, world, trials } = settled({ observers: 7, childrenMax: 2 });
    const parent = world.observers.find((one) => trials.childrenOf(one).length > 0)!;
    trials.orphan(parent, how);
    assert.equal(cluster.leader.life!.observers!.registrar!.isPresent(parent.id), false);
  });

test('O8 an observer of an older release holds the cluster version back until it is absent', () => {
  const { cluster, world, observer } = settled({});
  const { version } = SHIPPED_MODULES;
  for (const member of world.members) {
    member.modules = withCurrentModules([
      simulatedCounter({ ...counterModule, since: version + 1 } as unknown as StateModule),
    ]);
    member.end(undefined);
  }
  world.advance(15_000);
  assert.equal(cluster.leader.life!.machine.clusterVersion, version);
  stop(world, observer, 60_000);
  world.advance(12_000);
  assert.equal(cluster.leader.life!.machine.clusterVersion, version + 1);
});

for (const { name, lagMs, bytesPerSecond } of [
  { name: 'a round trip of 600 ms', lagMs: 300, bytesPerSecond: Number.POSITIVE_INFINITY },
  { name: '2 Mbit/s', lagMs: 40, bytesPerSecond: 250_000 },
])
  test(`W2 an observer behind ${name} joins, gets 1 MiB once, and keeps its parent and its leader`, () => {
    const { cluster, world, trials, observer } = settled({});
    onLinks(world, observer, (from, to) => {
      world.network.setLag(from, to, lagMs);
      world.network.setBandwidth(from, to, bytesPerSecond);
    });
    observer.empty();
    assert.ok(trials.settle() < 10_000);
    const { moves } = observer.tally;
    let received = 0;
    world.network.tap = ({ to, bytes }) => {
      if (to === observer.place) received += bytes.length;
      assert.notEqual(observer.life!.knownLeader, undefined);
    };
    trials.write([cluster.leader], 'v'.repeat(2 ** 20));
    trials.write([observer]);
    world.advance(5_000);
    assert.ok(received < 1.1 * 2 ** 20, `${received} bytes`);
    assert.equal(observer.tally.moves, moves);
  });
