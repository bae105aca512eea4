/** Sessions of the tree on running members: they live while their clients do, wherever these are connected, and no longer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StateModule } from '@synod/coordination';
import { ZNODES_A_REAP_MAX } from '@synod/coordination/limits.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { ConnectedSession } from '@synod/coordination/tree/session-connection.ts';
import type { ZnodeLifetime, ZnodeOperation } from '@synod/coordination/tree/tree-commands.ts';
import { treeModule } from '@synod/coordination/tree/tree-module.ts';
import { OPEN_ACL, type ZkSessionId, zkSessionId } from '@synod/coordination/tree/znode.ts';
import { paxosUnderTest, raftUnderTest, type SimulatedModule, World } from '@synod/simulator';
import type { SimulatedMember } from '../../src/members/simulated-member.ts';

const PROTOCOLS = [raftUnderTest, paxosUnderTest];
const TIMEOUT_MS = 4_000;
const PING_MS = TIMEOUT_MS / 3;
/** A healthy cluster answers any request in this time. */
const ANSWER_MS = 300;

/** These worlds have no module clients. */
const tree: SimulatedModule = {
  module: treeModule as unknown as StateModule,
  drawCommand: () => assert.fail('no commands are needed'),
  createReference: () => ({ apply: () => ({ kind: 'notCompared' }) }),
};

function startWorld(protocol: (typeof PROTOCOLS)[number]): World {
  const world = new World({ seed: 7, protocol, members: 3, faults: [], clients: 0, modules: [tree] });
  for (const member of world.members) member.start();
  world.advance(5_000);
  return world;
}

class TestClient {
  readonly session: ZkSessionId;
  connection: ConnectedSession | undefined;
  lostMs: number | undefined;
  private readonly world: World;

  constructor(world: World, number: number) {
    this.world = world;
    this.session = zkSessionId(number.toString(16).padStart(16, '0'));
  }

  /** @returns the kind of the answer */
  connect(member: SimulatedMember, kind: 'createSession' | 'attachSession' = 'createSession'): string {
    let answer = 'none';
    this.lostMs = undefined;
    this.service(member).connectSession(
      { module: 'tree', kind, session: this.session, password: 'p', timeoutMs: TIMEOUT_MS },
      { lost: () => (this.lostMs = this.world.queue.nowMs) },
      {
        complete: (result) => {
          answer = result.kind;
          if (result.kind === 'sessionConnected') this.connection = result;
        },
      },
    );
    this.world.advance(ANSWER_MS);
    return answer;
  }

  createEphemeral(member: SimulatedMember, path: string): string {
    return this.write(member, created(path, { kind: 'ephemeral' }));
  }

  write(member: SimulatedMember, operation: ZnodeOperation, waitMs = ANSWER_MS): string {
    let answer = 'none';
    this.service(member).submitTo(
      treeModule,
      {
        module: 'tree',
        kind: 'write',
        session: this.session,
        attachment: this.connection!.attachment,
        timeMs: 1_000_000 + Math.floor(this.world.queue.nowMs),
        identities: [],
        enforcesQuotas: false,
        operation,
      },
      {
        complete: (result) => {
          answer = result.kind === 'written' ? result.outcome.kind : result.kind;
        },
      },
    );
    this.world.advance(waitMs);
    return answer;
  }

  /** Sends pings for so long, until the connection is lost. */
  ping(forMs: number, intervalMs = PING_MS): void {
    for (let spentMs = 0; spentMs < forMs && this.lostMs === undefined; spentMs += intervalMs) {
      this.connection!.heard();
      this.world.advance(intervalMs);
    }
  }

  private service(member: SimulatedMember): CoordinationService {
    return member.life!.service;
  }
}

function created(path: string, lifetime: ZnodeLifetime): ZnodeOperation {
  return { kind: 'create', path, data: null, acl: OPEN_ACL, lifetime, isSequential: false };
}

/** By member, whether it has the znode. */
function seen(world: World, path: string): (boolean | undefined)[] {
  return world.members.map(
    ({ life }) => life && typeof life.machine.state(treeModule).find(path, 31, []) === 'object',
  );
}

const follower = (world: World): SimulatedMember =>
  world.members.find((member) => member !== world.leader())!;

/** @returns the other members */
function cutOff(world: World, member: SimulatedMember): SimulatedMember[] {
  const others = world.members.filter((other) => other !== member);
  for (const { place } of others) {
    world.network.cut(place, member.place);
    world.network.cut(member.place, place);
  }
  return others;
}

