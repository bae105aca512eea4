/**
 * Each limit, and what happens when it is exceeded. Names are those of limits.ts; the attacks are those of
 * docs/internals/spec/http2.md.
 */

import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { PROBE_PAYLOAD } from '../../src/http2/bandwidth-probe.ts';
import { ERROR_CODE, FLAG, FRAME, PREFACE, SETTING } from '../../src/http2/frames.ts';
import { encodeStateless, type FieldPair } from '../../src/http2/hpack/encoder.ts';
import {
  CLOSED_STREAMS_REMEMBERED,
  CROWDED_TURN_BYTES,
  OVERHEAD_PAUSE_MS_MIN,
  PROBE_DATA_BYTES_MIN,
  PROBE_WAIT_MS_MAX,
  SERVER_LIMITS,
  STALLED_TICKS,
  TURN_CONNECTIONS_MAX,
} from '../../src/http2/limits.ts';
import { createHttp2Listener } from '../../src/http2/listener.ts';
import { OVERHEAD_MICROSECONDS } from '../../src/http2/read-gate.ts';
import type { Http2Stream } from '../../src/http2/stream.ts';
import { TURN_REQUESTS_MAX } from '../../src/sockets/fair-turns.ts';
import { until } from '../until.ts';
import {
  data,
  FakeSocket,
  frame,
  handlerOf,
  head,
  RawPeer,
  request,
  rstStream,
  settingsFrame,
  windowUpdate,
} from './raw-peer.ts';

const ANSWER = encodeStateless([[':status', '200']]);
const GOOD_REQUEST: readonly FieldPair[] = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/'],
];
const END = FLAG.endStream;

/** The frames of an attack, one set for each step. */
type Attack = (step: number) => Buffer[];

/** Every known kind of flood, with what must happen before it begins. */
const FLOODS: Readonly<Record<string, { readonly attack: Attack; readonly before?: Buffer[] }>> = {
  'rapid reset (CVE-2023-44487)': {
    attack: (step) => [request(2 * step + 1), rstStream(2 * step + 1, ERROR_CODE.cancel)],
  },
  'the peer makes us reset (CVE-2025-8671)': {
    attack: (step) => [request(2 * step + 1), windowUpdate(2 * step + 1, 0)],
  },
  'malformed requests': { attack: (step) => [head(2 * step + 1, FLAG.endHeaders, [[':method', 'GET']])] },
  'SETTINGS (CVE-2019-9515)': {
    attack: (step) => [settingsFrame([[SETTING.initialWindowSize, 1000 + (step % 2)]])],
  },
  'PING (CVE-2019-9512)': { attack: () => [frame(FRAME.ping, 0, 0, 'attack!!')] },
  'empty DATA (CVE-2019-9518)': { attack: () => [data(1, '')], before: [request(1)] },
  'DATA of padding': { attack: () => [frame(FRAME.data, FLAG.padded, 1, '\x02\0\0')], before: [request(1)] },
  'PRIORITY (CVE-2019-9513)': { attack: () => [frame(FRAME.priority, 0, 7, Buffer.alloc(5))] },
  'unknown types': { attack: () => [frame(99, 0, 7, 'x')] },
  WINDOW_UPDATE: { attack: () => [windowUpdate(0, 1)] },
  'frames of closed streams': {
    attack: () => [windowUpdate(1, 1)],
    before: [request(1), rstStream(1, 8)],
  },
};

