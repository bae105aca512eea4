/** What the leader does for the catalogue by its clock, with time, links and the log controlled by the test. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type CatalogueCommand,
  type CheckRenewal,
  decodeCheckRenewalAnswer,
  encodeCheckRenewal,
  type LeaderWork,
  NODE_ALIVE,
  reachability,
  sessionId,
} from '@synod/coordination';
import {
  AGENT_FORGOTTEN_AFTER_MS,
  AGENT_SILENT_AFTER_MS,
  AGENTS_SINCE,
  agentLiveness,
} from '../../../src/catalogue/agent-nodes.ts';
import { SILENT_AFTER_MS, superviseChecks } from '../../../src/catalogue/check-supervision.ts';
import { sessionsModule } from '../../../src/sessions/sessions-module.ts';
import { setCheck, setNode, setService } from './catalogue-facts.ts';
import { CatalogueUnderTest } from './catalogue-under-test.ts';

const A = '00000000000000aa';
const B = '00000000000000bb';

class SupervisionWorld {
  readonly subject = new CatalogueUnderTest();
  readonly unreachable = new Set<string>();
  nowMs = 0;
  /** Commands that are not applied yet. */
  readonly pending: (() => void)[] = [];
  readonly kinds: string[] = [];
  /** The leader does not learn what becomes of its commands. */
  losesResults = false;
  private work: LeaderWork | undefined;

  constructor() {
    for (const id of [A, B])
      this.subject.subject.run({
        module: 'members',
        kind: 'publish',
        id,
        name: id,
        peerUrls: [],
        clientUrls: [],
      });
  }

  lead(epoch: number): void {
    this.work?.stop?.();
    this.work = superviseChecks(this.subject.catalogue, {
      epoch,
      nowMs: () => this.nowMs,
      reaches: (member) => !this.unreachable.has(member),
      submit: (command, done) => {
        this.kinds.push(command.kind);
        const run = () => this.subject.run(command as CatalogueCommand);
        this.pending.push(this.losesResults ? run : () => done(run()));
        if (this.losesResults) done(undefined);
      },
    });
  }

  /** Half a second at a time, as ticks do; applies what was submitted after each. */
  advance(spanMs: number): void {
    for (const endMs = this.nowMs + spanMs; this.nowMs < endMs; ) {
      this.nowMs += 500;
      this.tick();
      this.commit();
    }
  }

  tick(): void {
    this.work!.tick();
  }

  commit(): void {
    for (const apply of this.pending.splice(0)) apply();
  }

  tell(word: CheckRenewal): { answer?: string } {
    const told: { answer?: string } = {};
    this.work!.hear!(encodeCheckRenewal(word), (bytes) => {
      told.answer = bytes === undefined ? 'not the leader' : decodeCheckRenewalAnswer(bytes);
    });
    return told;
  }

  statusOf(id: string): string | undefined {
    return this.subject.catalogue.statusOf('n1', id);
  }
}

function withTtl(ttlMs: number, deregisterAfterMs = 0): SupervisionWorld {
  const world = new SupervisionWorld();
  const run = { home: A, isMovable: true, ttlMs, deregisterAfterMs };
  world.subject.change(
    setNode('n1', { member: A }),
    setService('n1', 'web'),
    setCheck('n1', 'ttl', { serviceId: 'web', run, output: 'well' }),
  );
  world.lead(1);
  // The leader announces itself first, and then sees the check.
  world.advance(1_000);
  return world;
}

test('a check without a word for its TTL turns critical, once, and says what it said last', () => {
  const world = withTtl(5_000);
  world.advance(4_500);
  assert.equal(world.statusOf('ttl'), 'passing');
  world.advance(500);
  const { status, output } = world.subject.catalogue.check('n1', 'ttl')!.facts;
  assert.deepEqual([status, output], ['critical', 'TTL expired (last output before timeout follows): well']);
  world.kinds.length = 0;
  world.advance(20_000);
  assert.deepEqual(world.kinds, []);
});

test('V8 a short TTL ends at its tick, also behind a crowd of checks', () => {
  const world = withTtl(600_000);
  const timed = (id: string, ttlMs: number) =>
    setCheck('n1', id, { serviceId: 'web', run: { home: A, isMovable: true, ttlMs, deregisterAfterMs: 0 } });
  world.subject.change(...Array.from({ length: 6_000 }, (_, at) => timed(`one of a crowd ${at}`, 10_000)));
  world.advance(8_000);
  world.subject.change(timed('short', 2_000));
  world.advance(2_000);
  assert.equal(world.statusOf('short'), 'critical');
  while (world.pending.length > 0) world.commit();
  const passing = world.subject.catalogue.timedChecks().filter(({ facts }) => facts.status === 'passing');
  assert.equal(passing.length, 1);
});