for (const protocol of PROTOCOLS) {
  test(`the client of a member that is cut off has time to move its session, on ${protocol.name}`, () => {
    const world = startWorld(protocol);
    const client = new TestClient(world, 1);
    const member = follower(world);
    client.connect(member);
    const [other] = cutOff(world, member);
    client.ping(TIMEOUT_MS, 10);
    // Java's client waits up to a second before it connects again.
    world.advance(1_000);
    assert.equal(client.connect(other!, 'attachSession'), 'sessionConnected');
  });

  test(`a session lives as long as its client sends, and its ephemeral znodes go with it, on ${protocol.name}`, () => {
    const world = startWorld(protocol);
    const client = new TestClient(world, 1);
    const member = follower(world);
    assert.equal(client.connect(member), 'sessionConnected');
    assert.equal(client.createEphemeral(member, '/e'), 'created');
    client.ping(5 * TIMEOUT_MS);
    assert.equal(client.lostMs, undefined);
    assert.deepEqual(seen(world, '/e'), [true, true, true]);
    const silentSinceMs = world.queue.nowMs - PING_MS;
    world.advance(TIMEOUT_MS - PING_MS - 100);
    assert.deepEqual(seen(world, '/e'), [true, true, true]);
    world.advance(TIMEOUT_MS / 2 + 500);
    assert.deepEqual(seen(world, '/e'), [false, false, false]);
    assert.ok(client.lostMs! >= silentSinceMs + TIMEOUT_MS);
    assert.equal(client.connect(member, 'attachSession'), 'attachmentRefused');
  });

  test(`a session outlives its leader, and ends after it, on ${protocol.name}`, () => {
    const world = startWorld(protocol);
    const [kept, silent] = [new TestClient(world, 1), new TestClient(world, 2)];
    const leader = world.leader()!;
    const member = follower(world);
    kept.connect(member);
    silent.connect(member);
    kept.createEphemeral(member, '/kept');
    silent.createEphemeral(member, '/silent');
    leader.end(undefined);
    kept.ping(4 * TIMEOUT_MS);
    assert.equal(kept.lostMs, undefined);
    const others = (path: string) => seen(world, path).filter((_, place) => place !== leader.place);
    assert.deepEqual(others('/kept'), [true, true]);
    assert.deepEqual(others('/silent'), [false, false]);
  });
}

test('a session that moves to another member keeps its znodes, and the earlier connection is lost', () => {
  const world = startWorld(raftUnderTest);
  const client = new TestClient(world, 1);
  const [first, second] = world.members as [SimulatedMember, SimulatedMember];
  client.connect(first);
  client.createEphemeral(first, '/e');
  const earlier = client.connection!;
  let lost = 0;
  const again = new TestClient(world, 1);
  client.lostMs = undefined;
  assert.equal(again.connect(second, 'attachSession'), 'sessionConnected');
  if (client.lostMs !== undefined) lost++;
  assert.equal(lost, 1);
  again.ping(2 * TIMEOUT_MS);
  assert.deepEqual(seen(world, '/e'), [true, true, true]);
  client.connection = earlier;
  assert.equal(client.createEphemeral(first, '/late'), 'refused');
});

test('a member that cannot reach the leader gives its sessions up before they end', () => {
  const world = startWorld(raftUnderTest);
  const client = new TestClient(world, 1);
  const member = follower(world);
  client.connect(member);
  client.createEphemeral(member, '/e');
  const others = cutOff(world, member);
  client.ping(3 * TIMEOUT_MS, 1);
  assert.ok(client.lostMs !== undefined);
  const goneByNow = others.some((other) => seen(world, '/e')[other.place] === false);
  assert.ok(!goneByNow, 'the znode is still there when its owner hears that it may be gone');
  world.advance(TIMEOUT_MS);
  assert.ok(others.every((other) => seen(world, '/e')[other.place] === false));
});

test('the leader deletes containers that have lost their last child, and TTL znodes that stay unchanged', () => {
  const world = startWorld(raftUnderTest);
  const client = new TestClient(world, 1);
  const member = follower(world);
  client.connect(member);
  const write = (operation: ZnodeOperation): void => {
    assert.notEqual(client.write(member, operation), 'refused');
  };
  for (const path of ['/used', '/unused']) write(created(path, { kind: 'container' }));
  write(created('/used/child', { kind: 'persistent' }));
  for (const path of ['/left', '/changed']) write(created(path, { kind: 'ttl', ttlMs: 9_000 }));
  client.ping(6_000);
  assert.deepEqual(seen(world, '/used'), [true, true, true]);
  write({ kind: 'delete', path: '/used/child', version: -1 });
  write({ kind: 'setData', path: '/changed', data: null, version: -1 });
  assert.deepEqual(seen(world, '/left'), [true, true, true]);
  client.ping(6_000);
  const left = ['/used', '/unused', '/left', '/changed'].map((path) => seen(world, path)[0]);
  assert.deepEqual(left, [false, true, false, true]);
  client.ping(6_000);
  assert.deepEqual(seen(world, '/changed'), [false, false, false]);
});

test('the leader deletes all unused znodes in one interval, also if they need several commands', () => {
  const world = startWorld(raftUnderTest);
  const client = new TestClient(world, 1);
  const member = world.leader()!;
  client.connect(member);
  const state = member.life!.machine.state(treeModule);
  const before = state.znodeCount;
  const count = 3 * ZNODES_A_REAP_MAX;
  for (let at = 0; at < count; at++)
    client.write(member, created(`/${at}`, { kind: 'ttl', ttlMs: 3_000 }), 0);
  client.ping(2_000, 100);
  assert.equal(state.znodeCount, before + count);
  client.ping(4_500, 100);
  assert.equal(state.znodeCount, before);
});

test('a cluster whose clients never use the tree has no entries and no rows of it', () => {
  const world = startWorld(raftUnderTest);
  const { last } = world.commandLog;
  world.advance(120_000);
  assert.equal(world.commandLog.last, last);
});
