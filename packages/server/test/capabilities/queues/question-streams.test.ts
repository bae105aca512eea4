/** The stream between a member and a host, over real sockets. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { memberId } from '@synod/consensus';
import { until } from '@synod/network/test/until.ts';
import { ANSWER_MS_MAX, UNSENT_BYTES_MAX } from '../../../src/capabilities/queues/model/limits.ts';
import {
  answerQuestions,
  QuestionStreams,
} from '../../../src/capabilities/queues/streams/question-streams.ts';
import type { WaitingClient } from '../../../src/host/own-calls.ts';

const HOST = memberId('0000000000000001');

/** The host gives each question back, and never answers one with `waits`. */
async function echoingHost(context: TestContext) {
  const accepted: Socket[] = [];
  const waiting: WaitingClient[] = [];
  const server = createServer((stream) => {
    accepted.push(stream.on('error', () => {}));
    answerQuestions<object>(stream, async (output, client) => {
      if ('waits' in output) await new Promise(() => waiting.push(client));
      return { kind: 'answered', output, leader: 'a' };
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => {
    server.close();
    for (const stream of accepted) stream.destroy();
  });
  const open = async (): Promise<Socket> => {
    const stream = connect((server.address() as AddressInfo).port, '127.0.0.1');
    await once(stream, 'connect');
    return stream.on('error', () => {});
  };
  const silent = new Set<string>();
  const streams = new QuestionStreams({ open, isSilent: (host) => silent.has(host) }, 'queues');
  return { streams, silent, open, accepted, waiting, server };
}

test('questions of all sizes share one stream, and their bytes come back unchanged', async (context) => {
  const { streams, accepted } = await echoingHost(context);
  const questions = [0, 1, 3_000_000, 7, 70_000].map((bytes) => ({
    text: '\0\xff\ud800é',
    list: [{ content: randomBytes(bytes) }, randomBytes(2)],
  }));
  assert.deepEqual(
    await Promise.all(questions.map((question) => streams.ask(HOST, question))),
    questions.map((output) => ({ kind: 'answered', output, leader: 'a' })),
  );
  assert.equal(accepted.length, 1);
});

test('H8 a broken stream hangs up its clients, and only a question that never left has not begun', async (context) => {
  const { streams, accepted, waiting, server } = await echoingHost(context);
  const asked = streams.ask(HOST, { waits: true });
  const client = await until(() => waiting[0]);
  server.close();
  accepted[0]!.destroy();
  assert.deepEqual(await asked, { kind: 'lost' });
  await until(() => client.isGone, { withinMs: 10_000 });
  const unreachable = new QuestionStreams(
    { open: () => Promise.reject(new Error('refused')), isSilent: () => false },
    'queues',
  );
  assert.deepEqual(await unreachable.ask(HOST, {}), { kind: 'notBegun' });
});

test('a silent host is given up with its open questions, and gets new ones when it answers again', async (context) => {
  const { streams, silent, waiting } = await echoingHost(context);
  const asked = streams.ask(HOST, { waits: true });
  await until(() => waiting[0]);
  silent.add(HOST);
  assert.deepEqual(await streams.ask(HOST, {}), { kind: 'notBegun' });
  assert.deepEqual(await Promise.race([asked, delay(ANSWER_MS_MAX / 2, 'waits', { ref: false })]), {
    kind: 'lost',
  });
  silent.clear();
  assert.equal((await streams.ask(HOST, {})).kind, 'answered');
});

test('a question does not wait for a stream to a host that falls silent', async (context) => {
  const { open } = await echoingHost(context);
  const opening = Promise.withResolvers<Socket>();
  let isSilent = false;
  const streams = new QuestionStreams({ open: () => opening.promise, isSilent: () => isSilent }, 'queues');
  const asked = streams.ask(HOST, {});
  isSilent = true;
  assert.deepEqual(await asked, { kind: 'notBegun' });
  const late = await open();
  opening.resolve(late);
  await once(late, 'close');
});

test('a member queues only so many bytes for a host', async (context) => {
  const { streams } = await echoingHost(context);
  const content = Buffer.alloc(UNSENT_BYTES_MAX / 2);
  const replies = await Promise.all([1, 2, 3].map(() => streams.ask(HOST, { content })));
  assert.deepEqual(
    replies.map((reply) => (reply.kind === 'failed' ? reply.name : reply.kind)),
    ['answered', 'answered', 'RequestThrottled'],
  );
});

test('bytes that are no frame end their stream, and no other', async (context) => {
  const { streams, open } = await echoingHost(context);
  await streams.ask(HOST, {});
  for (const hex of [
    'ffffffff',
    '00000000',
    '0000000e00000000010000000178',
    '0000000f0900000001000000027b7d',
  ]) {
    const stream = await open();
    stream.resume().write(Buffer.from(hex.padEnd(26, '0'), 'hex'));
    await until(() => stream.destroyed);
  }
  assert.equal((await streams.ask(HOST, {})).kind, 'answered');
});