test('words in time keep a check passing without an entry in the log', () => {
  const world = withTtl(5_000);
  world.kinds.length = 0;
  for (let count = 0; count < 10; count++) {
    world.advance(4_000);
    assert.deepEqual(world.tell({ node: 'n1', id: 'ttl', status: 'passing' }), { answer: 'renewed' });
  }
  assert.deepEqual([world.kinds, world.statusOf('ttl')], [[], 'passing']);
  assert.deepEqual(world.tell({ node: 'n1', id: 'ttl', status: 'warning' }), { answer: 'reportNeeded' });
});

test('a word during an expiry is answered after it, so that the report that follows counts', () => {
  const world = withTtl(1_000);
  world.advance(500);
  world.nowMs += 500;
  world.tick();
  const told = world.tell({ node: 'n1', id: 'ttl', status: 'passing' });
  assert.deepEqual(told, {});
  world.commit();
  assert.deepEqual(told, { answer: 'reportNeeded' });
});

test('a new leader gives every check its whole TTL again', () => {
  const world = withTtl(5_000);
  world.advance(4_500);
  world.lead(2);
  world.advance(5_000);
  assert.equal(world.statusOf('ttl'), 'passing');
  world.advance(1_000);
  assert.equal(world.statusOf('ttl'), 'critical');
});

test('a service goes when its check has been critical for too long, and not when it recovers before', () => {
  const world = withTtl(1_000, 60_000);
  world.advance(40_000);
  world.tell({ node: 'n1', id: 'ttl', status: 'passing' });
  const report = { node: 'n1', id: 'ttl', status: 'passing', output: '' } as const;
  world.subject.run({ kind: 'report', assignment: 0, reports: [report] });
  world.advance(40_000);
  assert.equal(world.subject.catalogue.services().length, 1);
  world.advance(30_000);
  assert.equal(world.subject.catalogue.services().length, 0);
});

test('a member without a link is silent after a while, and no longer once it is back', () => {
  const world = withTtl(600_000);
  world.subject.change(setNode('n2', { member: B }));
  const health = () => world.subject.catalogue.statusOf('n2', 'serfHealth');
  world.advance(1_000);
  world.unreachable.add(B);
  world.advance(SILENT_AFTER_MS);
  assert.equal(health(), undefined);
  world.advance(1_000);
  assert.deepEqual([health(), world.subject.catalogue.silentMembers], ['critical', [B]]);
  world.lead(2);
  world.advance(1_000);
  assert.equal(health(), 'critical', 'a new leader does not hear it either');
  world.unreachable.clear();
  world.advance(500);
  assert.deepEqual([health(), world.subject.catalogue.silentMembers], ['passing', []]);
});

test('the node of a member that left the cluster is removed', () => {
  const world = withTtl(600_000);
  world.subject.change(setNode('n2', { member: B }));
  world.advance(1_000);
  world.subject.subject.run({ module: 'members', kind: 'remove', id: B });
  world.advance(1_000);
  assert.deepEqual(
    world.subject.catalogue.nodes().map(({ facts }) => facts.name),
    ['n1'],
  );
});

test('a catalogue that nobody uses gets no commands', () => {
  const world = new SupervisionWorld();
  world.lead(1);
  world.advance(60_000);
  assert.deepEqual(world.kinds, []);
});

const PASSING = { node: 'n1', id: 'ttl', status: 'passing' } as const;

test('CK1 no word is answered while an expiry with an unknown outcome may still take effect', () => {
  const world = withTtl(1_000);
  world.nowMs += 1_000;
  world.losesResults = true;
  world.tick();
  world.losesResults = false;
  const told = world.tell(PASSING);
  world.advance(500);
  assert.deepEqual(told, { answer: 'reportNeeded' });
});

test('CK1 neither the old nor the new leader renews a check whose expiry is on its way', () => {
  const world = withTtl(1_000);
  world.nowMs += 1_000;
  world.tick();
  const toOld = world.tell(PASSING);
  world.lead(2);
  const toNew = world.tell(PASSING);
  world.commit();
  assert.deepEqual([toOld.answer, toNew.answer], ['not the leader', 'reportNeeded']);
});

test('a check that is registered again gets its whole TTL', () => {
  const world = withTtl(5_000);
  world.advance(4_500);
  world.subject.change({ kind: 'setCheck', check: world.subject.catalogue.check('n1', 'ttl')!.facts });
  world.advance(4_500);
  assert.equal(world.statusOf('ttl'), 'passing');
});

