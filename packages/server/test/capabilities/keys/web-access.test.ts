/** Which origins and hosts may send requests over HTTP/1.1, through Node's own server and client. */

import assert from 'node:assert/strict';
import { createServer, type IncomingHttpHeaders, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import type { WebAccess } from '@synod/network/http1/web-access.ts';
import { etcdRoutes } from '../../../src/capabilities/keys/routes.ts';
import { pageOf } from '../../metrics/scraped.ts';
import { FakeService } from './fake-service.ts';
import { handlerOf } from './http-client.ts';

interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

async function ask(
  webAccess: WebAccess | undefined,
  headers: Record<string, string>,
  method = 'GET',
): Promise<Answer> {
  const routes = etcdRoutes(new FakeService(), {
    serverVersion: '3.7.0',
    clusterVersion: '3.7.0',
    requestBytesMax: 1_572_864,
    ...pageOf(),
    jsonGateway: true,
    methods: new Map(),
  });
  const server = createServer(handlerOf(routes, webAccess));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  try {
    return await new Promise<Answer>((resolve, reject) => {
      request({ host: '127.0.0.1', port, path: '/version', method, headers, agent: false }, (response) => {
        let body = '';
        response.setEncoding('utf8');
        response.on('data', (chunk: string) => {
          body += chunk;
        });
        response.on('end', () => resolve({ status: response.statusCode!, headers: response.headers, body }));
      })
        .on('error', reject)
        .end();
    });
  } finally {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  }
}

const ORIGIN = 'https://console.example';
const SOME_ORIGINS: WebAccess = { origins: [ORIGIN], hosts: 'any' };
const SOME_HOSTS: WebAccess = { origins: 'any', hosts: ['a.example', '::1'] };

test('without lists, every origin and every host is accepted', async () => {
  const { status, headers } = await ask(undefined, { origin: ORIGIN, host: 'anything:1' });
  assert.equal(status, 200);
  assert.equal(headers['access-control-allow-origin'], '*');
  assert.equal(headers['vary'], undefined);
});

test('listed origins get the headers of CORS, and others do not', async () => {
  const known = await ask(SOME_ORIGINS, { origin: ORIGIN });
  assert.equal(known.headers['access-control-allow-origin'], ORIGIN);
  assert.equal(known.headers['access-control-allow-methods'], 'POST, GET, OPTIONS, PUT, DELETE');
  for (const headers of [{ origin: 'https://evil.example' }, { origin: `${ORIGIN}:1` }, {}]) {
    const other = await ask(SOME_ORIGINS, headers as Record<string, string>);
    // The response is sent, and the browser hides it from the page.
    assert.equal(other.status, 200);
    assert.equal(other.headers['access-control-allow-origin'], undefined);
    assert.equal(other.headers['access-control-allow-headers'], undefined);
    assert.equal(other.headers['vary'], 'Origin');
  }
});

test('a preflight request follows the same rule', async () => {
  const known = await ask(SOME_ORIGINS, { origin: ORIGIN }, 'OPTIONS');
  assert.deepEqual([known.status, known.headers['access-control-allow-origin']], [200, ORIGIN]);
  const other = await ask(SOME_ORIGINS, { origin: 'null' }, 'OPTIONS');
  assert.deepEqual([other.status, other.headers['access-control-allow-origin']], [200, undefined]);
});

test('requests for a host that is not listed always get 421', async () => {
  for (const method of ['GET', 'OPTIONS', 'POST'])
    for (const host of ['evil.example', 'evil.example:2379', 'a.example.evil', '[::2]:1', '::2', '']) {
      const { status, headers, body } = await ask(SOME_HOSTS, { host }, method);
      assert.equal(status, 421, `${method} ${host}`);
      assert.equal(headers['access-control-allow-origin'], undefined);
      assert.match(body, /--host-whitelist/);
    }
});

test('a listed host is served with any port', async () => {
  for (const host of ['a.example', 'a.example:2379', '[::1]', '[::1]:2379'])
    assert.equal((await ask(SOME_HOSTS, { host })).status, 200, host);
});

test('a page of another origin cannot write, also not with a request that needs no preflight', async () => {
  const refused = await ask(SOME_ORIGINS, { origin: 'https://other.example' }, 'POST');
  assert.equal(refused.status, 403);
  assert.match(refused.body, /"https:\/\/other.example": name that origin in --cors/);
  const own = { origin: 'https://other.example', 'sec-fetch-site': 'same-origin' };
  // The route has no POST.
  for (const headers of [{ origin: ORIGIN }, own, {}])
    assert.equal((await ask(SOME_ORIGINS, headers, 'POST')).status, 405);
});
