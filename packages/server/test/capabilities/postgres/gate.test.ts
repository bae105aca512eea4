/** The gate, with a log and a probe that the test moves by hand (docs/internals/spec/postgres.md). */
import assert from 'node:assert/strict';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { setTimeout as delay, setImmediate as nextTurn } from 'node:timers/promises';
import { GATHER_MS, QUORUM_WAIT_MS, RETRY_FIRST_MS } from '@synod/coordination/postgres/limits.ts';
import { AnswerGate, type Probed } from '../../../src/capabilities/postgres/replication/gate.ts';
import { GatedStream } from '../../../src/capabilities/postgres/replication/gated-stream.ts';
import { message } from '../../../src/capabilities/postgres/wire/messages.ts';

/** Resolves after the gate's running timers of up to this length, and the jobs that they defer. */
const afterTimers = (lengthMs: number) => delay(lengthMs).then(() => nextTurn());

function world() {
  const probes: ((probed: Probed) => void)[] = [];
  const questions: ((isConfirmed: boolean) => void)[] = [];
  const verdicts: string[] = [];
  const reign = {
    acceptedLsn: 100,
    proposedLsn: 100,
    onAccepted: new Set<() => void>(),
    confirm: questions.push.bind(questions),
  };
  const gate = new AnswerGate(reign, () => new Promise((resolve) => probes.push(resolve)));
  return {
    gate,
    reign,
    probes,
    questions,
    verdicts,
    hold(name: string) {
      gate.hold((mayPass) => verdicts.push(mayPass ? name : `not ${name}`));
      return nextTurn();
    },
    /** @param seenLsn what the lookout says */
    answer(name: string, seenLsn: number, since = gate.now()) {
      gate.lookout = { look: () => seenLsn, endsInCommit: true };
      gate.holdAnswer((mayPass) => verdicts.push(mayPass ? name : `not ${name}`), since);
      return nextTurn();
    },
    async probed(lsn: number, recorded?: Promise<void>) {
      await afterTimers(GATHER_MS);
      probes.shift()!({ lsn, recorded });
      return nextTurn();
    },
    accept(lsn: number) {
      reign.acceptedLsn = lsn;
      for (const listener of reign.onAccepted) listener();
    },
  };
}

/** A gate whose first probe is done, at position 110. */
async function warmWorld() {
  const warm = world();
  await warm.answer('first', 0);
  await warm.probed(110);
  warm.reign.proposedLsn = 110;
  warm.accept(110);
  assert.deepEqual(warm.verdicts.splice(0), ['first']);
  return warm;
}

const idleSocket = () => new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });

test('PG14 an answer needs no probe if there is nothing new, but waits behind a commit that an earlier look has seen', async () => {
  const { answer, probed, probes, accept, verdicts, questions } = await warmWorld();
  await answer('quiet', 0);
  questions[0]!(true);
  assert.deepEqual([verdicts.join(), probes.length], ['quiet', 0]);
  await answer('commit', 200);
  await answer('read', 0);
  await probed(300);
  accept(199);
  assert.equal(verdicts.join(), 'quiet');
  accept(200);
  assert.equal(verdicts.join(), 'quiet,commit,read');
});

test('PG14 a commit whose answer was refused still holds up later answers', async () => {
  const { gate, answer, probed, accept, verdicts, questions } = await warmWorld();
  await answer('commit', 200);
  await probed(200);
  gate.expire(performance.now() + QUORUM_WAIT_MS);
  await answer('read', 0);
  for (const question of questions) question(true);
  assert.equal(verdicts.join(), 'not commit');
  await probed(200);
  accept(200);
  assert.equal(verdicts.join(), 'not commit,read');
});

test('PG2 a question counts only for requests that arrived before it was asked', async () => {
  const { gate, answer, verdicts, questions } = await warmWorld();
  const early = gate.now();
  gate.expectAnswer();
  const late = gate.now();
  questions[0]!(true);
  await answer('early', 0, early);
  await answer('late', 0, late);
  assert.equal(verdicts.join(), 'early');
  questions[1]!(true);
  assert.equal(verdicts.join(), 'early,late');
});

