/**
 * Real replicas of either protocol under losses and power cuts: one order, each proposal applied once, nothing
 * acknowledged lost.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ProtocolName } from '../../src/core/core.ts';
import { Cluster, ELECTION_TIMEOUT_TICKS, type Member, TICK_MS } from './cluster-harness.ts';

for (const protocol of ['raft', 'paxos'] as const) {
  test(`${protocol}: a proposal that timed out without a leader is not sent when a leader returns`, () => {
    const cluster = new Cluster({ protocol });
    cluster.elect();
    const alone = cluster.followers()[0]!;
    const others = cluster.members.filter((member) => member !== alone);
    for (const member of others) cluster.crash(member);
    const outcome = cluster.propose(alone, 'given up');
    cluster.tick(20 * ELECTION_TIMEOUT_TICKS);
    assert.equal(outcome.failure, 'timeout');
    for (const member of others) cluster.start(member);
    cluster.propose(cluster.elect(), 'later');
    cluster.tick(ELECTION_TIMEOUT_TICKS);
    for (const { machine } of cluster.members) assert.deepEqual(machine.bodies, ['later']);
  });

  test(`${protocol}: three replicas elect a leader and apply proposals of all members in one order`, () => {
    const cluster = new Cluster({ protocol });
    cluster.elect();
    const outcomes = cluster.members.map((member, i) => cluster.propose(member, `from ${i}`));
    cluster.settle();
    cluster.tick(2);
    for (const outcome of outcomes) assert.equal(typeof outcome.position, 'number');
    const [first] = cluster.members;
    assert.deepEqual([...first!.machine.bodies].sort(), ['from 0', 'from 1', 'from 2']);
    for (const { machine } of cluster.members) {
      assert.deepEqual(machine.bodies, first!.machine.bodies);
      assert.equal(machine.gaps, 0);
    }
  });

  test(`${protocol}: proposals made before there is a leader wait for one`, () => {
    const cluster = new Cluster({ protocol });
    const outcomes = cluster.members.map((member, i) => cluster.propose(member, `early ${i}`));
    cluster.settle();
    cluster.elect();
    cluster.tick(3);
    for (const outcome of outcomes) assert.equal(typeof outcome.position, 'number');
    assert.equal(cluster.members[0]!.machine.bodies.length, 3);
  });

  test(`C4 ${protocol}: every acknowledged proposal survives the power cut of all members at once`, () => {
    const cluster = new Cluster({ protocol });
    cluster.elect();
    const acknowledged: string[] = [];
    for (let round = 0; round < 10; round++) {
      const made = cluster.members.map((member, i) => {
        const body = `${round}/${i}`;
        return { body, outcome: cluster.propose(member, body) };
      });
      cluster.tick();
      cluster.settle();
      for (const { body, outcome } of made) if (outcome.position !== undefined) acknowledged.push(body);
      for (const member of cluster.members) cluster.crash(member, () => cluster.random() < 0.5);
      for (const member of cluster.members) cluster.start(member);
      cluster.elect();
      cluster.tick(3);
      for (const { machine } of cluster.members)
        for (const body of acknowledged) assert(machine.bodies.includes(body), `${body} survived`);
    }
    assert(acknowledged.length >= 20);
  });

  test(`pitfall 35 ${protocol}: proposals that are forwarded, lost, repeated and duplicated are applied once`, () => {
    const cluster = new Cluster({ protocol, seed: 5 });
    cluster.elect();
    const followers = cluster.followers();
    cluster.loses = (_from, _to, lane) => lane === 'forward' && cluster.random() < 0.5;
    const outcomes = [];
    for (let i = 0; i < 30; i++) {
      outcomes.push(cluster.propose(followers[i % 2]!, `${i}`));
      cluster.tick();
    }
    cluster.tick(12 * ELECTION_TIMEOUT_TICKS);
    const bodies = followers[0]!.machine.bodies;
    assert.equal(new Set(bodies).size, bodies.length);
    for (const [i, { failure, position }] of outcomes.entries())
      if (failure === undefined) assert.equal(bodies[position! - 1], `${i}`);
    assert(outcomes.filter(({ position }) => position !== undefined).length >= 25);
  });

  test(`C4 ${protocol}: after a leader crashes nothing acknowledged is lost, and its followers finish their proposals`, () => {
    const cluster = new Cluster({ protocol, seed: 9 });
    const acknowledged = new Set<string>();
    const waiting: { body: string; outcome: { position?: number } }[] = [];
    for (let round = 0; round < 6; round++) {
      const leader = cluster.elect();
      for (const [i, member] of cluster.members.entries())
        for (let k = 0; k < 5; k++) {
          const body = `${round}/${i}/${k}`;
          waiting.push({ body, outcome: cluster.propose(member, body) });
        }
      cluster.settleSome(10 * round);
      const noted = waiting.filter(({ outcome }) => outcome.position !== undefined).map(({ body }) => body);
      cluster.crash(leader, () => cluster.random() < 0.5);
      cluster.settle();
      for (const body of noted) acknowledged.add(body);
      cluster.elect();
      cluster.tick(5);
      for (const { body, outcome } of waiting) if (outcome.position !== undefined) acknowledged.add(body);
      cluster.start(leader);
      cluster.tick(ELECTION_TIMEOUT_TICKS);
    }
    cluster.tick(3 * ELECTION_TIMEOUT_TICKS);
    const [first] = cluster.members;
    for (const { machine } of cluster.members) assert.deepEqual(machine.bodies, first!.machine.bodies);
    for (const body of acknowledged) assert(first!.machine.bodies.includes(body), `${body} survived`);
    assert(acknowledged.size >= 60);
  });

  test(`C4 ${protocol}: with losses, kills, power cuts, torn writes and failing syncs nothing acknowledged is lost`, () => {
    for (let seed = 1; seed <= 12; seed++) runRandomWorld(protocol, seed);
  });
}

/** A random event at one member, mostly a proposal. */
function befall(cluster: Cluster, member: Member, propose: () => void): void {
  const draw = cluster.random();
  const survives = () => cluster.random() < 0.5;
  if (member.replica === undefined) {
    if (draw < 0.2) cluster.start(member);
  } else if (member.events.some(({ kind }) => kind === 'fatal')) cluster.crash(member, survives);
  else if (draw < 0.6) propose();
  else if (draw < 0.62) cluster.crash(member, survives);
  else if (draw < 0.63) cluster.kill(member);
  else if (draw < 0.64) member.disk.failOn('sync', 'failed');
  else if (draw < 0.65) for (const each of cluster.members) cluster.crash(each, survives);
}