describe('overhead: a flood is read more slowly and does not end the connection', () => {
  const limits = { overhead: { burstMs: 1, share: 0.1 } };
  const keepalive = { pingIntervalMsMin: 0, pingWithoutStream: true };

  for (const [name, { attack, before = [] }] of Object.entries(FLOODS))
    it(name, () => {
      const peer = new RawPeer({ limits, keepalive }).greet();
      peer.send(...before);
      let steps = 0;
      while (peer.pauses === 0 && steps < 20_000) peer.send(...attack(steps++));
      assert.equal(peer.pauses, 1, 'it is paused');
      assert.ok(peer.socket.isPaused());
      peer.send(frame(FRAME.headers, FLAG.endHeaders | END, 99_999, encodeStateless(GOOD_REQUEST)));
      assert.notEqual(peer.streams.at(-1)?.stream.id, 99_999, 'what comes meanwhile waits');
      peer.pass(OVERHEAD_PAUSE_MS_MIN);
      assert.equal(peer.end, undefined);
      assert.equal(peer.streams.at(-1)!.stream.id, 99_999);
      assert.ok(!peer.socket.isPaused());
    });

  it('any mixture of floods gets the configured share of the processor', () => {
    const peer = new RawPeer({ limits: { overhead: { burstMs: 5, share: 0.1 } }, keepalive }).greet();
    peer.send(request(1));
    const mixed = Array.from({ length: 20_000 }, (_, step) => [
      request(2 * step + 3),
      rstStream(2 * step + 3, 8),
      frame(FRAME.ping, 0, 0, 'attack!!'),
      data(1, ''),
      settingsFrame([]),
    ]).flat();
    const beganMs = peer.nowMs;
    peer.send(Buffer.concat(mixed));
    while (peer.later.length > 0) peer.pass(1);
    assert.equal(peer.connection.streams.opened, 20_001, 'all was read');
    const { reset, ping, smallFrame, settings } = OVERHEAD_MICROSECONDS;
    const costMs = (20_000 * (reset + ping + smallFrame + settings)) / 1000;
    const tookMs = peer.nowMs - beganMs;
    assert.ok(tookMs >= (costMs - 5) / 0.1 - OVERHEAD_PAUSE_MS_MIN, `${costMs} ms of work in ${tookMs} ms`);
    assert.ok(tookMs <= costMs / 0.1 + OVERHEAD_PAUSE_MS_MIN, `${costMs} ms of work in ${tookMs} ms`);
  });

  it('SETTINGS that change windows cost as much as there are streams', () => {
    const peer = new RawPeer({ limits: { overhead: { burstMs: 10, share: 0.1 } } }).greet();
    for (let step = 0; step < 1_000; step++) peer.send(request(2 * step + 1));
    let changes = 0;
    while (peer.pauses === 0) peer.send(settingsFrame([[SETTING.initialWindowSize, 1000 + (changes++ % 2)]]));
    assert.ok(changes < 110, `${changes} changes of a thousand windows each`);
  });

  it('all calls that may be open at once can be cancelled at once', () => {
    const peer = new RawPeer().greet();
    const calls = SERVER_LIMITS.concurrentStreamsMax;
    for (let step = 0; step < calls; step++) peer.send(request(2 * step + 1));
    assert.equal(peer.connection.openStreams, calls);
    for (let step = 0; step < calls; step++) peer.send(rstStream(2 * step + 1, ERROR_CODE.cancel));
    assert.equal(peer.connection.openStreams, 0);
    assert.equal(peer.pauses, 0);
  });

  it('a connection that ends during a pause still reads, so that its GOAWAY arrives', () => {
    const peer = new RawPeer({ limits, keepalive }).greet();
    while (peer.pauses === 0) peer.send(frame(FRAME.ping, 0, 0, 'attack!!'));
    peer.connection.destroy();
    assert.ok(!peer.socket.isPaused());
    peer.pass(1_000);
    assert.deepEqual(peer.end, { kind: 'shutdown' });
  });
});

it('TURN_REQUESTS_MAX: one connection leaves time for the others', () => {
  const peer = new RawPeer().greet();
  const calls = Array.from({ length: 3 * TURN_REQUESTS_MAX }, (_, step) => request(2 * step + 1, END));
  peer.connection.receive(Buffer.concat(calls));
  assert.equal(peer.streams.length, TURN_REQUESTS_MAX);
  assert.ok(peer.socket.isPaused());
  peer.endTurn();
  assert.equal(peer.streams.length, 3 * TURN_REQUESTS_MAX);
  assert.ok(!peer.socket.isPaused());
});

describe('thousands of calls that the server ends', () => {
  const CALLS = CLOSED_STREAMS_REMEMBERED + 500;

  it('CLOSED_STREAMS_REMEMBERED: late frames for streams that ended long ago are harmless', () => {
    const peer = new RawPeer().greet();
    peer.answerAtHead = ANSWER;
    for (let step = 0; step < CALLS; step++) peer.send(request(2 * step + 1));
    for (let step = 0; step < CALLS; step++) peer.send(data(2 * step + 1, 'a message', END));
    for (let step = 0; step < CALLS; step++)
      peer.send(head(2 * step + 1, FLAG.endHeaders | END, [['a', 'b']]));
    assert.equal(peer.end, undefined);
    peer.send(request(2 * CALLS + 1, END));
    assert.equal(peer.streams.at(-1)!.stream.id, 2 * CALLS + 1);
  });
});

