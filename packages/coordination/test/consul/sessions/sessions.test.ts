/** Lock sessions: who may hold a lock, and what becomes of the keys when a session ends. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { key, leaseId, NO_SESSION, putCommand } from '@synod/coordination';
import { LockDelays } from '../../../src/sessions/lock-delays.ts';
import { leaseOfSession } from '../../../src/sessions/sessions.ts';
import { lock, put, remove, SessionMachine, unlock } from './session-machine.ts';

test('a lock has one holder, and a count of how often it was taken', () => {
  const subject = SessionMachine.ready();
  const [one, two] = [subject.created(), subject.created()];
  assert.deepEqual(subject.codes(lock('k', one)), ['done']);
  assert.deepEqual(subject.codes(lock('k', two)), ['lockedByOther']);
  assert.deepEqual(subject.codes(lock('k', one, 2)), ['done'], 'the holder may write again');
  assert.equal(subject.record('k')?.lock?.takenCount, 1);
  assert.deepEqual(subject.codes(unlock('k', two)), ['notHolder']);
  assert.deepEqual(subject.codes(unlock('k', one)), ['done']);
  assert.deepEqual(subject.codes(lock('k', two)), ['done']);
  assert.deepEqual(subject.record('k')?.lock, { session: two, takenCount: 2, flags: '0'.repeat(16) });
});

test('an ended session cannot lock, and its keys are unlocked in one revision', () => {
  const subject = SessionMachine.ready();
  const id = subject.created();
  subject.batch(lock('b', id), lock('a', id));
  const { revision } = subject.machine;
  subject.end(id);
  assert.equal(subject.machine.revision, revision + 1);
  const events = subject.outputs.findLast((output) => output.kind === 'events');
  assert.deepEqual(events?.kind === 'events' && events.events.map(({ kind, record }) => [kind, record.key]), [
    ['put', 'a'],
    ['put', 'b'],
  ]);
  assert.equal(subject.record('a')?.lock?.session, NO_SESSION);
  assert.equal(subject.record('a')?.version, 2);
  assert.deepEqual(subject.codes(lock('a', id)), ['noSuchSession']);
});

test('a session can delete its keys when it ends, but not those that it has unlocked', () => {
  const subject = SessionMachine.ready();
  const id = subject.created({ atEnd: 'delete' });
  subject.batch(lock('held', id), lock('free', id));
  subject.batch(unlock('free', id));
  subject.end(id);
  assert.equal(subject.record('held'), undefined);
  assert.notEqual(subject.record('free'), undefined);
});

test('a put of any protocol leaves the lock to its holder, a deletion takes it away', () => {
  const subject = SessionMachine.ready();
  const [id, other] = [subject.created(), subject.created()];
  subject.batch(lock('k', id));
  subject.run(putCommand(key('k'), Uint8Array.of(9)));
  assert.deepEqual(subject.record('k')?.lock, { session: id, takenCount: 0, flags: '0'.repeat(16) });
  subject.batch(put('k', 8));
  assert.equal(subject.record('k')?.lock?.session, id);
  subject.run({
    module: 'keyspace',
    kind: 'deleteRange',
    span: { from: key('k'), to: undefined },
    previous: false,
  });
  assert.deepEqual(subject.codes(lock('k', other)), ['done']);
  subject.end(id);
  assert.equal(subject.record('k')?.lock?.session, other, 'the end of the former holder changes nothing');
});

test('C19 C20 the end of its lease ends a session, and the end of the session its lease', () => {
  const subject = SessionMachine.ready();
  const [one, two] = [subject.created({ leaseSeconds: 20 }), subject.created({ leaseSeconds: 20 })];
  subject.batch(lock('one', one), lock('two', two));
  const { revision } = subject.machine;
  const lease = subject.machine.lease(leaseOfSession(one))!;
  subject.run({
    module: 'leases',
    kind: 'revoke',
    id: lease.id,
    cause: 'expired',
    epoch: 1,
    grantNumber: lease.grantNumber,
  });
  assert.equal(subject.sessions.has(one), false);
  assert.equal(subject.record('one')?.lock?.session, NO_SESSION);
  assert.equal(subject.machine.revision, revision + 1);
  subject.end(two);
  assert.equal(subject.machine.lease(leaseOfSession(two)), undefined);
});

test('a key that hangs on the lease of the session that locked it changes once when both end', () => {
  const subject = SessionMachine.ready();
  const id = subject.created({ leaseSeconds: 20 });
  subject.batch(lock('k', id));
  subject.run(putCommand(key('k'), Uint8Array.of(1), { lease: leaseOfSession(id) }));
  subject.end(id);
  const events = subject.outputs.findLast((output) => output.kind === 'events');
  assert.deepEqual(events?.kind === 'events' && events.events.map(({ kind }) => kind), ['delete']);
});

test('a session is refused without its node or checks, and if an id is taken', () => {
  const subject = SessionMachine.ready();
  const reason = (options: Parameters<SessionMachine['create']>[0]): unknown => {
    const { result } = subject.create(options);
    return result.kind === 'sessionRefused' ? result.reason : result.kind;
  };
  assert.deepEqual(reason({ node: 'x' }), { code: 'nodeNotRegistered', node: 'x' });
  assert.deepEqual(reason({ nodeChecks: ['x'] }), { code: 'checkNotRegistered', check: 'x' });
  subject.sessions.useChecks({ hasNode: () => true, statusOf: () => 'critical' });
  assert.deepEqual(reason({}), { code: 'checkIsCritical', check: 'serfHealth' });
  assert.equal(reason({ nodeChecks: [] }), 'sessionCreated');
  const id = subject.created({ nodeChecks: [] });
  assert.deepEqual(reason({ nodeChecks: [], id }), { code: 'sessionExists', id });
  subject.run({ module: 'leases', kind: 'grant', id: leaseId('0'.repeat(15).concat('f')), ttlSeconds: 5 });
  const taken = '0'.repeat(15).concat('f').repeat(2) as typeof id;
  assert.deepEqual(reason({ nodeChecks: [], id: taken, leaseSeconds: 20 }), {
    code: 'sessionExists',
    id: taken,
  });
});

test('a check that turns critical ends the sessions that depend on it', () => {
  const subject = SessionMachine.ready();
  subject.sessions.useChecks({ hasNode: () => true, statusOf: () => 'passing' });
  const ids = [
    subject.created({ nodeChecks: ['web'] }),
    subject.created({ nodeChecks: [], serviceChecks: ['web'] }),
    subject.created({ nodeChecks: [] }),
    subject.created({ nodeChecks: ['web'], node: 'other' }),
  ];
  subject.batch(...ids.map((id, at) => lock(`k${at}`, id)));
  const changed: string[] = [];
  const noSteps = [].values();
  const entry = {
    deleteKeys: () => noSteps,
    unlockKeys: (keys: readonly string[]) => {
      changed.push(...keys);
      return noSteps;
    },
  } as unknown as Parameters<typeof subject.sessions.endOfCheck>[0];
  for (const _ of subject.sessions.endOfCheck(entry, 'm1', 'web'));
  assert.deepEqual(changed, ['k0', 'k1']);
  assert.deepEqual(
    ids.map((id) => subject.sessions.has(id)),
    [false, false, true, true],
  );
});

test('no client locks a key for the lock-delay of the session that lost it; an unlocked key has none', () => {
  const subject = SessionMachine.ready();
  let nowMs = 1000;
  const delays = new LockDelays(subject.sessions, () => nowMs);
  const id = subject.created({ lockDelayNs: 5e9 });
  subject.batch(lock('lost', id), lock('given', id));
  subject.batch(unlock('given', id));
  subject.end(id);
  assert.equal(delays.isDelayed(key('lost')), true);
  assert.equal(delays.isDelayed(key('given')), false);
  nowMs += 5000;
  assert.equal(delays.isDelayed(key('lost')), false);
});

test('a lock that was asked for before its member knew of a lock-delay has no effect', () => {
  const subject = SessionMachine.ready();
  const [id, next] = [subject.created({ lockDelayNs: 5e9 }), subject.created()];
  subject.batch(lock('k', id));
  const knownDelays = subject.sessions.delayCount;
  subject.end(id);
  const late = { module: 'batches', kind: 'run', operations: [lock('k', next)], knownDelays } as const;
  assert.equal(subject.run(late)[0]?.kind, 'lockDelayUnknown');
  assert.equal(subject.record('k')?.lock?.session, NO_SESSION);
  assert.equal(subject.run({ ...late, operations: [put('k')] })[0]?.kind, 'batch', 'others do not care');
});

test('after a snapshot with delays that it did not see, a member gives no locks for the longest of them', () => {
  const subject = SessionMachine.ready();
  let nowMs = 0;
  const delays = new LockDelays(subject.sessions, () => nowMs);
  const id = subject.created({ lockDelayNs: 5e9 });
  subject.restoreInPlace(1000);
  assert.equal(delays.isDelayed(key('k')), false, 'there was no delay yet');
  subject.batch(lock('k', id));
  const other = new SessionMachine();
  other.log.push(...subject.log);
  other.crash();
  subject.end(id);
  const late = new LockDelays(other.sessions, () => nowMs);
  other.log.push(...subject.log.slice(other.log.length));
  other.restoreInPlace(1000);
  assert.equal(late.isDelayed(key('any other')), true);
  nowMs += 5000;
  assert.equal(late.isDelayed(key('any other')), false);
});

test('S8 sessions and locks are the same after a crash and a move by image', () => {
  const subject = SessionMachine.ready();
  const [one, two] = [
    subject.created({ leaseSeconds: 20, ttl: '10s', name: 'é' }),
    subject.created({ lockDelayNs: 1e9 }),
  ];
  subject.batch(lock('a', one), lock('b', two), lock('c', two));
  subject.batch(remove('c'));
  subject.end(subject.created({ lockDelayNs: 5 }));
  const seen = (): unknown => [
    subject.machine.stateHash(),
    [...subject.sessions.list()],
    subject.sessions.index,
    subject.sessions.delayCount,
  ];
  const before = seen();
  subject.machine.persist(() => {});
  subject.crash();
  assert.deepEqual(seen(), before);
  subject.moveByImage(100);
  assert.deepEqual(seen(), before);
  subject.end(two);
  assert.equal(subject.record('b')?.lock?.session, NO_SESSION, 'its keys are still known');
});

test('S9 a cluster of the last release refuses sessions and batches', () => {
  const subject = new SessionMachine();
  const { result } = subject.create();
  assert.equal(result.kind === 'failure' && result.reason.code, 'clusterVersionTooLow');
});

test('a node has its sessions in the order of their creation, also after a restore', () => {
  const subject = SessionMachine.ready();
  const [one, two, three] = [subject.created(), subject.created(), subject.created()];
  const idsOn = (node: string) => Array.from(subject.sessions.list(node), ({ id }) => id);
  subject.end(two);
  assert.deepEqual([idsOn('M1'), idsOn('m2')], [[one, three], []]);
  subject.restoreInPlace(100);
  assert.deepEqual(idsOn('m1'), [one, three]);
  subject.end(one);
  assert.equal(subject.sessions.hasAnyOn('m1'), true);
  subject.end(three);
  assert.equal(subject.sessions.hasAnyOn('m1'), false);
});
