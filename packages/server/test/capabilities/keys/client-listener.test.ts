/** When the member ends, connections over HTTP/1.1 are closed, whether they are idle or wait for a response. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { Admission } from '../../../src/base/admission/admission.ts';
import { type ClientListener, listenForClients } from '../../../src/capabilities/keys/client-listener.ts';

const LIMIT = { timeout: 300_000 };

/** A listener that answers `/now` and nothing else. */
function listen(): Promise<ClientListener> {
  return listenForClients({
    admission: new Admission(),
    config: {
      listenClientUrls: ['http://127.0.0.1:0'],
      listenClientHttpUrls: [],
      requestBytesMax: 1_572_864,
      concurrentStreamsMax: 100,
      requestsPerSecondMax: Number.POSITIVE_INFINITY,
      keepalive: { minTimeMs: 5_000, intervalMs: 7_200_000, timeoutMs: 20_000 },
    },
    methods: new Map(),
    http1: (request, response) => {
      if (request.url === '/now') response.end('now');
    },
    observer: { callStarted: () => undefined, callEnded: () => undefined },
    onTrouble: (error) => assert.fail(error),
    refusals: { report: (_, { reason }) => assert.fail(reason) },
    onFlood: () => assert.fail('no client exceeds a limit'),
  });
}

async function opened(listener: ClientListener, path: string): Promise<Socket> {
  const socket = connect(listener.ports[0]!, '127.0.0.1');
  socket.on('error', () => undefined);
  await once(socket, 'connect');
  socket.write(`GET ${path} HTTP/1.1\r\nhost: member\r\n\r\n`);
  return socket;
}

test('M2 idle connections and those with an open request are closed with the listener', LIMIT, async () => {
  const listener = await listen();
  const waiting = await opened(listener, '/never');
  const idle = await opened(listener, '/now');
  await once(idle, 'data');
  const closed = [waiting, idle].map((socket) => once(socket.resume(), 'close'));
  listener.destroy();
  await Promise.all(closed);
});
