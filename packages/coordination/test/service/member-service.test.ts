/** The service over a replica that the test controls: results, limits and failures (V1, V2, V8, V9). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  decodeEnvelope,
  epoch,
  logIndex,
  memberId,
  Proposals,
  type ReadBarrierFailure,
  type ReplicaApi,
  type ReplicaStatus,
  simpleMembership,
} from '@synod/consensus';
import {
  type Command,
  type CommandResult,
  type Comparison,
  createMachine,
  key,
  MemoryBackend,
  putCommand,
  type RangeQuery,
  rangeQuery,
  revision,
  type TransactionCommand,
  WatchHub,
} from '@synod/coordination';
import type { AuthCommand } from '../../src/auth/auth-commands.ts';
import { authModule } from '../../src/auth/auth-module.ts';
import { PENDING_COMMAND_BYTES_MAX, WATCH_CATCH_UP_ROWS_A_TURN } from '../../src/limits.ts';
import { LeaderCalls } from '../../src/service/leader-calls.ts';
import { LeaderMoves } from '../../src/service/leader-moves.ts';
import { ConnectedOutputs, type OutputReceivers } from '../../src/service/machine-outputs.ts';
import { type MemberMeasurements, NOTHING_MEASURED } from '../../src/service/member-measurements.ts';
import { MemberService } from '../../src/service/member-service.ts';
import { PeerCalls } from '../../src/service/peer-calls.ts';
import { PieceQueue } from '../../src/service/piece-queue.ts';
import type { ServiceErrorCode } from '../../src/service/service-api.ts';
import { StateHashes } from '../../src/service/state-hashes.ts';
import { HubPump } from '../../src/service/watch-streams.ts';
import { APPLY_LIMITS } from '../../src/state/apply-meter.ts';
import { MEMBER_CALLER } from '../../src/state/caller.ts';
import { EVERYTHING } from '../keys/keyspace/everything.ts';

const SELF = memberId('0000000000000005');
const COMMAND_BYTES_MAX = 3 * 1024 * 1024;

function serviceUnderTest() {
  const outputs = new ConnectedOutputs();
  const machine = createMachine({ backend: new MemoryBackend(), outputs, founders: [] });
  const submitted: Uint8Array[] = [];
  const reads: ((failure: ReadBarrierFailure | undefined) => void)[] = [];
  let takes = true;
  const clock = { ms: 0 };
  const nowMs = (): number => clock.ms;
  const measured: string[] = [];
  const pieces = new PieceQueue((job) => job());
  const measurements: MemberMeasurements = {
    ...NOTHING_MEASURED,
    commandEnded: ({ kind }, milliseconds, succeeded) =>
      void measured.push(`${kind} ${milliseconds} ${succeeded}`),
    rangeRead: (milliseconds, succeeded) => void measured.push(`read ${milliseconds} ${succeeded}`),
  };
  const status: ReplicaStatus = {
    role: 'follower',
    epoch: epoch(4),
    leader: undefined,
    commitIndex: logIndex(0),
    appliedIndex: logIndex(0),
    lastIndex: logIndex(0),
    trimmedIndex: logIndex(0),
    membership: simpleMembership({ voters: [SELF], learners: [] }),
    transferring: false,
    changingMembership: false,
    progress: [],
    durableIndex: logIndex(0),
    incarnation: 1,
    life: 1,
    stopped: false,
  };
  const replica: ReplicaApi = {
    submit: (payload) => {
      if (takes) submitted.push(payload);
      return takes;
    },
    read: (done) => void reads.push(done),
    receive: () => {},
    peerUnreachable: () => {},
    tick: () => {},
    transferLeadership: () => {},
    changeMembership: () => {},
    status: () => status,
    stop: (done) => done(),
  };
  const proposals = new Proposals<readonly CommandResult[]>({
    replica,
    member: SELF,
    incarnation: 1,
    timeoutTicks: 70,
    retryTicks: 10,
  });
  const calls = new PeerCalls({ incarnation: 1, timeoutTicks: 10, send: () => {} });
  const service = new MemberService({
    isCutOff: () => false,
    clusterId: 'c000000000000001',
    memberId: SELF,
    machine,
    replica,
    proposals,
    hub: new WatchHub(machine.history),
    leaderCalls: new LeaderCalls({ self: SELF, calls, leader: () => undefined, timeoutTicks: 70 }),
    sessions: undefined,
    leaderMoves: new LeaderMoves({ rankOf: () => 1, moved: () => {}, self: SELF, replica, timeoutTicks: 70 }),
    memberChanges: { add() {}, remove() {}, update() {}, promote() {} },
    hashes: new StateHashes({ machine, pieces, nowMs, measurements }),
    backups: {
      refusal: undefined,
      begin: ({ complete }) => complete({ kind: 'serviceFailure', code: 'tooManyRequests' }),
    },
    store: { sizes: () => ({ totalBytes: 2, usedBytes: 1 }), defragment: (done) => done(undefined) },
    space: {
      admits: () => true,
      afterAlarm: (then) => then(),
      storeBytesMax: Number.POSITIVE_INFINITY,
    },
    reclaim: (done) => done(),
    nowMs,
    measurements,
    commandBytesMax: COMMAND_BYTES_MAX,
    wakeHub: () => {},
  });
  const ignored: Omit<OutputReceivers, 'result'> = {
    events: () => {},
    compacted: () => {},
    authChanged: () => {},
    membersChanged: () => {},
    leaseChanged: () => {},
    restored: () => {},
  };
  outputs.connect({ ...ignored, result: (origin, results) => proposals.result(origin, results) });
  return {
    service,
    machine,
    proposals,
    submitted,
    reads,
    clock,
    measured,
    refuse: () => {
      takes = false;
    },
    apply: (payload: Uint8Array) =>
      machine.apply([
        { index: logIndex(machine.appliedIndex + 1), epoch: epoch(4), kind: 'command', payload },
      ]),
  };
}

function put(value: Uint8Array): Command {
  return putCommand(key('k'), value);
}

function recorder<Result extends { readonly kind: string }>() {
  const all: Result[] = [];
  return { all, complete: (result: Result) => void all.push(result) };
}

const small = put(Uint8Array.of(1));
const READ: RangeQuery = rangeQuery({ from: key('k'), to: undefined });

test('a member takes a snapshot from the moment at which it drops its state, not from the next tick', () => {
  const { service, machine } = serviceUnderTest();
  const image = machine.capture();
  const restore = machine.beginRestore(image.index);
  for (let piece = image.next(); piece !== undefined; piece = image.next()) restore.write(piece);
  assert.equal(service.isTakingSnapshot, false);
  restore.prepare?.(true);
  assert.equal(service.isTakingSnapshot, true);
});

test('V2 a retried proposal is the same bytes, takes effect once, and is answered once', () => {
  const { service, proposals, submitted, apply, machine } = serviceUnderTest();
  const answer = recorder<{ kind: string }>();
  service.submit(small, answer);
  proposals.leaderChanged(memberId('000000000000000a'));
  for (let i = 0; i < 10; i++) proposals.tick();
  assert.equal(submitted.length, 3, 'at first, at the new leader, and after its silence');
  assert.ok(submitted.every((payload) => payload === submitted[0]));
  for (const payload of submitted) apply(payload);
  assert.deepEqual(
    answer.all.map(({ kind }) => kind),
    ['put'],
  );
  assert.equal(machine.revision, 2);
  assert.equal(service.pendingCount, 0);
});

/** A service with the users `root` and `u`. The role `r` lets `u` read and write the key `k`. */
function serviceWithUsers() {
  const subject = serviceUnderTest();
  const { service, submitted, apply, machine } = subject;
  const change = (command: Change): void => {
    service.submit({ module: 'auth', ...command }, recorder(), MEMBER_CALLER);
    apply(submitted.pop()!);
  };
  change({ kind: 'addRole', role: 'r' });
  change({ kind: 'grantPermission', role: 'r', permission: { access: 'readWrite', span: READ.span } });
  for (const [user, role] of Object.entries({ root: 'root', u: 'r' })) {
    change({ kind: 'addUser', user, passwordHash: 'hash' });
    change({ kind: 'grantRole', user, role });
  }
  change({ kind: 'enable' });
  const caller = { kind: 'user', name: 'u', authRevision: machine.auth.revision } as const;
  return { ...subject, change, caller };
}

