/** Whose handshakes begin, wait and make way at a busy port (T11). */
import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { HandshakePlaces } from '../../src/tls/handshake-places.ts';
import { HANDSHAKES_MAX } from '../../src/tls/limits.ts';
import { FakeSocket } from '../sockets/fake-socket.ts';

function port() {
  const dropped: string[] = [];
  const places = new HandshakePlaces((address) => dropped.push(address));
  const begun: { socket: FakeSocket; free: () => void }[] = [];
  const connect = (address: string, count = 1) =>
    Array.from({ length: count }, () => {
      const socket = new FakeSocket(address);
      places.take(socket as unknown as Socket, (free) => begun.push({ socket, free }));
      return socket;
    });
  return { connect, begun, dropped };
}

test('T11 a client waits for its own handshakes, in order, and others do not wait for it', () => {
  const { connect, begun, dropped } = port();
  const half = HANDSHAKES_MAX / 2;
  const many = connect('10.0.0.1', 1_000);
  assert.equal(begun.length, half);
  many[half]!.destroy();
  begun[0]!.free();
  many[1]!.destroy();
  assert.deepEqual(
    begun.slice(half).map(({ socket }) => many.indexOf(socket)),
    [half + 1, half + 2],
  );
  connect('10.0.0.2', 100);
  assert.equal(begun.length, half + 2 + 100);
  for (const { free } of begun) free();
  assert.equal(begun.length, 999 + 100);
  assert.deepEqual(dropped, []);
});

test('T11 at a full port, a newcomer takes one place of the client with the most', () => {
  const { connect, begun, dropped } = port();
  const [oldest] = connect('10.0.0.1', 1_000);
  for (let host = 0; begun.length < HANDSHAKES_MAX; host++) connect(`10.0.1.${host}`);
  const [newcomer] = connect('10.0.0.2', 3);
  assert.equal(begun.at(-1)!.socket, newcomer);
  assert.deepEqual([dropped, oldest!.destroyed], [['10.0.0.1'], true]);
});
