/** The gate, with a log and a probe that the test moves by hand (docs/internals/spec/postgres.md). */
import assert from 'node:assert/strict';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { AnswerGate, type Probed } from '../../../src/capabilities/postgres/replication/gate.ts';
import { GatedStream } from '../../../src/capabilities/postgres/replication/gated-stream.ts';
import { QUORUM_WAIT_MS } from '../../../src/capabilities/postgres/settings/limits.ts';
import { message } from '../../../src/capabilities/postgres/wire/messages.ts';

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
    questions,
    verdicts,
    hold(name: string, expectsWal = true) {
      gate.hold((mayPass) => verdicts.push(mayPass ? name : `not ${name}`), expectsWal);
      return nextTurn();
    },
    async probed(lsn: number, recorded?: Promise<void>) {
      while (probes.length === 0) await nextTurn();
      probes.shift()!({ lsn, recorded });
      return nextTurn();
    },
    accept(lsn: number) {
      reign.acceptedLsn = lsn;
      for (const listener of reign.onAccepted) listener();
    },
  };
}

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

test('PG1 a quorum that is asked during the probe does not replace the probe', async () => {
  const { hold, probed, accept, verdicts, questions } = world();
  await hold('read', false);
  questions[0]!(true);
  await probed(200);
  assert.equal(verdicts.join(), '');
  accept(200);
  assert.equal(verdicts.join(), 'read');
});

test('PG1 only the answer to a plain BEGIN passes at once, and it overtakes nothing', async () => {
  const answer = (tag: string) => Buffer.concat([message('C', tag), message('Z', Buffer.from('T'))]);
  const passes = async (sql: string, ...tags: string[]): Promise<boolean> => {
    const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
    const session = new GatedStream(socket, world().gate);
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

test('answers pass in order when their rounds are confirmed out of order', async () => {
  const { hold, probed, verdicts, questions } = world();
  for (const name of ['first', 'second']) {
    await hold(name);
    await probed(100);
  }
  questions[1]!(true);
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