type Change = AuthCommand extends infer One ? (One extends AuthCommand ? Omit<One, 'module'> : never) : never;

const CHANGES_UNDER_WAY: Readonly<Record<string, readonly [refusal: string | undefined, ...Change[]]>> = {
  'new users': [undefined],
  'the password of another user': [undefined, { kind: 'changePassword', user: 'root', passwordHash: 'new' }],
  'a revoked role': ['permissionDenied', { kind: 'revokeRole', user: 'u', role: 'r' }],
  'a new password': ['authRevisionOld', { kind: 'changePassword', user: 'u', passwordHash: 'new' }],
  'a deletion of the user': ['authRevisionOld', { kind: 'deleteUser', user: 'u' }],
  'a new user of the same name': [
    'authRevisionOld',
    { kind: 'deleteUser', user: 'u' },
    { kind: 'addUser', user: 'u', passwordHash: 'hash' },
    { kind: 'grantRole', user: 'u', role: 'r' },
  ],
  'a time without authentication': ['authRevisionOld', { kind: 'disable' }, { kind: 'enable' }],
};

for (const [name, [refusal, ...changes]] of Object.entries(CHANGES_UNDER_WAY))
  test(`A5 after ${name}, a write and a read under way get ${refusal ?? 'their results'}`, () => {
    const { service, submitted, reads, apply, change, caller } = serviceWithUsers();
    const answers = recorder<{ kind: string; reason?: { code: string } }>();
    service.submit(small, answers, caller);
    service.range(READ, true, answers, caller);
    for (const one of changes) change(one);
    for (let entries = 1; submitted.length > 0; entries++) {
      assert.ok(entries <= 2);
      change({ kind: 'addUser', user: `token ${entries}`, passwordHash: undefined });
      apply(submitted.shift()!);
    }
    reads.pop()!(undefined);
    assert.deepEqual(
      answers.all.map(({ kind, reason }) => reason?.code ?? kind),
      [refusal ?? 'put', refusal ?? 'range'],
    );
  });

