/**
 * Sends the same bytes of HTTP/1.1 to Synod and to a real etcd, in forms that proxies, connection pools and old clients use. Compares
 * the status of each answer, and whether the connection then accepts another request.
 */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { Cluster } from '../../../harness/cluster.ts';
import type { MemberProcess } from '../../../harness/member-process.ts';
import { sharedCluster } from '../../../harness/shared-cluster.ts';
import { targetNamed } from '../../../harness/target.ts';

const HOST = 'Host: member\r\n';
const RANGE = '{"key":"Zm9v"}';
const post = (target: string, fields: string, body: string): string =>
  `POST ${target} HTTP/1.1\r\n${HOST}${fields}\r\n${body}`;
const length = (body: string): string => `Content-Length: ${body.length}\r\n`;

const REQUESTS: Readonly<Record<string, string>> = {
  'a path': `GET /version HTTP/1.1\r\n${HOST}\r\n`,
  'an absolute URL': `GET http://member/version HTTP/1.1\r\n${HOST}\r\n`,
  'an absolute URL with another host': `GET https://other:1/health?serializable=true HTTP/1.1\r\n${HOST}\r\n`,
  'an absolute URL to the gateway': post('http://member/v3/kv/range', length(RANGE), RANGE),
  'OPTIONS *': `OPTIONS * HTTP/1.1\r\n${HOST}\r\n`,
  'GET *': `GET * HTTP/1.1\r\n${HOST}\r\n`,
  'an authority': `GET 127.0.0.1:2379 HTTP/1.1\r\n${HOST}\r\n`,
  'an encoded path': `GET /%76ersion HTTP/1.1\r\n${HOST}\r\n`,
  'a double slash': `GET //version HTTP/1.1\r\n${HOST}\r\n`,
  'a double slash to the gateway': post('//v3/kv/range', length(RANGE), RANGE),
  'a path with dots': `GET /a/../version HTTP/1.1\r\n${HOST}\r\n`,
  'no Host header': 'GET /version HTTP/1.1\r\n\r\n',
  'two Host headers': `GET /version HTTP/1.1\r\n${HOST}${HOST}\r\n`,
  'HTTP/1.0': 'GET /version HTTP/1.0\r\n\r\n',
  'HTTP/1.0 with keep-alive': 'GET /version HTTP/1.0\r\nConnection: keep-alive\r\n\r\n',
  'HTTP/1.0 to the gateway': `POST /v3/kv/range HTTP/1.0\r\nConnection: keep-alive\r\n${length(RANGE)}\r\n${RANGE}`,
  'Connection: close': `GET /version HTTP/1.1\r\n${HOST}Connection: close\r\n\r\n`,
  'HEAD /metrics': `HEAD /metrics HTTP/1.1\r\n${HOST}\r\n`,
  'HEAD /health': `HEAD /health HTTP/1.1\r\n${HOST}\r\n`,
  'HEAD of an unknown path': `HEAD /nothing HTTP/1.1\r\n${HOST}\r\n`,
  'pipelined requests': `GET /version HTTP/1.1\r\n${HOST}\r\nGET /nothing HTTP/1.1\r\n${HOST}\r\n`,
  'Expect: 100-continue': post('/v3/kv/range', `${length(RANGE)}Expect: 100-continue\r\n`, RANGE),
  'a chunked body': post(
    '/v3/kv/range',
    'Transfer-Encoding: chunked\r\n',
    `e;x=1\r\n${RANGE}\r\n0\r\nA: b\r\n\r\n`,
  ),
  'another transfer encoding': post('/v3/kv/range', 'Transfer-Encoding: gzip, chunked\r\n', '0\r\n\r\n'),
  'an upgrade to HTTP/2': `GET /version HTTP/1.1\r\n${HOST}Connection: Upgrade\r\nUpgrade: h2c\r\n\r\n`,
  'GET with a body': `GET /version HTTP/1.1\r\n${HOST}Content-Length: 5\r\n\r\nhello`,
  'a head of 50 KiB': `GET /version HTTP/1.1\r\n${HOST}Cookie: ${'c'.repeat(50 * 1024)}\r\n\r\n`,
};
/** Sent after the first answer arrives. A status of 200 shows that the connection still accepts requests. */
const LAST = `GET /version?last HTTP/1.1\r\n${HOST}Connection: close\r\n\r\n`;

/** Returns the status of each answer until the connection is closed. */
function statusesOf(member: MemberProcess, request: string): Promise<string[]> {
  return new Promise((resolve) => {
    const socket = connect(member.options.clientPort, '127.0.0.1');
    let text = '';
    socket.on('data', (chunk: Buffer) => {
      text += chunk.toString('latin1');
    });
    // The server resets the connection if it receives bytes after it has closed it.
    socket.on('error', () => undefined);
    socket.on('close', () => resolve([...text.matchAll(/HTTP\/1\.[01] (\d{3})/g)].map((match) => match[1]!)));
    socket.once('data', () => socket.write(LAST));
    socket.write(request);
  });
}

describe('HTTP/1.1 has the same answers as etcd', () => {
  const cluster = sharedCluster({ memberCount: 1 });
  let reference: Cluster;
  before(async () => {
    reference = await Cluster.start({ target: targetNamed('etcd'), memberCount: 1 });
  });
  after(() => reference?.destroy());

  for (const [name, request] of Object.entries(REQUESTS))
    test(name, async () => {
      const expected = await statusesOf(reference.members[0]!, request);
      assert.notEqual(expected.length, 0, 'etcd answers');
      assert.deepEqual(await statusesOf(cluster().members[0]!, request), expected);
    });
});
