/** A stream that must wait before it is served: messages that arrive meanwhile are neither lost nor reordered. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MESSAGES_WAITING_MAX } from '../../../src/capabilities/keys/calls/limits.ts';
import type { StreamListener } from '../../../src/capabilities/keys/calls/rpc.ts';
import { WaitingStream } from '../../../src/capabilities/keys/waiting-stream.ts';
import { FakeStreamCall } from './fake-calls.ts';

function world(refused = false) {
  const told: string[] = [];
  const listener: StreamListener = {
    onMessage: (bytes) => told.push(`message ${bytes[0]}`),
    onHalfClose: () => told.push('half-close'),
    onDrain: () => told.push('drain'),
    onCancel: () => told.push('cancel'),
  };
  const call = new FakeStreamCall({});
  const stream = new WaitingStream(call);
  const serve = (): void =>
    stream.serve(() => {
      told.push('opened');
      return refused ? undefined : listener;
    });
  return { told, call, stream, serve };
}

test('A4 messages from before the stream is served are passed on afterwards, in order', () => {
  const { told, stream, serve } = world();
  stream.onMessage(Uint8Array.of(1));
  stream.onMessage(Uint8Array.of(2));
  stream.onDrain();
  stream.onHalfClose();
  assert.deepEqual(told, []);
  serve();
  assert.deepEqual(told, ['opened', 'message 1', 'message 2', 'half-close']);
});

test('A4 later messages are passed on at once', () => {
  const { told, stream, serve } = world();
  serve();
  stream.onMessage(Uint8Array.of(1));
  stream.onDrain();
  stream.onHalfClose();
  stream.onCancel();
  assert.deepEqual(told, ['opened', 'message 1', 'drain', 'half-close', 'cancel']);
});

test('A4 messages of a refused caller are dropped', () => {
  const { told, stream, serve } = world(true);
  stream.onMessage(Uint8Array.of(1));
  serve();
  stream.onMessage(Uint8Array.of(2));
  stream.onHalfClose();
  assert.deepEqual(told, ['opened']);
});

test('a stream that is cancelled before it is served is forgotten', () => {
  const { told, stream, serve } = world();
  stream.onMessage(Uint8Array.of(1));
  stream.onCancel();
  serve();
  assert.deepEqual(told, []);
});

test('a client that sends too many messages before it is served is refused', () => {
  const { told, call, stream, serve } = world();
  for (let i = 0; i <= MESSAGES_WAITING_MAX; i++) stream.onMessage(Uint8Array.of(1));
  assert.equal(call.status, '8 etcdserver: too many requests');
  serve();
  assert.deepEqual(told, []);
});
