/** The table of HTTP routes: the longest match wins, and methods are checked by path. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { sendText } from '@synod/network/http1/text-answers.ts';
import { type HttpRoute, HttpRoutes } from '../../src/host/http/http-routes.ts';
import { type HttpAnswer, ServedHandler } from '../capabilities/keys/http-client.ts';

const route = (path: string, name: string, method?: string): HttpRoute => ({
  path,
  ...(method === undefined ? {} : { method }),
  handler: (_, response, target) => sendText(response, 200, `${name} ${target.path} ${target.query}`),
});

async function served(t: TestContext, ...routes: readonly HttpRoute[]) {
  const table = new HttpRoutes();
  table.add(...routes);
  const server = await ServedHandler.start(table.handler());
  t.after(() => server.stop());
  return (path: string, method = 'GET'): Promise<HttpAnswer> => server.ask(path, { method });
}

test('an exact path is preferred, then the longest prefix', async (t) => {
  const ask = await served(t, route('/a/', 'a'), route('/a/b/', 'b'), route('/a/b', 'exact'));
  assert.equal((await ask('/a/x?q=1')).body, 'a /a/x q=1');
  assert.equal((await ask('/a/b/c%20d')).body, 'b /a/b/c d ');
  assert.equal((await ask('/a/b')).body, 'exact /a/b ');
  assert.equal((await ask('/a')).status, 404);
  assert.equal((await ask('/')).status, 404);
});

test('each method has its own handler, GET handles HEAD, and 405 lists the allowed methods', async (t) => {
  const ask = await served(t, route('/kv', 'read', 'GET'), route('/kv', 'write', 'PUT'));
  assert.equal((await ask('/kv')).body, 'read /kv ');
  assert.equal((await ask('/kv', 'PUT')).body, 'write /kv ');
  const head = await ask('/kv', 'HEAD');
  assert.deepEqual([head.status, head.body], [200, '']);
  const refused = await ask('/kv', 'DELETE');
  assert.deepEqual([refused.status, refused.headers.allow], [405, 'GET, PUT']);
});

test('a path with doubled slashes or dots is redirected, with its query', async (t) => {
  const ask = await served(t, route('/a/', 'a'));
  const { status, headers } = await ask('/a//b/../c?q=1');
  assert.deepEqual([status, headers.location], [307, '/a/c?q=1']);
});

test('a second handler for the same path and method is an error', () => {
  const table = new HttpRoutes();
  table.add(route('/a', 'one', 'GET'), route('/a', 'two', 'POST'));
  assert.throws(() => table.add(route('/a', 'three', 'GET')), /two HTTP routes for GET \/a/);
});

test('OPTIONS is a preflight unless a route names it, and the host is checked either way', async (t) => {
  const table = new HttpRoutes();
  table.add(route('/any', 'any'), route('/own', 'own', 'OPTIONS'));
  for (const [hosts, expected] of [
    ['any', ['200 ', '200 own /own ']],
    [[], ['421 this member', '421 this member']],
  ] as const) {
    const server = await ServedHandler.start(table.handler({ origins: 'any', hosts }));
    t.after(() => server.stop());
    const answers = await Promise.all(
      ['/any', '/own'].map((path) => server.ask(path, { method: 'OPTIONS' })),
    );
    assert.deepEqual(
      answers.map(({ status, body }) => `${status} ${body.slice(0, 11)}`),
      expected,
    );
  }
});
