/**
 * Links between members over real sockets: what arrives, what is dropped, and what happens when they break (N1–N4,
 * N9–N12).
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { RecordedEvents } from '@synod/network/test/recorded-events.ts';
import { frameHead } from '../../src/transport/frames.ts';
import { ANSWER_BYTES } from '../../src/transport/handshake.ts';
import { FRAME_BYTES_MAX, LANE_QUEUE_BYTES_MAX } from '../../src/transport/limits.ts';
import {
  A,
  answerHello,
  B,
  bareConnection,
  C,
  connectedPair,
  framesOn,
  helloOf,
  isConnected,
  LIFE,
  listeningMember,
  stubListener,
} from './transport-members.ts';

const LIMIT = { timeout: 300_000 };
const MEGABYTE = new Uint8Array(1024 * 1024);
const text = (value: string): Uint8Array => Buffer.from(value);

test('N1 frames of one lane arrive in the order in which they were sent', LIMIT, async (t) => {
  const [a, b] = await connectedPair(t);
  const sent: string[] = [];
  for (let i = 0; i < 2_000; i++) {
    a.transport.send(B, i % 3 === 0 ? 'forward' : 'consensus', text(`${i}`));
    sent.push(`${i}`);
    if (i % 500 === 0) await new Promise((resolve) => setImmediate(resolve));
  }
  await b.events.until((event) => event.kind === 'received', sent.length);
  const received = b.events.all.flatMap((event) => (event.kind === 'received' ? [event] : []));
  // Both lanes share a connection, so here even their common order is kept.
  assert.deepEqual(
    received.map((event) => event.text),
    sent,
  );
  assert.ok(
    received.every(
      ({ from, lane, text: number }) => from === A && (lane === 'forward') === (Number(number) % 3 === 0),
    ),
  );
});

test('N2 urgent messages pass snapshots that the peer does not read', LIMIT, async (t) => {
  const prompt = new RecordedEvents<string>();
  const address = await stubListener(t, (socket) =>
    answerHello(socket, { kind: 'welcome' }, ({ kind }) => {
      if (kind === 'bulk') socket.pause();
      else
        socket.on(
          'data',
          framesOn('consensus', (frame) => prompt.push(frame)),
        );
    }),
  );
  const a = await listeningMember(t, A, { peers: new Map([[B, [address]]]) });
  a.transport.start(LIFE);
  await a.events.until(isConnected);
  // The two connections open one after the other. Chunks are accepted once the second is open.
  while (!t.signal.aborted && a.transport.queuedBytes(B, 'snapshot') === 0) {
    a.transport.send(B, 'snapshot', MEGABYTE);
    await new Promise((resolve) => setImmediate(resolve));
  }
  for (let i = 0; i < 6; i++) a.transport.send(B, 'snapshot', MEGABYTE);
  a.transport.send(B, 'consensus', text('heartbeat'));
  assert.equal(await prompt.until(() => true), 'heartbeat');
  assert.ok(a.transport.queuedBytes(B, 'snapshot') > 2 * MEGABYTE.length, 'the chunks still wait');
});

test(
  'N3 a broken link is reported once and reopened, and frames sent meanwhile are dropped and counted',
  LIMIT,
  async (t) => {
    const sockets: Socket[] = [];
    const address = await stubListener(t, (socket) =>
      answerHello(socket, { kind: 'welcome' }, ({ kind }) => {
        if (kind === 'prompt') sockets.push(socket);
      }),
    );
    const a = await listeningMember(t, A, { peers: new Map([[B, [address]]]) });
    a.transport.start(LIFE);
    await a.events.until(isConnected);
    sockets[0]!.destroy();
    await a.events.until(({ kind }) => kind === 'unreachable');
    assert.equal(a.transport.traffic()[0]!.connectedSinceMs, undefined);
    a.transport.send(B, 'consensus', text('lost'));
    assert.equal(a.transport.traffic()[0]!.framesDropped, 1);
    await a.events.until(isConnected, 2);
    const frames = new RecordedEvents<string>();
    sockets[1]!.on(
      'data',
      framesOn('consensus', (frame) => frames.push(frame)),
    );
    a.transport.send(B, 'consensus', text('arrives'));
    assert.equal(await frames.until(() => true), 'arrives');
    assert.deepEqual(
      a.events.all.map(({ kind }) => kind),
      ['connected', 'disconnected', 'unreachable', 'connected'],
    );
  },
);

test(
  'N3 a peer that connects is connected to at once, however long the delay would have been',
  LIMIT,
  async (t) => {
    const never = { reconnectFirstMs: 3_600_000, reconnectLastMs: 3_600_000 };
    const b = await listeningMember(t, B, { peers: new Map([[A, []]]) });
    const refusing = await stubListener(t, (socket) => socket.destroy());
    // The first attempt fails. The second one, an hour later, would reach B.
    const a = await listeningMember(t, A, { peers: new Map([[B, [refusing, b.address]]]), timing: never });
    a.transport.start(LIFE);
    while (!t.signal.aborted && a.events.count(isConnected) === 0) {
      const fromB = bareConnection(t, a.address);
      fromB.socket.write(helloOf(B, A));
      await fromB.firstBytes;
    }
    a.transport.send(B, 'consensus', text('found'));
    await b.events.until(({ kind }) => kind === 'received');
  },
);

test('N4 queues are limited: each lane drops and counts frames above its own limit', LIMIT, async (t) => {
  const address = await stubListener(t, (socket) =>
    answerHello(socket, { kind: 'welcome' }, () => socket.pause()),
  );
  const a = await listeningMember(t, A, { peers: new Map([[B, [address]]]) });
  a.transport.start(LIFE);
  await a.events.until(isConnected);
  // Far more than the kernel's buffers hold.
  for (let i = 0; i < 60; i++) {
    a.transport.send(B, 'call', MEGABYTE);
    await new Promise((resolve) => setImmediate(resolve));
  }
  const queued = a.transport.queuedBytes(B, 'call');
  assert.ok(queued <= LANE_QUEUE_BYTES_MAX.call + 1024, `${queued} bytes wait`);
  assert.ok(queued > LANE_QUEUE_BYTES_MAX.call / 2, 'the peer does not read');
  const { framesDropped } = a.transport.traffic()[0]!;
  assert.ok(framesDropped > 30, `${framesDropped} dropped`);
  a.transport.send(B, 'consensus', text('heartbeat'));
  assert.equal(a.transport.traffic()[0]!.framesDropped, framesDropped, 'consensus messages still find room');
});

test('N8 a frame that is too long for any peer is not sent', LIMIT, async (t) => {
  const [a, b] = await connectedPair(t);
  a.transport.send(B, 'consensus', new Uint8Array(FRAME_BYTES_MAX));
  assert.equal(a.transport.traffic()[0]!.framesDropped, 1);
  a.transport.send(B, 'consensus', text('the link goes on'));
  await b.events.until(({ kind }) => kind === 'received');
  assert.equal(
    b.events.count(({ kind }) => kind === 'refused'),
    0,
  );
});

test('N9 a peer that accepts no connections is reached on the links that it made', LIMIT, async (t) => {
  const nobody = await stubListener(t, (socket) => socket.destroy());
  const b = await listeningMember(t, B, { peers: new Map([[A, [nobody]]]) });
  const a = await listeningMember(t, A, { peers: new Map([[B, [b.address]]]) });
  b.transport.start(LIFE);
  b.transport.send(A, 'consensus', text('lost'));
  assert.equal(b.transport.traffic()[0]!.framesDropped, 1);
  a.transport.start(LIFE);
  await Promise.all([a.events.until(isConnected), b.events.until(isConnected)]);
  assert.ok(b.transport.isWelcomeAt(A));
  a.transport.send(B, 'consensus', text('there'));
  await b.events.until((event) => event.kind === 'received' && event.text === 'there');
  for (const lane of ['consensus', 'forward', 'call', 'snapshot'] as const) {
    // Snapshots have their own link, which may open later.
    const arrived = a.events.until((event) => event.kind === 'received' && event.lane === lane);
    const again = setInterval(() => b.transport.send(A, lane, text('back')), 5);
    await arrived;
    clearInterval(again);
  }
  const { connectedSinceMs, bytesSent } = b.transport.traffic()[0]!;
  assert.ok(connectedSinceMs !== undefined && bytesSent > 0);

  await a.transport.close();
  await b.events.until(({ kind }) => kind === 'unreachable');
  assert.equal(b.transport.traffic()[0]!.connectedSinceMs, undefined);
  assert.equal(
    b.events.count(({ kind }) => kind === 'disconnected'),
    1,
  );
});

test(
  'N9 if two members can connect to each other, nothing is lost when one of the links breaks',
  LIMIT,
  async (t) => {
    const sockets: Socket[] = [];
    const b = await listeningMember(t, B, { peers: new Map([[A, []]]) });
    // Between A and B, so that the test can cut the connection that A made.
    const between = await stubListener(t, (socket) => {
      const onward = connect(b.address.port, '127.0.0.1');
      onward.on('error', () => undefined);
      socket.pipe(onward).pipe(socket);
      socket.on('close', () => onward.destroy());
      sockets.push(socket);
    });
    const never = { reconnectFirstMs: 3_600_000, reconnectLastMs: 3_600_000 };
    const a = await listeningMember(t, A, { peers: new Map([[B, [between]]]), timing: never });
    a.transport.start(LIFE);
    b.transport.start(LIFE);
    b.transport.setPeers(new Map([[A, [a.address]]]));
    await Promise.all([a.events.until(isConnected), b.events.until(isConnected)]);
    while (!t.signal.aborted && sockets.length < 2) await new Promise((resolve) => setImmediate(resolve));
    for (const socket of sockets) socket.destroy();
    await a.events.until(({ kind }) => kind === 'unreachable');
    const arrived = b.events.until((event) => event.kind === 'received' && event.text === 'still here');
    const again = setInterval(() => a.transport.send(B, 'consensus', text('still here')), 5);
    await arrived;
    clearInterval(again);
  },
);

test('N9 a member of an earlier release is sent nothing that it does not read', LIMIT, async (t) => {
  const b = await listeningMember(t, B, { peers: new Map([[A, []]]) });
  b.transport.start(LIFE);
  const old = bareConnection(t, b.address);
  const introduction = Buffer.from('http://a.test:2380');
  const ping = Buffer.alloc(8, 'p');
  old.socket.write(helloOf(A, B));
  old.socket.write(Buffer.concat([frameHead('introduction', [introduction]), introduction]));
  await b.events.until(({ kind }) => kind === 'introduced');
  b.transport.send(A, 'consensus', text('to nobody'));
  old.socket.write(Buffer.concat([frameHead('ping', [ping]), ping]));
  const pong = Buffer.concat([frameHead('pong', [ping]), ping]);
  while (old.received().length < ANSWER_BYTES + pong.length) await once(old.socket, 'data');
  assert.deepEqual(old.received().subarray(ANSWER_BYTES), pong);
  assert.equal(b.transport.traffic()[0]!.framesDropped, 1);
});

test('N10 the new connection of a restarted member replaces its old one', LIMIT, async (t) => {
  const b = await listeningMember(t, B, { peers: new Map([[A, []]]) });
  const first = bareConnection(t, b.address);
  first.socket.write(helloOf(A, B));
  await first.firstBytes;
  const bulk = bareConnection(t, b.address);
  bulk.socket.write(helloOf(A, B, { kind: 'bulk' }));
  await bulk.firstBytes;
  const second = bareConnection(t, b.address);
  second.socket.write(helloOf(A, B));
  await second.firstBytes;
  await first.closed;
  assert.equal(bulk.socket.destroyed, false, 'the other kind of link stays open');
  assert.equal(second.socket.destroyed, false);
  assert.equal(
    b.events.count(({ kind }) => kind === 'refused'),
    0,
  );
});

test('N11 a link without answers to pings is closed', LIMIT, async (t) => {
  // Reads everything and answers no ping.
  const address = await stubListener(t, (socket) =>
    answerHello(socket, { kind: 'welcome' }, () => socket.resume()),
  );
  const timing = { pingIntervalMs: 10, silenceMaxMs: 50 };
  const a = await listeningMember(t, A, { peers: new Map([[B, [address]]]), timing });
  a.transport.start(LIFE);
  await a.events.until(({ kind }) => kind === 'unreachable');
});

test('N11 a link with answers to pings stays open', LIMIT, async (t) => {
  const [a, b] = await connectedPair(t, { pingIntervalMs: 5, silenceMaxMs: 60 });
  const before = a.transport.traffic()[0]!.bytesSent;
  // More than ten times the allowed silence, counted in pings rather than in time.
  while (!t.signal.aborted && a.transport.traffic()[0]!.bytesSent < before + 100 * 19)
    await new Promise((resolve) => setTimeout(resolve, 5));
  assert.equal(
    a.events.count(({ kind }) => kind === 'disconnected'),
    0,
  );
  assert.equal(
    b.events.count(({ kind }) => kind === 'disconnected'),
    0,
  );
});

test('N12 a transport closes soon, even if a peer never reads what is queued', LIMIT, async (t) => {
  const address = await stubListener(t, (socket) =>
    answerHello(socket, { kind: 'welcome' }, () => socket.pause()),
  );
  const silent = await stubListener(t, () => {});
  const a = await listeningMember(t, A, {
    peers: new Map([
      [B, [address]],
      [C, [silent]],
    ]),
  });
  a.transport.start(LIFE);
  await a.events.until(isConnected);
  for (let i = 0; i < 40; i++) a.transport.send(B, 'consensus', MEGABYTE);
  await a.transport.close();
  assert.equal(
    a.events.count(({ kind }) => kind === 'unreachable'),
    0,
    "a link closed by this side is not reported as the peer's fault",
  );
});

test('N12 frames sent right before closing still leave', LIMIT, async (t) => {
  const [a, b] = await connectedPair(t);
  a.transport.send(B, 'consensus', text('last words'));
  await a.transport.close();
  await b.events.until((event) => event.kind === 'received' && event.text === 'last words');
});