describe('header blocks', () => {
  it('headerListBytesMax: a request over the limit gets 431, and the connection goes on', () => {
    const peer = new RawPeer({ limits: { headerListBytesMax: 500 } }).greet();
    peer.send(request(1, END, [['big', 'x'.repeat(500)]]));
    assert.deepEqual(peer.take(), ['HEADERS 1 :status=431 ends', 'RST_STREAM 1 noError']);
    peer.send(request(3, END));
    assert.equal(peer.streams[0]!.stream.id, 3);
  });

  it('headerListBytesMax: trailers over the limit reset their stream', () => {
    const peer = new RawPeer({ limits: { headerListBytesMax: 500 } }).greet();
    peer.send(request(1), head(1, FLAG.endHeaders | END, [['big', 'x'.repeat(500)]]));
    assert.deepEqual(peer.take(), ['RST_STREAM 1 enhanceYourCalm']);
  });

  it('headerBlockBytesMax: an endless block ends the connection', () => {
    const peer = new RawPeer({ limits: { headerBlockBytesMax: 1000 } }).greet();
    peer.send(frame(FRAME.headers, 0, 1, Buffer.alloc(600)));
    assert.equal(peer.end, undefined);
    peer.send(frame(FRAME.continuation, 0, 1, Buffer.alloc(600)));
    assert.deepEqual(peer.end, { kind: 'limitReached', limit: 'headerBlockBytesMax' });
  });

  it('continuationFramesMax: a CONTINUATION flood (CVE-2024-27316), also of empty frames', () => {
    const peer = new RawPeer({ limits: { continuationFramesMax: 5 } }).greet();
    peer.send(frame(FRAME.headers, 0, 1, ''));
    for (let i = 0; i < 5; i++) peer.send(frame(FRAME.continuation, 0, 1, ''));
    assert.equal(peer.end, undefined);
    peer.send(frame(FRAME.continuation, 0, 1, ''));
    assert.deepEqual(peer.end, { kind: 'limitReached', limit: 'continuationFramesMax' });
  });

  it('headerTableBytesMax: an encoder may not use more than was announced', () => {
    const peer = new RawPeer({ limits: { headerTableBytesMax: 100 } }).greet();
    peer.send(frame(FRAME.headers, FLAG.endHeaders | END, 1, Buffer.from('3f46828486', 'hex')));
    assert.match(peer.take().at(-1)!, /^GOAWAY 0 compressionError/);
  });
});

describe('streams', () => {
  it('concurrentStreamsMax: one more is refused, and accepted after another has ended', () => {
    const peer = new RawPeer({ limits: { concurrentStreamsMax: 2 } }).greet();
    peer.send(request(1, END), request(3, END), request(5, END));
    assert.deepEqual(peer.take(), ['RST_STREAM 5 refusedStream']);
    peer.streams[0]!.stream.sendHeadersAndEnd(ANSWER);
    peer.send(request(7, END));
    assert.equal(peer.streams.at(-1)!.stream.id, 7);
  });

  it('frameBytesMax: a larger size is announced and accepted', () => {
    const peer = new RawPeer({ limits: { frameBytesMax: 20_000 } }).greet();
    peer.send(request(1), data(1, Buffer.alloc(20_000)));
    assert.deepEqual(peer.streams[0]!.events, ['data 20000']);
    peer.send(data(1, Buffer.alloc(20_001)));
    assert.match(peer.take().at(-1)!, /^GOAWAY 1 frameSizeError/);
  });
});