test('A5 a caller from long ago needs one entry, unless the state was loaded since', () => {
  const { service, submitted, apply, change, caller, machine } = serviceWithUsers();
  const answers = recorder<{ kind: string }>();
  change({ kind: 'addRole', role: 'other' });
  for (const kind of ['put', 'failure']) {
    service.submit(small, answers, caller);
    apply(submitted.pop()!);
    assert.equal(answers.all.pop()?.kind, kind);
    machine.state(authModule).load();
  }
});

test('V8 too many waiting bytes, too many proposals or a full replica give tooManyRequests', () => {
  const { service, submitted, apply } = serviceUnderTest();
  const answer = recorder<{ kind: string; code?: string }>();
  const large = put(new Uint8Array(2 * 1024 * 1024));
  for (let i = 0; i < 100 && answer.all.length === 0; i++) service.submit(large, answer);
  assert.deepEqual(answer.all, [{ kind: 'serviceFailure', code: 'tooManyRequests' }]);
  assert.equal(
    submitted.length,
    Math.floor(PENDING_COMMAND_BYTES_MAX / decodeEnvelope(submitted[0]!).body.length),
  );
  // An answer makes room.
  apply(submitted[0]!);
  service.submit(large, answer);
  assert.deepEqual(
    answer.all.map(({ kind }) => kind),
    ['serviceFailure', 'put'],
  );

  const full = serviceUnderTest();
  full.refuse();
  const refused = recorder<{ kind: string }>();
  full.service.submit(small, refused);
  assert.deepEqual(refused.all, [{ kind: 'serviceFailure', code: 'tooManyRequests' }]);
  assert.equal(full.service.pendingCount, 0);
});

