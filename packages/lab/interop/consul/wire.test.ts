/** Consul's HTTP API without a client: the table of its answers, and input that no client should send. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { ConsulClient } from '../../../server/test/capabilities/consul/consul-client.ts';
import { ANSWERS } from './answers.ts';
import { consulCluster, describeConsul } from './cluster.ts';

const SERVICE = {
  ID: 's',
  Tags: ['a'],
  Port: 1,
  Meta: { a: 'b' },
  Weights: { Passing: 1 },
  TaggedAddresses: { lan: { Port: 1 } },
  Proxy: { Config: { a: 1 } },
};
const CHECK = { Node: 'n', Name: 'c', Definition: { Interval: '1s', Header: { a: ['b'] } }, ModifyIndex: 0 };

/** Valid bodies, by path. */
const BODIES: Readonly<Record<string, unknown>> = {
  'catalog/register': { Node: 'n', Address: 'a', Service: { ...SERVICE, Service: 's' }, Check: CHECK },
  'agent/service/register': { Name: 's', Checks: [{ TTL: '1h', DeregisterCriticalServiceAfter: '1h' }] },
  'session/create': { TTL: '1h', LockDelay: 1, NodeChecks: ['serfHealth'], ServiceChecks: [] },
  txn: [
    { KV: { Verb: 'cas', Key: 'k', Index: 0, Flags: 0 } },
    { Check: { Verb: 'cas', Check: { ...CHECK, Definition: {} } } },
  ],
};

/** As JSON. */
const ODD_VALUES = [
  'null',
  '-1',
  '1e300',
  '18446744073709551615',
  '""',
  '"\\ud800"',
  '"99999999999999h"',
  '[{}]',
  `${'['.repeat(9_000)}${']'.repeat(9_000)}`,
];

describeConsul('Consul’s answers', () => {
  const { port } = consulCluster();
  const consul = new ConsulClient(port(1));

  for (const [title, rows] of Object.entries(ANSWERS))
    test(title, async () => {
      for (const [request, status, answer, body = '', headers = {}] of rows) {
        const reply = await consul.send(request, {
          body: typeof body === 'string' ? body : JSON.stringify(body),
        });
        const text = reply.text
          .replace(/("(?:Create|Modify)Index":)\d+/g, '$10')
          .replace(/[\da-f]{8}-[\da-f-]{27}/g, 'U');
        const message = `${request}: ${reply.status} ${text.slice(0, 2_000)}`;
        assert.equal(reply.status, status, message);
        if (answer instanceof RegExp) assert.match(text, answer, message);
        else assert.deepEqual(typeof answer === 'string' ? text : JSON.parse(text), answer, message);
        for (const [name, value] of Object.entries(headers))
          assert.equal(reply.headers[name] ?? null, value, `${request}: ${name}`);
      }
    });

  test('odd values and garbage get clear answers, and do not disturb a client that waits', async () => {
    await consul.send('PUT /v1/kv/calm', { body: 'before' });
    const waiting = consul.send(`/v1/kv/calm?raw&index=${(await consul.send('/v1/kv/calm')).index}`);
    for (const [path, valid] of Object.entries(BODIES)) {
      assert.ok(
        [200, 409].includes((await consul.send(`PUT /v1/${path}`, { body: JSON.stringify(valid) })).status),
        path,
      );
      for (const body of withOneOddValue(valid)) {
        const { text } = await consul.send(`PUT /v1/${path}`, { body });
        assert.doesNotMatch(text, /internal error/, `${path} ${body.slice(0, 400)}`);
      }
    }
    for (const garbage of [
      '\0\xff\r\n\r\n',
      'GET /v1/kv/a b c\r\n\r\n',
      'PUT /v1/kv/calm HTTP/1.1\r\nhost: a\r\ncontent-length: 9\r\n\r\ncut',
    ]) {
      const socket = connect(consul.port, '127.0.0.1').end(garbage, 'latin1');
      const [answer] = await once(socket, 'data');
      socket.destroy();
      assert.match(String(answer), /^HTTP\/1.1 400 /);
    }
    for (const place of [0, 1, 2])
      assert.equal((await new ConsulClient(port(place)).send('/v1/health/service/s')).status, 200);
    await consul.send('PUT /v1/kv/calm', { body: 'after' });
    assert.equal((await waiting).text, 'after');
  });
});

/** The JSON of a value, with each of its parts in turn replaced by each odd value. */
function* withOneOddValue(valid: unknown): Generator<string> {
  for (let place = 0; ; place++) {
    let count = 0;
    const text = JSON.stringify(valid, (_, value: unknown) => (count++ === place ? 'HERE' : value));
    if (count <= place) return;
    for (const odd of ODD_VALUES) yield text.replace('"HERE"', odd);
  }
}