describe('peers that do not read', () => {
  it('connectionQueueBytesMax: queued data is limited; the stream that exceeds it is reset', () => {
    const peer = new RawPeer({ limits: { connectionQueueBytesMax: 10_000 } }).greet(
      settingsFrame([[SETTING.initialWindowSize, 0]]),
    );
    for (let i = 0; i < 4; i++) {
      peer.send(request(2 * i + 1, END));
      peer.streams[i]!.stream.write(Buffer.alloc(6_000));
    }
    assert.deepEqual(peer.take(), ['RST_STREAM 5 enhanceYourCalm', 'RST_STREAM 7 enhanceYourCalm']);
    assert.equal(peer.connection.sender.queuedBytes, 12_000);
    assert.deepEqual(peer.streams[3]!.events.at(-1), 'reset enhanceYourCalm');
  });

  for (const [windowBytes, taken] of [
    [10_000_000, 3],
    [0, 10],
  ] as const)
    it(`unreadDataBytesMax: a peer with a window of ${windowBytes} that does not read gets ${taken} calls`, async () => {
      const peer = new RawPeer({ socketBufferBytes: 1000, limits: { unreadDataBytesMax: 500_000 } }).greet(
        settingsFrame([[SETTING.initialWindowSize, windowBytes]]),
        windowUpdate(0, 10_000_000),
      );
      peer.socket.stuck = true;
      for (let call = 0; call < 10; call++) {
        peer.send(request(2 * call + 1, END));
        peer.streams[call]?.stream.writeAndEnd(Buffer.alloc(500_000));
      }
      assert.equal(peer.streams.length, taken);
      peer.socket.release();
      while (peer.streams.length < 10) {
        peer.endTurn();
        await turn();
      }
    });

  /** Three answers are queued beyond the limit, and streams 7 and 9 have none yet. */
  function peerBehind(streamWindowBytes: number): { peer: RawPeer; made: number[]; postponed: boolean[] } {
    const peer = new RawPeer({ limits: { unreadDataBytesMax: 100_000 } }).greet(
      settingsFrame([[SETTING.initialWindowSize, streamWindowBytes]]),
    );
    for (const id of [1, 3, 5, 7, 9]) peer.send(request(id, END));
    for (const { stream } of peer.streams.slice(0, 3)) stream.writeAndEnd(Buffer.alloc(100_000));
    const made: number[] = [];
    const postponed = peer.streams.slice(3).map(({ stream }) =>
      stream.postpone(() => {
        made.push(stream.id);
        stream.writeAndEnd(Buffer.alloc(100_000));
      }),
    );
    peer.endTurn();
    return { peer, made, postponed };
  }

  it('unreadDataBytesMax: further answers are made in order, as fast as the peer reads', () => {
    const { peer, made, postponed } = peerBehind(1_000_000);
    assert.deepEqual([postponed, made], [[true, true], []]);
    for (const expected of [[7], [7, 9]]) {
      peer.send(windowUpdate(0, 100_000));
      peer.endTurn();
      assert.deepEqual(made, expected);
    }
  });

  it('unreadDataBytesMax: a cancelled call gets no answer, and dropped answers make room', () => {
    const { peer, made } = peerBehind(1_000_000);
    for (const id of [7, 5, 3]) peer.send(rstStream(id, ERROR_CODE.cancel));
    assert.deepEqual(made, [9]);
  });

  it('unreadDataBytesMax: streams whose own window is closed postpone no other answer', () => {
    assert.deepEqual(peerBehind(0).postponed, [false, false]);
  });

  function crowd(t: TestContext, connections: number, streams: number, answer = Buffer.alloc(0)) {
    const logs: { events: string[]; dataBytes: number }[] = [];
    const listener = createHttp2Listener({
      limits: { listenerQueueBytesMax: 4_000 },
      onStream(stream) {
        stream.write(answer);
        logs.push({ events: [], dataBytes: 0 });
        return handlerOf(logs.at(-1)!);
      },
    });
    t.after(() => listener.destroy());
    const requests = Array.from({ length: streams }, (_, at) => request(2 * at + 1));
    const sockets = Array.from({ length: connections }, () => {
      const socket = new FakeSocket(1_000);
      listener.accept(socket);
      socket.emit('data', Buffer.concat([PREFACE, settingsFrame([]), ...requests]));
      return socket;
    });
    return { listener, sockets, logs };
  }

  for (const [connections, streams] of [
    [25, 200],
    [500, 4],
  ] as const)
    it(`the calls of ${connections} connections begin and end over several turns`, async (t) => {
      const { sockets, logs } = crowd(t, connections, streams);
      const calls = connections * streams;
      assert.ok(logs.length < calls / 2);
      await until(() => logs.length === calls);
      const ended = () => logs.filter(({ events }) => events.length > 0).length;
      for (const socket of sockets) socket.emit('end');
      assert.ok(ended() < calls / 2);
      await until(() => ended() === calls);
    });

  /** Each connection has one stream, without a window, whose answer has so many bytes. */
  function readers(t: TestContext, sizes: readonly number[]) {
    const streams: Http2Stream[] = [];
    const reported: number[] = [];
    const listener = createHttp2Listener({
      onSocketBytes: (more) => reported.push(more),
      limits: { listenerQueueBytesMax: 4_000 },
      onStream(stream) {
        stream.write(Buffer.alloc(sizes[streams.push(stream) - 1]!));
        return handlerOf({ events: [], dataBytes: 0 });
      },
    });
    t.after(() => listener.destroy());
    const sockets = sizes.map(() => {
      const socket = new FakeSocket(1_000);
      listener.accept(socket);
      socket.emit(
        'data',
        Buffer.concat([PREFACE, settingsFrame([[SETTING.initialWindowSize, 0]]), request(1, END)]),
      );
      return socket;
    });
    const read = (at: number, bytes: number) =>
      sockets[at]!.emit('data', Buffer.concat([windowUpdate(0, bytes), windowUpdate(1, bytes)]));
    return {
      listener,
      streams,
      sockets,
      read,
      reported,
      closed: () => sockets.map(({ writableEnded }) => writableEnded),
    };
  }

  it('listenerQueueBytesMax: bytes that wait in a socket count too', async (t) => {
    const { listener, sockets } = crowd(t, 2, 1, Buffer.alloc(1_500));
    for (const socket of sockets) socket.stuck = true;
    await until(() => sockets.every(({ writableLength }) => writableLength > 1_500));
    listener.tick();
    listener.tick();
    assert.equal(sockets.filter(({ destroyed }) => destroyed).length, 1);
  });

  it('listenerQueueBytesMax: the connections with the most queued data are closed', (t) => {
    const { listener, closed } = readers(t, [1_000, 3_000, 2_000]);
    listener.tick();
    assert.deepEqual(closed(), [false, true, false]);
  });

  it('listenerQueueBytesMax: a connection that reads outlasts those that do not', (t) => {
    const { listener, read, closed } = readers(t, [1_000, 3_000, 2_000]);
    read(1, 10);
    listener.tick();
    assert.deepEqual(closed(), [false, false, true]);
  });

  it('listenerQueueBytesMax: streams with a budget of their own do not count', (t) => {
    const { listener, streams, closed } = readers(t, [9_000, 3_000]);
    streams[0]!.hasOwnBudget = true;
    listener.tick();
    assert.deepEqual(closed(), [false, false]);
  });

  it('the bytes of a full socket are reported until it has closed', async (t) => {
    const { listener, sockets, read, reported } = readers(t, [1_500]);
    sockets[0]!.stuck = true;
    read(0, 1_500);
    await until(() => sockets[0]!.writableNeedDrain);
    const bytes = sockets[0]!.writableLength;
    listener.tick();
    listener.destroy();
    await until(() => reported.length === 2);
    assert.deepEqual(reported, [bytes, -bytes]);
  });

  it('TURN_CONNECTIONS_MAX: a crowd gets its queued answers over several turns', async (t) => {
    const { streams, read } = readers(t, Array(100).fill(10));
    await until(() => streams.length === 100);
    streams[99]!.sendAs('quiet');
    const quiet = new Promise<number>((resolve) => {
      streams[99]!.onEmpty = () => resolve(served());
    });
    for (const at of streams.keys()) read(at, 10);
    const served = () => streams.filter(({ queuedBytes }) => queuedBytes === 0).length;
    assert.equal(served(), TURN_CONNECTIONS_MAX);
    assert.ok(Number.isNaN(streams[98]!.progress), 'a wait in the line is no stall');
    assert.equal(await quiet, TURN_CONNECTIONS_MAX + 2, 'another user does not wait for the crowd');
    await until(() => served() === 100);
  });

  it('CROWDED_TURN_BYTES: a full socket keeps less while many connections are busy', async (t) => {
    const { listener, streams, sockets, read } = readers(t, [1_000_000]);
    streams[0]!.hasOwnBudget = true;
    listener.tick();
    sockets[0]!.stuck = true;
    read(0, 1_000_000);
    await until(() => sockets[0]!.writableLength >= CROWDED_TURN_BYTES);
    assert.ok(sockets[0]!.writableLength < 2 * CROWDED_TURN_BYTES);
  });

  it('a small frame behind a full socket keeps no large buffer alive', () => {
    const peer = new RawPeer().greet();
    peer.socket.stuck = true;
    peer.send(request(1, END));
    for (const bytes of [40_000, 10]) {
      peer.streams[0]!.stream.write(Buffer.alloc(bytes));
      peer.endTurn();
    }
    peer.socket.release();
    assert.ok(peer.socket.written.at(-1)!.buffer.byteLength < 100);
  });

  it('STALLED_TICKS: a dropped answer closes its connection only if the peer reads nothing', (t) => {
    const { listener, streams, read, closed } = readers(t, [1_000, 1_000]);
    for (let tick = 0; tick < STALLED_TICKS; tick++) {
      read(1, 10);
      listener.tick();
    }
    for (const stream of streams) stream.dropUnread();
    assert.deepEqual(closed(), [true, false]);
    assert.ok(streams[1]!.closed);
  });

  it('TURN_BYTES_MAX: a full socket gets no more DATA until it has drained', async () => {
    const peer = new RawPeer({ socketBufferBytes: 1000 }).greet(
      settingsFrame([[SETTING.initialWindowSize, 10_000_000]]),
      windowUpdate(0, 10_000_000),
    );
    peer.socket.stuck = true;
    peer.send(request(1, END));
    const { stream } = peer.streams[0]!;
    stream.write(Buffer.alloc(1_000_000));
    peer.endTurn();
    const heldBytes = peer.socket.writableLength;
    assert.ok(heldBytes < 300_000, `${heldBytes} bytes went to a socket that takes none`);
    assert.equal(peer.connection.sender.queuedBytes + heldBytes >= 1_000_000, true);
    peer.socket.release();
    while (peer.connection.sender.queuedBytes > 0) {
      peer.endTurn();
      await turn();
    }
    const received = peer.take().reduce((sum, line) => sum + Number(line.split(' ')[2]), 0);
    assert.equal(received, 1_000_000);
  });

  it('unreadFrameBytesMax: we stop reading from a peer that does not read our replies, until it does', async () => {
    const peer = new RawPeer({
      socketBufferBytes: 100,
      limits: { unreadFrameBytesMax: 10_000 },
      keepalive: { pingIntervalMsMin: 0, pingWithoutStream: true },
    });
    peer.socket.stuck = true;
    peer.greet();
    for (let sent = 0; sent < 10_000; sent++) peer.send(frame(FRAME.ping, 0, 0, 'attack!!'));
    const heldBytes = peer.connection.output.unreadBytes;
    assert.ok(heldBytes < 11_000, `${heldBytes} bytes wait for a peer that does not read`);
    assert.equal(peer.end, undefined);
    assert.ok(peer.socket.isPaused());
    peer.socket.release();
    await turn();
    peer.endTurn();
    const answers = peer.take().filter((line) => line === 'PING attack!! ack');
    assert.equal(answers.length, 10_000, 'every ping is answered in the end');
    assert.ok(!peer.socket.isPaused());
  });
});