test('V8 a command above the size limit is not proposed', () => {
  const { service, submitted } = serviceUnderTest();
  const answer = recorder<{ kind: string }>();
  service.submit(put(new Uint8Array(COMMAND_BYTES_MAX)), answer);
  assert.deepEqual(answer.all, [{ kind: 'serviceFailure', code: 'requestTooLarge' }]);
  assert.equal(submitted.length, 0);
});

test('V2 a proposal without a result ends with a timeout or when the member stops', () => {
  const { service, proposals } = serviceUnderTest();
  const answer = recorder<{ kind: string; code?: string }>();
  service.submit(small, answer);
  for (let i = 0; i < 70; i++) proposals.tick();
  service.submit(small, answer);
  proposals.stop();
  service.submit(small, answer);
  assert.deepEqual(
    answer.all.map(({ code }) => code),
    ['timeout', 'stopped', 'stopped'],
  );
});

test('V1 a linearizable read waits for its quorum round, a serializable one does not', () => {
  const { service, reads, submitted, apply } = serviceUnderTest();
  const answer = recorder<{ kind: string; count?: number }>();
  service.range(READ, false, answer);
  assert.equal(answer.all.length, 1);
  service.range(READ, true, answer);
  service.leases(answer);
  service.members(true, answer);
  assert.equal(answer.all.length, 1);
  service.submit(small, recorder());
  apply(submitted[0]!);
  for (const done of reads.splice(0)) done(undefined);
  assert.deepEqual(
    answer.all.map(({ kind, count }) => [kind, count]),
    [
      ['range', 0],
      ['range', 1],
      ['leaseList', undefined],
      ['memberList', undefined],
    ],
  );
});

test('V1 a read-only transaction does not go through the log', () => {
  const { service, reads, submitted, apply, measured } = serviceUnderTest();
  const exists: Comparison = {
    span: READ.span,
    result: 'greater',
    target: 'version',
    number: 0,
  };
  const ranges = (query: RangeQuery): TransactionCommand => ({
    module: 'keyspace',
    kind: 'transaction',
    compares: [exists],
    success: [{ module: 'keyspace', kind: 'range', query }],
    failure: [],
  });
  const answer = recorder<{ kind: string; succeeded?: boolean }>();
  service.readTransaction(ranges(READ), false, answer);
  service.readTransaction(ranges(READ), true, answer);
  service.submit(small, recorder());
  apply(submitted[0]!);
  assert.equal(answer.all.length, 1);
  reads[0]!(undefined);
  service.readTransaction(ranges({ ...READ, revision: 99 }), false, answer);
  assert.deepEqual(
    answer.all.map(({ kind, succeeded }) => [kind, succeeded]),
    [
      ['transaction', false],
      ['transaction', true],
      ['failure', undefined],
    ],
  );
  assert.equal(submitted.length, 1);
  assert.deepEqual(measured, [
    'transaction 0 true',
    'put 0 true',
    'transaction 0 true',
    'transaction 0 false',
  ]);

  // More than a turn may read, so it goes through the log.
  service.submit(put(new Uint8Array(APPLY_LIMITS.bytesATurn)), recorder());
  apply(submitted[1]!);
  service.readTransaction(ranges(READ), false, answer);
  assert.equal(submitted.length, 3);
  while (service.pendingCount > 0) apply(submitted[2]!);
  assert.equal(answer.all.at(-1)!.succeeded, true);
});

test('a read-only transaction may have many small ranges of an earlier revision', () => {
  const { service, submitted, apply } = serviceUnderTest();
  for (const at of [0, 1]) {
    service.submit(small, recorder());
    apply(submitted[at]!);
  }
  const range = { module: 'keyspace', kind: 'range', query: { ...EVERYTHING, revision: 2 } } as const;
  const success = Array.from({ length: 128 }, () => range);
  const answer = recorder<{ kind: string; results?: readonly unknown[] }>();
  service.readTransaction(
    { module: 'keyspace', kind: 'transaction', compares: [], success, failure: [] },
    false,
    answer,
  );
  assert.equal(answer.all[0]?.results?.length, 128);
});