/** A random run with one seed. Checks the invariants after each step, and that all members agree at the end. */
function runRandomWorld(protocol: ProtocolName, seed: number): void {
  const cluster = new Cluster({
    protocol,
    seed,
    members: seed % 2 === 0 ? 5 : 3,
    segmentBytes: 8192,
    trimming: { snapshotCount: 20, catchUpEntries: seed % 7 },
  });
  const { random } = cluster;
  const loss = random() * 0.3;
  cluster.loses = () => random() < loss;
  const made: { body: string; outcome: { position?: number } }[] = [];
  const longest: string[] = [];
  for (let step = 0; step < 250; step++) {
    const member = cluster.members[Math.floor(random() * cluster.members.length)]!;
    const body = `${step}`.padEnd(Math.floor(random() * 300), '.');
    befall(cluster, member, () => made.push({ body, outcome: cluster.propose(member, body) }));
    if (random() < 0.5) cluster.settleSome(Math.floor(random() * 30));
    else cluster.tick();
    growLongest(cluster, longest);
  }
  cluster.loses = () => false;
  for (const member of cluster.members) {
    if (member.replica !== undefined) cluster.crash(member);
    cluster.start(member);
  }
  cluster.elect();
  cluster.tick(6 * ELECTION_TIMEOUT_TICKS);
  growLongest(cluster, longest);
  for (const { machine } of cluster.members) {
    assert.deepEqual(machine.bodies, longest, `seed ${seed}: all agree`);
    assert.equal(new Set(machine.bodies).size, machine.bodies.length, `seed ${seed}: once each`);
  }
  for (const { body, outcome } of made)
    if (outcome.position !== undefined) assert.equal(longest[outcome.position - 1], body);
}

/** R7: every state is a prefix of the longest one ever seen, which only grows. */
function growLongest(cluster: Cluster, longest: string[]): void {
  for (const { machine } of cluster.members) {
    for (let at = longest.length; at < machine.bodies.length; at++) longest.push(machine.bodies[at]!);
    assert(
      machine.bodies.every((body, at) => body === longest[at]),
      'one order',
    );
    assert.equal(machine.gaps, 0);
  }
}

for (const protocol of ['raft', 'paxos'] as const)
  test(`${protocol}: a leader whose process stalled counts one late heartbeat per follower, a follower none`, () => {
    const cluster = new Cluster({ protocol });
    const leader = cluster.elect();
    cluster.tick(3);
    const late = () => cluster.members.map(({ replica }) => replica!.activity.lateHeartbeats);
    assert.deepEqual(late(), [0, 0, 0]);
    // Three intervals: too long for heartbeats, but not a stall.
    cluster.nowMs += 2 * TICK_MS;
    cluster.tick(1);
    assert.deepEqual(
      late(),
      cluster.members.map((member) => (member === leader ? 2 : 0)),
    );
  });