describe('deadlines', () => {
  it('prefaceTimeoutMs', () => {
    const peer = new RawPeer();
    peer.send(PREFACE);
    peer.nowMs += 9_999;
    peer.connection.tick();
    assert.equal(peer.end, undefined);
    peer.nowMs += 1;
    peer.connection.tick();
    assert.deepEqual(peer.end, { kind: 'deadlineMissed', deadline: 'prefaceTimeoutMs' });
  });

  it('headerBlockTimeoutMs', () => {
    const peer = new RawPeer().greet();
    peer.send(head(1, 0, [[':method', 'GET']]));
    peer.nowMs += 10_000;
    peer.connection.tick();
    assert.deepEqual(peer.end, { kind: 'deadlineMissed', deadline: 'headerBlockTimeoutMs' });
  });

  it('idleBeforePingMs and pingTimeoutMs: a silent peer is pinged, then disconnected', () => {
    const keepalive = { idleBeforePingMs: 5_000, pingTimeoutMs: 1_000 };
    const peer = new RawPeer({ keepalive }).greet();
    peer.nowMs += 5_000;
    peer.connection.tick();
    assert.deepEqual(peer.take(), ['PING keepaliv']);
    peer.nowMs += 999;
    peer.connection.tick();
    peer.send(frame(FRAME.ping, FLAG.ack, 0, 'keepaliv'));
    peer.nowMs += 4_999;
    peer.connection.tick();
    assert.deepEqual(peer.take(), []);
    peer.nowMs += 1;
    peer.connection.tick();
    peer.nowMs += 1_000;
    peer.connection.tick();
    assert.deepEqual(peer.end, { kind: 'deadlineMissed', deadline: 'pingTimeoutMs' });
  });
});