test('V1 a read that cannot be confirmed says why', () => {
  const codes: Readonly<Record<ReadBarrierFailure, ServiceErrorCode>> = {
    noLeader: 'noLeader',
    leaderChanged: 'leaderChanged',
    timeout: 'timeout',
    stopped: 'stopped',
    tooManyReads: 'tooManyRequests',
  };
  for (const [failure, code] of Object.entries(codes)) {
    const { service, reads } = serviceUnderTest();
    const answer = recorder<{ kind: string; code?: string }>();
    service.range(READ, true, answer);
    reads[0]!(failure as ReadBarrierFailure);
    assert.deepEqual(answer.all, [{ kind: 'serviceFailure', code }]);
  }
});

test('listeners hear only when a leader becomes known or unknown', () => {
  const { service } = serviceUnderTest();
  const told: boolean[] = [];
  const listener = { leaderKnown: (known: boolean) => void told.push(known) };
  service.addLeaderListener(listener);
  service.roleChanged(SELF, 5, false);
  service.roleChanged(memberId('000000000000000a'), 6, false);
  service.roleChanged(undefined, 7, false);
  service.removeLeaderListener(listener);
  service.roleChanged(SELF, 8, false);
  assert.deepEqual(told, [true, false]);
  assert.deepEqual([service.term, service.hasLeader], [8, true]);
});

test('V9 watchers catch up in one bounded step per turn', () => {
  const turns: (() => void)[] = [];
  const steps: number[] = [];
  const hub = { hasWork: false, catchUp: (rows: number) => void steps.push(rows) };
  const pump = new HubPump(hub, (job) => void turns.push(job), WATCH_CATCH_UP_ROWS_A_TURN);
  pump.wake();
  assert.equal(turns.length, 0, 'nothing to do');
  hub.hasWork = true;
  pump.wake();
  pump.wake();
  assert.equal(turns.length, 1, 'one step waits');
  turns.shift()!();
  assert.deepEqual([steps, turns.length], [[WATCH_CATCH_UP_ROWS_A_TURN], 1]);
  hub.hasWork = false;
  turns.shift()!();
  assert.equal(turns.length, 0);
  hub.hasWork = true;
  pump.wake();
  pump.stop();
  turns.shift()!();
  pump.wake();
  assert.deepEqual([steps.length, turns.length], [2, 0]);
});

test('the duration and success of commands are measured', () => {
  const { service, clock, measured, submitted, apply, proposals, refuse } = serviceUnderTest();
  const completion = { complete: () => {} };
  service.submit(put(Uint8Array.of(1)), completion);
  clock.ms = 4;
  service.submit({ module: 'keyspace', kind: 'compact', revision: revision(99) }, completion);
  clock.ms = 9;
  for (const payload of submitted.splice(0)) apply(payload);
  assert.deepEqual(measured.splice(0), ['put 9 true', 'compact 5 false']);
  service.submit(put(Uint8Array.of(2)), completion);
  for (let i = 0; i < 70; i++) proposals.tick();
  refuse();
  service.submit(put(Uint8Array.of(3)), completion);
  assert.deepEqual(measured, ['put 0 false', 'put 0 false']);
});

test('the duration of reads is measured without the quorum round', () => {
  const { service, clock, measured, reads } = serviceUnderTest();
  const completion = { complete: () => {} };
  service.range(EVERYTHING, false, completion);
  assert.deepEqual(measured.splice(0), ['read 0 true']);
  service.range(EVERYTHING, true, completion);
  service.range({ ...EVERYTHING, revision: 99 }, true, completion);
  service.range(EVERYTHING, true, completion);
  clock.ms = 7;
  reads[0]!(undefined);
  reads[1]!(undefined);
  reads[2]!('timeout');
  assert.deepEqual(measured.splice(0), ['read 0 true', 'read 0 false'], 'what was not read took no time');
  const { span } = EVERYTHING;
  service.page({ span, revision: 0, recordsMax: 1, bytesMax: 1, keysMax: 1 }, false, completion);
  assert.deepEqual(measured, ['read 0 true']);
});