test('PG2 PG14 the question at a request is not enough for a slow answer, nor for a session that reads WAL', async (context) => {
  let nowMs = 0;
  context.mock.method(performance, 'now', () => nowMs);
  const passes = async (tookMs: number, revealsWal: boolean): Promise<boolean> => {
    const { gate, questions } = await warmWorld();
    const socket = idleSocket();
    const session = new GatedStream(socket, gate, { revealsWal });
    session.write(message('Q', 'select pg_advisory_lock(1)'));
    questions[0]!(true);
    nowMs += tookMs;
    socket.push(message('C', 'SELECT 1'));
    await nextTurn();
    return session.readableLength > 0;
  };
  assert.deepEqual(
    [await passes(1, false), await passes(500, false), await passes(1, true)],
    [true, false, false],
  );
});

test('PG11 an answer waits for the record of the slots', async () => {
  const { hold, probed, accept, verdicts } = world();
  const record = Promise.withResolvers<void>();
  await hold('created');
  await probed(110, record.promise);
  accept(110);
  assert.deepEqual(verdicts, []);
  record.resolve();
  await nextTurn();
  assert.deepEqual(verdicts, ['created']);
});

test('PG1 an answer waits for the WAL of a probe that began after it', async () => {
  const { hold, probed, accept, verdicts } = world();
  await hold('first');
  await hold('second');
  await probed(200);
  accept(199);
  assert.equal(verdicts.join(), '');
  accept(200);
  assert.equal(verdicts.join(), 'first');
  await probed(300);
  accept(300);
  assert.equal(verdicts.join(), 'first,second');
});

test('PG2 WAL that was proposed before an answer does not prove the reign', async () => {
  const { hold, probed, accept, verdicts, questions, reign } = world();
  reign.proposedLsn = 200;
  await hold('read');
  await probed(200);
  accept(200);
  assert.equal(verdicts.join(), '');
  questions[0]!(true);
  assert.equal(verdicts.join(), 'read');
});

test('PG1 a quorum that is asked at the request does not replace the probe', async () => {
  const { gate, answer, probed, accept, verdicts, questions } = world();
  const since = gate.now();
  gate.expectAnswer();
  await answer('read', Number.POSITIVE_INFINITY, since);
  questions[0]!(true);
  await probed(200);
  assert.equal(verdicts.join(), '');
  accept(200);
  assert.equal(verdicts.join(), 'read');
});

test('PG1 only the answer to a plain BEGIN passes at once, and it overtakes nothing', async () => {
  const answer = (tag: string) => Buffer.concat([message('C', tag), message('Z', Buffer.from('T'))]);
  const passes = async (sql: string, ...tags: string[]): Promise<boolean> => {
    const socket = idleSocket();
    const session = new GatedStream(socket, world().gate, { revealsWal: false });
    for (const tag of tags) {
      session.write(message('Q', sql));
      socket.push(answer(tag));
      await nextTurn();
    }
    return session.readableLength > 0;
  };
  assert.equal(await passes('BEGIN;', 'BEGIN'), true);
  assert.equal(await passes('table t', 'BEGIN'), false);
  assert.equal(await passes('begin', 'COMMIT', 'BEGIN'), false);
});

test('a question that fails is asked again, and the new one counts for all earlier answers', async () => {
  const { hold, probed, verdicts, questions } = world();
  for (const name of ['first', 'second']) {
    await hold(name);
    await probed(100);
  }
  for (const question of questions.splice(0)) question(false);
  await afterTimers(RETRY_FIRST_MS);
  assert.equal(verdicts.join(), '');
  questions[0]!(true);
  assert.equal(verdicts.join(), 'first,second');
});

test('an answer that has waited too long never passes, nor does any after the gate is closed', async () => {
  const { gate, hold, probed, accept, verdicts } = world();
  const startMs = performance.now();
  await hold('late');
  await probed(200);
  assert.equal(gate.expire(startMs + QUORUM_WAIT_MS - 1), false);
  assert.equal(gate.expire(performance.now() + QUORUM_WAIT_MS), true);
  accept(200);
  gate.close();
  await hold('later');
  assert.equal(verdicts.join(), 'not late,not later');
});