test('CK3 a critical check of a node stays, and the node of a client goes with its last service', () => {
  const world = withTtl(600_000);
  const facts = {
    status: 'critical',
    run: { home: A, isMovable: true, ttlMs: 0, deregisterAfterMs: 1_000 },
  } as const;
  world.subject.change(
    setCheck('n1', 'disk', facts),
    setNode('client'),
    setService('client', 'job'),
    setCheck('client', 'job', { ...facts, serviceId: 'job' }),
  );
  world.advance(5_000);
  assert.deepEqual([world.statusOf('disk'), world.subject.catalogue.node('client')], ['critical', undefined]);
  assert.equal(world.kinds.filter((kind) => kind === 'reap').length, 1);
});

const SESSION = sessionId('1'.repeat(32));

/** A host with a session that depends on its liveness. */
function withHost(node: string, liveness = agentLiveness(node), version = AGENTS_SINCE) {
  const world = new SupervisionWorld();
  const { subject } = world.subject;
  subject.run({ module: 'versions', kind: 'raise', version });
  world.subject.change(setNode('m', { member: A }), setNode(node), { kind: 'setCheck', check: liveness });
  const checks = { nodeChecks: [NODE_ALIVE], serviceChecks: [] };
  const life = { atEnd: 'unlock', lockDelayNs: 0, ttl: '', leaseSeconds: 0 } as const;
  subject.run({ module: 'sessions', kind: 'create', id: SESSION, name: '', node, ...checks, ...life });
  world.lead(1);
  world.advance(1_000);
  return { world, hasSession: () => subject.machine.state(sessionsModule).has(SESSION) };
}

/** `disturb` runs while the agent lives. */
function liveAndDie(disturb: (world: SupervisionWorld) => void, version = AGENTS_SINCE): SupervisionWorld {
  const { world, hasSession } = withHost('n1', undefined, version);
  disturb(world);
  world.kinds.length = 0;
  for (let beats = 0; beats < 50; beats++) {
    world.advance(2_000);
    world.tell({ node: 'n1', id: NODE_ALIVE, status: 'passing' });
  }
  assert.deepEqual(world.kinds, [], 'heartbeats write no entry');
  world.advance(AGENT_SILENT_AFTER_MS - 500);
  world.lead(2);
  world.advance(AGENT_SILENT_AFTER_MS);
  assert.ok(hasSession(), 'a live host keeps its session');
  world.advance(1_000);
  assert.ok(!hasSession(), 'a dead host loses its session');
  return world;
}

test('AG1, AG2: an agent lives without entries and through a new leader; a silent one fails once, and goes after three days', () => {
  const world = liveAndDie(() => {});
  world.kinds.length = 0;
  world.advance(120_000);
  assert.deepEqual([world.kinds, world.statusOf(NODE_ALIVE)], [[], 'critical']);
  world.nowMs += AGENT_FORGOTTEN_AFTER_MS;
  world.advance(500);
  assert.equal(world.subject.catalogue.node('n1'), undefined);
});

// The rules of the version before are the planted bugs.
for (const [what, step, bug] of [
  ['the release of its empty node', { kind: 'releaseNode', node: 'n1' }, /a live host keeps/],
  [
    'a check without a TTL in its place',
    { kind: 'setCheck', check: reachability('n1', true), keepsStatus: true },
    /a dead host loses/,
  ],
] as const)
  test(`AG3: the liveness of an agent survives ${what}`, () => {
    const disturb = (world: SupervisionWorld): void => void world.subject.change(step);
    liveAndDie(disturb);
    assert.throws(() => liveAndDie(disturb, AGENTS_SINCE - 1), bug);
  });

test('AG3: the node of a client without an agent stays as long as its session', () => {
  const { world, hasSession } = withHost('ip-1', reachability('ip-1', true));
  world.subject.change({ kind: 'releaseNode', node: 'ip-1' }, setNode('ip-external'));
  world.advance(60_000);
  assert.ok(hasSession());
  world.subject.subject.run({ module: 'sessions', kind: 'end', id: SESSION });
  world.advance(60_000);
  assert.deepEqual(
    world.subject.catalogue.nodes().map(({ facts }) => facts.name),
    ['ip-external', 'm'],
  );
});

test('AG8 a member that returns needs new results of the checks that only it can run, and keeps their services', () => {
  const world = new SupervisionWorld();
  const check = (id: string, isMovable: boolean) =>
    setCheck('n1', id, {
      serviceId: 'web',
      definition: '{}',
      run: { home: B, isMovable, ttlMs: 0, deregisterAfterMs: 60_000 },
    });
  world.subject.change(
    setNode('n1', { member: B }),
    setService('n1', 'web'),
    check('local', false),
    check('moved', true),
  );
  world.lead(1);
  world.unreachable.add(B);
  world.advance(2 * SILENT_AFTER_MS);
  world.unreachable.clear();
  for (const spanMs of [500, 120_000]) {
    world.advance(spanMs);
    assert.deepEqual(
      [NODE_ALIVE, 'local', 'moved'].map((id) => world.statusOf(id)),
      ['passing', 'critical', 'passing'],
    );
  }
});
