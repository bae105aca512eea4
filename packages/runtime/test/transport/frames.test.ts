/** The parts of the transport that need no socket: frames, handshake messages, reconnect delays and the refusal log. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MalformedBytes } from '@synod/consensus';
import fc from 'fast-check';
import { REFUSALS_REMEMBERED_MAX, RefusalLog } from '../../src/log/refusal-log.ts';
import { decodedOr, type FrameLane, frameHead, PeerFrameReader } from '../../src/transport/frames.ts';
import {
  type Answer,
  decodeAnswer,
  decodeHello,
  encodeAnswer,
  encodeHello,
  HELLO_BYTES,
  mayBeHello,
} from '../../src/transport/handshake.ts';
import { TRANSPORT_TIMING } from '../../src/transport/limits.ts';
import { reconnectDelayMs } from '../../src/transport/outgoing-link.ts';

const SEED = { seed: 1, numRuns: 200 };

test('N1 frames are decoded unchanged, wherever the stream is divided', () => {
  const lane = fc.constantFrom<FrameLane>('consensus', 'forward', 'snapshot', 'call', 'ping', 'pong');
  const frames = fc.array(fc.tuple(lane, fc.uint8Array({ maxLength: 300 })), { maxLength: 12 });
  fc.assert(
    fc.property(frames, fc.array(fc.integer({ min: 1, max: 64 }), { minLength: 1 }), (sent, cuts) => {
      const stream = Buffer.concat(
        sent.flatMap(([on, bytes]) => [frameHead(on, [bytes]), Buffer.from(bytes)]),
      );
      const reader = new PeerFrameReader();
      const received: [FrameLane, number[]][] = [];
      for (let at = 0, i = 0; at < stream.length; i++) {
        const length = cuts[i % cuts.length]!;
        reader.read(stream.subarray(at, at + length), (frame) =>
          received.push([frame.lane, [...frame.bytes]]),
        );
        at += length;
      }
      assert.deepEqual(
        received,
        sent.map(([on, bytes]) => [on, [...bytes]]),
      );
    }),
    SEED,
  );
});

test('N8 malformed bytes do no more than end the connection, and a changed bit is noticed', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), fc.nat(), (bytes, at) => {
      decodedOr(() => new PeerFrameReader().read(Buffer.from(bytes), () => {}));
      const frame = Buffer.concat([frameHead('consensus', [bytes]), Buffer.from(bytes)]);
      const bit = at % (frame.length * 8);
      frame[bit >> 3]! ^= 1 << (bit & 7);
      const reader = new PeerFrameReader();
      const taken: Uint8Array[] = [];
      decodedOr(() => reader.read(frame, (whole) => taken.push(whole.bytes)));
      assert.equal(taken.length, 0);
    }),
    SEED,
  );
});

test('N5 handshake messages survive encoding, and an invalid start is noticed at its first wrong byte', () => {
  const hello = {
    kind: 'bulk',
    clusterId: 'c0ffee0000000001',
    from: '00000000000000a1',
    to: 'ffffffffffffffff',
    life: 2 ** 52 - 1,
  } as const;
  const bytes = encodeHello(hello);
  assert.equal(bytes.length, HELLO_BYTES);
  assert.deepEqual(decodeHello(bytes), hello);
  assert.deepEqual(decodeHello(encodeHello({ ...hello, kind: 'prompt' })), { ...hello, kind: 'prompt' });
  const answers: readonly Answer[] = [
    { kind: 'welcome' },
    { kind: 'otherLife' },
    { kind: 'wrongCluster', clusterId: 'c0ffee0000000001' },
    { kind: 'wrongMember', memberId: '00000000000000a1' },
    { kind: 'unknownMember' },
    { kind: 'wrongVersion', version: 2 },
  ];
  for (const answer of answers) assert.deepEqual(decodeAnswer(encodeAnswer(answer)), answer);
  for (let length = 0; length <= bytes.length; length++) assert.ok(mayBeHello(bytes.subarray(0, length)));
  assert.equal(mayBeHello(Buffer.from('SYNODX')), false);
  assert.throws(() => decodeHello(new Uint8Array(HELLO_BYTES)), MalformedBytes);
  assert.throws(() => decodeHello(bytes.subarray(0, 20)), MalformedBytes);
});

test('N3 the reconnect delay doubles from 50 ms to a second, plus up to a quarter at random', () => {
  const waits = Array.from({ length: 8 }, (_, failures) => reconnectDelayMs(failures, 0, TRANSPORT_TIMING));
  assert.deepEqual(waits, [50, 100, 200, 400, 800, 1000, 1000, 1000]);
  assert.equal(reconnectDelayMs(0, 1, TRANSPORT_TIMING), 62.5);
  assert.equal(reconnectDelayMs(1_000_000, 1, TRANSPORT_TIMING), 1250);
});

test('N6 each source and kind gets one log line per interval, and the next one says how many were left out', () => {
  let now = 0;
  const lines: string[] = [];
  const log = new RefusalLog({
    intervalMs: 100,
    nowMs: () => now,
    write: (source, reason) => lines.push(`${source} ${reason}`),
  });
  for (let i = 0; i < 5; i++) log.report('host', { kind: 'noMember', reason: 'garbage' });
  log.report('host', { kind: 'wrongCluster', reason: 'mismatch' });
  log.report('other', { kind: 'noMember', reason: 'garbage' });
  assert.deepEqual(lines, ['host garbage', 'host mismatch', 'other garbage']);
  now = 100;
  log.report('host', { kind: 'noMember', reason: 'garbage' });
  assert.equal(lines.at(-1), 'host garbage (4 more of these since the last line)');
});

test('N6 the refusal log remembers a limited number of kinds, and does not log any beyond', () => {
  let now = 0;
  let lines = 0;
  const log = new RefusalLog({ intervalMs: 100, nowMs: () => now, write: () => lines++ });
  for (let i = 0; i < 10_000; i++) log.report(`host ${i}`, { kind: 'noMember', reason: 'garbage' });
  assert.equal(lines, REFUSALS_REMEMBERED_MAX);
  now = 250;
  log.report('host 9999', { kind: 'noMember', reason: 'garbage' });
  assert.equal(lines, REFUSALS_REMEMBERED_MAX + 1, 'the memory is freed again');
});