describe('pings, as gRPC counts them', () => {
  const ping = frame(FRAME.ping, 0, 0, 'keepaliv');

  it('pingIntervalMsMin: two early pings are tolerated, the third is not', () => {
    const peer = new RawPeer().greet();
    peer.send(request(1));
    for (let i = 0; i < 3; i++) peer.send(ping);
    assert.equal(peer.end, undefined);
    peer.send(ping);
    assert.equal(peer.take().at(-1), 'GOAWAY 1 enhanceYourCalm too_many_pings');
    assert.deepEqual(peer.end, { kind: 'limitReached', limit: 'pingIntervalMsMin' });
  });

  it('pingIntervalMsMin: pings at the interval are allowed while a stream is open', () => {
    const peer = new RawPeer().greet();
    peer.send(request(1));
    for (let i = 0; i < 20; i++) {
      peer.send(ping);
      peer.nowMs += 5_000;
    }
    assert.equal(peer.end, undefined);
  });

  it('pingWithoutStream: without an open stream they are not allowed', () => {
    const peer = new RawPeer().greet();
    for (let i = 0; i < 4; i++) {
      peer.send(ping);
      peer.nowMs += 5_000;
    }
    assert.deepEqual(peer.end, { kind: 'limitReached', limit: 'pingIntervalMsMin' });
    const allowed = new RawPeer({ keepalive: { pingWithoutStream: true } }).greet();
    for (let i = 0; i < 4; i++) {
      allowed.send(ping);
      allowed.nowMs += 5_000;
    }
    assert.equal(allowed.end, undefined);
  });

  it('an answer resets the count of early pings: clients measure bandwidth while data arrives', () => {
    const peer = new RawPeer().greet();
    peer.send(request(1));
    for (let i = 0; i < 20; i++) {
      peer.send(ping);
      peer.streams[0]!.stream.write(Buffer.from('x'));
    }
    assert.equal(peer.end, undefined);
  });
});

