/** On every HTTP port, a client that reads only after it has sent its whole body gets the refusal that came before. */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { GuardedMember } from '../authority/guarded-member.ts';

/** More than the buffers of both sockets hold. */
const BODY = Buffer.alloc(16 * 1024 * 1024, ' ');

const member = new GuardedMember();

const REFUSALS: readonly (readonly [port: string, request: string, status: number, field?: string])[] = [
  ['clients', 'POST /v3/kv/put', 429],
  ['metrics', 'POST /absent', 404],
  ['consul', 'PUT /v1/txn', 413],
  ['consul', 'PUT /v1/kv/a', 431, `Long: ${'a'.repeat(100_000)}`],
  ['sqs', 'POST /', 400],
  ['s3', 'PUT /a/b', 403],
  ['webdav', 'PUT /a/b', 401],
  ['dashboard', 'POST /api/v1/putKey', 400],
  ['zookeeperAdmin', 'POST /absent', 404],
];

for (const [name, request, status, field = 'Connection: close'] of REFUSALS)
  test(`${status} reaches a client that still writes to ${name}`, { timeout: 120_000 }, async () => {
    const port = member.port(name);
    const socket = name === 'zookeeperAdmin' ? connect(port, '127.0.0.1') : member.root.tls.connect(port);
    const head = [`${request} HTTP/1.1`, `Host: 127.0.0.1:${port}`, field, `Content-Length: ${BODY.length}`];
    socket.on('error', () => {}).pause();
    socket.write(`${head.join('\r\n')}\r\n\r\n`);
    assert.ifError(await new Promise((resolve) => socket.write(BODY, resolve)));
    assert.match(await text(socket), new RegExp(`^HTTP/1.1 ${status} `));
  });
