/** What pools, proxies and old clients can rely on over HTTP/1.1, with real sockets and the test's own clock. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { text as textOf } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { Http1Connections } from '../../src/http1/connections.ts';
import {
  HALF_CLOSED_MS,
  HEAD_BYTES_MAX,
  HEAD_MS,
  IDLE_MS,
  LINGER_MS,
  STALL_MS,
} from '../../src/http1/limits.ts';
import { inCrowd, TURN_STEPS_MAX } from '../../src/sockets/crowds.ts';
import { RecordedEvents } from '../recorded-events.ts';
import { selfSigned } from '../tls/self-signed.ts';

const LIMIT = { timeout: 300_000 };

interface Served {
  readonly connections: Http1Connections;
  /** The server's socket of the connection. */
  readonly accepted: Promise<Socket>;
  readonly client: Socket;
  /** Advances the clock by this many milliseconds. */
  readonly clock: { nowMs: number };
  /** Resolves with the received text once it matches. */
  until(expected: RegExp): Promise<string>;
}

async function serve(
  context: TestContext,
  handler: (request: IncomingMessage, response: ServerResponse) => void = (request, response) =>
    response.end(`answer to ${request.url}`),
): Promise<Served> {
  const clock = { nowMs: 0 };
  const connections = new Http1Connections(handler, () => clock.nowMs);
  const accepted = new RecordedEvents<Socket>();
  const server = createServer((socket) => {
    connections.server.emit('connection', socket);
    accepted.push(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  client.on('error', () => undefined);
  context.after(() => {
    client.destroy();
    connections.destroy();
    server.close();
  });
  let text = '';
  client.on('data', (chunk: Buffer) => {
    text += chunk.toString('latin1');
  });
  const until = async (expected: RegExp): Promise<string> => {
    while (!expected.test(text)) await once(client, 'data');
    const found = text;
    text = '';
    return found;
  };
  await once(client, 'connect');
  return { connections, accepted: accepted.until(() => true), client, clock, until };
}

const get = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: member\r\n\r\n`;

test(
  'IDLE_MS: a connection may be idle for longer than any pool keeps it, before a request and between two',
  LIMIT,
  async (t) => {
    const { client, accepted, until } = await serve(t);
    const socket = await accepted;
    assert.ok(IDLE_MS > 3_600_000);
    assert.equal(socket.timeout, IDLE_MS);
    client.write(get('/first'));
    const answer = await until(/answer to \/first/);
    assert.match(answer, new RegExp(`^Keep-Alive: timeout=${IDLE_MS / 1000}\r$`, 'm'));
    assert.ok(socket.timeout! >= IDLE_MS, `closed after ${socket.timeout} ms`);
    client.write(get('/second'));
    await until(/answer to \/second/);
  },
);

test('HEAD_MS: a slow head gets 408, whether it is the first or a later one', LIMIT, async (t) => {
  for (const before of [0, 1]) {
    const { connections, client, accepted, clock, until } = await serve(t);
    const socket = await accepted;
    if (before > 0) {
      client.write(get('/before'));
      await until(/answer/);
    }
    const read = socket.bytesRead;
    client.write('GET / HT');
    while (socket.bytesRead === read) await new Promise((resolve) => setImmediate(resolve));
    connections.tick();
    clock.nowMs += HEAD_MS - 1;
    client.write('T');
    connections.tick();
    assert.ok(!socket.destroyed);
    clock.nowMs += 1;
    connections.tick();
    await until(/^HTTP\/1\.1 408 Request Timeout\r\nConnection: close\r\n/);
    await once(client, 'close');
  }
});

test(
  'HEAD_MS: does not apply to idle connections, nor while a client waits for its answer',
  LIMIT,
  async (t) => {
    const asked = new RecordedEvents<ServerResponse>();
    const { connections, client, clock, until } = await serve(t, (_, response) => asked.push(response));
    connections.tick();
    clock.nowMs += 10 * HEAD_MS;
    connections.tick();
    client.write(get('/long'));
    const response = await asked.until(() => true);
    connections.tick();
    clock.nowMs += 10 * HEAD_MS;
    connections.tick();
    response.end('at last');
    await until(/at last/);
  },
);

test('HEAD_BYTES_MAX: tokens and cookies of many kilobytes fit', LIMIT, async (t) => {
  const { client, until } = await serve(t);
  client.write(`GET /long HTTP/1.1\r\nHost: member\r\nCookie: ${'c'.repeat(HEAD_BYTES_MAX - 1000)}\r\n\r\n`);
  await until(/answer to \/long/);
  client.write(`GET /longer HTTP/1.1\r\nHost: member\r\nCookie: ${'c'.repeat(HEAD_BYTES_MAX)}\r\n\r\n`);
  await until(/^HTTP\/1\.1 431 /);
});

test('a pipelined request starts when the one before it is answered', LIMIT, async (t) => {
  const asked = new RecordedEvents<ServerResponse>();
  const { client, until } = await serve(t, (_, response) => asked.push(response));
  client.write(get('/one') + get('/two'));
  const first = await asked.until(() => true);
  await nextTurn();
  assert.equal(asked.all.length, 1);
  first.end('first');
  (await asked.until(() => true, 2)).end('second');
  assert.match(await until(/second/), /first.*second/s);
});

test('PIPELINED_MAX: requests are read no faster than they are answered', LIMIT, async (t) => {
  const request = get(`/${'x'.repeat(1_000)}`);
  let answered = 0;
  let aheadBytesMax = 0;
  const { client, until } = await serve(t, ({ socket }, response) => {
    aheadBytesMax = Math.max(aheadBytesMax, socket.bytesRead - answered++ * request.length);
    setImmediate(() => response.end(`answer ${answered}.`));
  });
  client.write(request.repeat(500));
  await until(/answer 500\./);
  assert.ok(aheadBytesMax < 200_000, `read ${aheadBytesMax} bytes ahead`);
});

test('STALL_MS: applies to the answer of a request that was allowed to take long', LIMIT, async (t) => {
  const asked = new RecordedEvents<ServerResponse>();
  const { connections, client } = await serve(t, (_, response) => asked.push(response));
  client.pause().write(get('/long'));
  const response = await asked.until(() => true);
  const socket = response.req.socket.setTimeout(0);
  connections.tick();
  assert.equal(socket.timeout, 0);
  response.end(Buffer.alloc(2 ** 25));
  connections.tick();
  assert.equal(socket.timeout, STALL_MS);
});

test(
  'a request that a proxy could read differently is refused, and the connection is closed',
  LIMIT,
  async (t) => {
    for (const [fields, status] of [
      ['Host: a\r\nHost: b\r\n', 400],
      ['Host: a\r\nTransfer-Encoding: gzip, chunked\r\n', 501],
      ['Host: a\r\nTransfer-Encoding: chunked\r\nContent-Length: 3\r\n', 400],
    ] as const) {
      const { client, until } = await serve(t);
      client.write(`POST / HTTP/1.1\r\n${fields}\r\n0\r\n\r\n`);
      await until(new RegExp(`^HTTP/1\\.1 ${status} `));
      await once(client, 'close');
    }
  },
);

test('LINGER_MS: the body of a refused request is discarded for a limited time', LIMIT, async (t) => {
  for (const field of ['Connection: close', 'Connection: keep-alive']) {
    const { connections, client, accepted, clock, until } = await serve(t);
    client.allowHalfOpen = true;
    client.write(`PUT /large HTTP/1.1\r\nHost: a\r\n${field}\r\nContent-Length: 1000000000\r\n\r\n`);
    await until(/answer to/);
    assert.ifError(await new Promise((resolve) => client.write(Buffer.alloc(2 ** 24), resolve)));
    const socket = await accepted;
    for (const nowMs of [LINGER_MS - 1, LINGER_MS]) {
      clock.nowMs = nowMs;
      connections.tick();
      assert.equal(socket.destroyed, nowMs === LINGER_MS, field);
    }
  }
});

test('a connection is idle again after the body of a refused request', LIMIT, async (t) => {
  const requests = new RecordedEvents<IncomingMessage>();
  const { connections, client, clock, until } = await serve(t, (request, response) => {
    requests.push(request);
    response.end(`answer to ${request.url}`);
  });
  client.write('PUT /first HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\n');
  await until(/answer to/);
  client.write('body');
  await once(await requests.until(() => true), 'end');
  for (clock.nowMs = 0; clock.nowMs <= HEAD_MS + LINGER_MS; clock.nowMs += HEAD_MS) connections.tick();
  client.write(get('/second'));
  assert.match(await until(/HTTP/), /^HTTP\/1.1 200/);
});

test('CONNECT is refused with an answer', LIMIT, async (t) => {
  const { client, until } = await serve(t);
  client.write('CONNECT other:443 HTTP/1.1\r\nHost: other:443\r\n\r\n');
  await until(/^HTTP\/1\.1 404 Not Found\r\n.*404 page not found/s);
  await once(client, 'close');
});

test(
  'shutting down closes idle connections at once, and the others after their answers',
  LIMIT,
  async (t) => {
    const idle = await serve(t);
    await idle.accepted;
    idle.connections.shutDown();
    await once(idle.client, 'close');

    const asked = new RecordedEvents<ServerResponse>();
    const busy = await serve(t, (_, response) => asked.push(response));
    busy.client.write(get('/slow'));
    const response = await asked.until(() => true);
    busy.connections.shutDown();
    response.end('done');
    await busy.until(/done/);
    await once(busy.client, 'close');
  },
);

test('a client that resets its connection after CONNECT does not end the process', LIMIT, async (t) => {
  const { client, accepted } = await serve(t);
  const socket = await accepted;
  client.write('CONNECT other:443 HTTP/1.1\r\n\r\n', () => client.resetAndDestroy());
  // `once` would listen for errors, and so hide a missing listener.
  await new Promise((resolve) => socket.on('close', resolve));
});

test(
  'over TLS, a request with a body may begin while a large answer is still being written',
  LIMIT,
  async (t) => {
    const { certificate: cert, key } = selfSigned();
    const connections = new Http1Connections((request, response) => {
      if (request.method === 'POST') void textOf(request).then((body) => response.end(`got ${body.length}`));
      else response.end(Buffer.alloc(2 ** 24));
    });
    const server = createTlsServer({ cert, key }, (socket) => connections.server.emit('connection', socket));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => void [connections.destroy(), server.close()]);
    const client = connectTls((server.address() as AddressInfo).port, '127.0.0.1', {
      rejectUnauthorized: false,
    });
    client.write('GET / HTTP/1.1\r\nHost: h\r\n\r\n');
    await once(connections.server, 'request');
    client.write(
      `POST / HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Length: 40000\r\n\r\n${'x'.repeat(40_000)}`,
    );
    await once(connections.server, 'request');
    assert.ok((await textOf(client)).endsWith('got 40000'));
  },
);

test('a request waits behind a crowd, and is dropped if its client leaves meanwhile', LIMIT, async (t) => {
  const served: unknown[] = [];
  const { connections, client, accepted } = await serve(t, ({ url }) => served.push(url));
  const socket = await accepted;
  connections.server.prependListener('request', () => {
    for (let step = 0; step < TURN_STEPS_MAX; step++) inCrowd(socket, () => {});
  });
  client.write(get('/'));
  await once(connections.server, 'request');
  socket.destroy();
  await new Promise<void>((resolve) => inCrowd(socket, resolve));
  assert.deepEqual(served, []);
});

for (const [what, request, lateMs, isAnswered] of [
  ['its last request is answered', 'GET / HTTP/1.0\r\n\r\n', HALF_CLOSED_MS - 1, true],
  ['its last request is dropped after a while', 'GET / HTTP/1.0\r\n\r\n', HALF_CLOSED_MS, false],
  ['a request with keep-alive is dropped at once', get('/'), 0, false],
] as const)
  test(`if a client ends its direction, ${what}`, LIMIT, async (t) => {
    const responses: ServerResponse[] = [];
    const { connections, client, accepted, clock } = await serve(t, (_, response) =>
      responses.push(response),
    );
    const received = textOf(client.end(request));
    const socket = await accepted;
    if (!socket.readableEnded) await once(socket, 'end');
    clock.nowMs += lateMs;
    connections.tick();
    if (isAnswered) responses[0]!.end('done');
    assert.equal((await received).endsWith('done'), isAnswered);
  });