describe('probes of the bandwidth', () => {
  const probe = frame(FRAME.ping, 0, 0, PROBE_PAYLOAD);
  const answers = (peer: RawPeer): number => {
    peer.endTurn();
    return peer.take().filter((line) => line.startsWith('PING')).length;
  };

  it('PROBE_DATA_BYTES_MIN: the answer waits for DATA, and comes at once in a large transfer', () => {
    const peer = new RawPeer().greet();
    peer.send(request(1), probe);
    const { stream } = peer.streams[0]!;
    stream.write(Buffer.alloc(PROBE_DATA_BYTES_MIN - 1));
    assert.equal(answers(peer), 0);
    stream.write(Buffer.alloc(1));
    assert.equal(answers(peer), 1);
    stream.write(Buffer.alloc(PROBE_DATA_BYTES_MIN));
    assert.equal(answers(peer), 0);
    peer.send(probe);
    assert.equal(answers(peer), 1);
  });

  it('PROBE_WAIT_MS_MAX: every probe is answered in the end, and other pings do not wait', () => {
    const peer = new RawPeer().greet();
    peer.send(request(1), probe, frame(FRAME.ping, 0, 0, 'keepaliv'), probe);
    assert.equal(answers(peer), 2);
    peer.nowMs += PROBE_WAIT_MS_MAX;
    peer.connection.tick();
    assert.equal(answers(peer), 1);
  });
});
