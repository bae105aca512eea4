/** The npm client `consul`. Its package does not contain its own tests, so these cover the same subjects. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { before, beforeEach, test } from 'node:test';
import { consulCluster, describeConsul } from './cluster.ts';
import { type Consul, connectConsul, type Pair, type Rows } from './npm-client.ts';

const SESSION_FIELDS = [
  'Behavior',
  'CreateIndex',
  'ID',
  'LockDelay',
  'ModifyIndex',
  'Name',
  'Node',
  'NodeChecks',
  'ServiceChecks',
  'TTL',
];
const PAIR_FIELDS = ['CreateIndex', 'Flags', 'Key', 'LockIndex', 'ModifyIndex', 'Value'];
const fieldsOf = (value: unknown): string[] => Object.keys(value as object).sort();
const column = (rows: Rows, name: string): unknown[] => rows.map((row) => row[name]);

describeConsul('npm consul', () => {
  const { port } = consulCluster();
  let consul: Consul;
  before(() => {
    consul = connectConsul(port(2));
  });
  beforeEach(async () => {
    await consul.kv.del({ recurse: true });
  });

  test('reads and writes keys', async () => {
    assert.equal(await consul.kv.set('hello', 'world'), true);
    const pair = (await consul.kv.get('hello')) as Pair;
    assert.deepEqual([fieldsOf(pair), pair.Value, pair.Flags], [PAIR_FIELDS, 'world', 0]);
    assert.deepEqual(await consul.kv.get({ key: 'hello', raw: true }), Buffer.from('world'));
    assert.equal(await consul.kv.get('none'), undefined);
    assert.equal(((await consul.kv.get({ recurse: true })) as Pair[]).length, 1);
    assert.equal(await consul.kv.set('empty', null), true);
    assert.equal(((await consul.kv.get('empty')) as Pair).Value, null);
    await consul.kv.del('hello');
    assert.equal(await consul.kv.get('hello'), undefined);
  });

  test('lists names, up to a separator', async () => {
    for (const key of ['a/x/1', 'a/y/2', 'b']) await consul.kv.set(key, 'value');
    assert.deepEqual(await consul.kv.keys('a'), ['a/x/1', 'a/y/2']);
    assert.deepEqual(await consul.kv.keys({ key: 'a/', separator: '/' }), ['a/x/', 'a/y/']);
    assert.deepEqual(await consul.kv.keys(), ['a/x/1', 'a/y/2', 'b']);
  });

  test('a blocking read waits for an update', async () => {
    await consul.kv.set('k', '1');
    const { ModifyIndex } = (await consul.kv.get('k')) as Pair;
    const waiting = consul.kv.get({ key: 'k', index: ModifyIndex, wait: '30s' }) as Promise<Pair>;
    await consul.kv.set('k', '2');
    assert.equal((await waiting).Value, '2');
  });

  test('a watch reports each change', async () => {
    const watch = consul.watch({ method: consul.kv.get, options: { key: 'watched' } });
    const values: unknown[] = [];
    for (const next of [undefined, '1', '2', undefined]) {
      const changed = once(watch, 'change');
      if (next !== undefined) await consul.kv.set('watched', next);
      else if (values.length > 0) await consul.kv.del('watched');
      const [pair] = (await changed) as [Pair | undefined];
      values.push(pair?.Value);
    }
    watch.end();
    assert.deepEqual(values, [undefined, '1', '2', undefined]);
  });

  test('creates, shows, renews and ends sessions', async () => {
    const { ID } = await consul.session.create();
    const session = await consul.session.get(ID);
    assert.deepEqual(fieldsOf(session), SESSION_FIELDS);
    assert.deepEqual(await consul.session.node(String(session!['Node'])), [session]);
    assert.deepEqual(await consul.session.node('none'), []);
    assert.deepEqual(await consul.session.list(), [session]);
    assert.deepEqual(await consul.session.renew(ID), [session]);
    await consul.session.destroy(ID);
    assert.equal(await consul.session.get(ID), undefined);
  });

  test('registers a node with a service, and finds both in the catalogue', async () => {
    const { catalog } = consul;
    await catalog.register({ node: 'db', address: '127.0.0.9', service: { service: 'sql', tags: ['main'] } });
    assert.deepEqual(await catalog.datacenters(), ['dc1']);
    assert.ok(column(await catalog.nodes(), 'Node').includes('db'));
    assert.deepEqual((await catalog.services())['sql'], ['main']);
    assert.deepEqual(fieldsOf((await catalog.node.services('db')).Services), ['sql']);
    assert.deepEqual(column(await catalog.service.nodes('sql'), 'Address'), ['127.0.0.9']);
    await catalog.deregister('db');
    assert.deepEqual(await catalog.service.nodes('sql'), []);
  });

  test('finds a check by service, node and state', async () => {
    const { agent, health } = consul;
    await agent.service.register({ name: 'web', check: { ttl: '1h' } });
    const checks = await health.checks('web');
    assert.deepEqual(column(await health.node(String(checks[0]!['Node'])), 'CheckID'), [
      'serfHealth',
      'service:web',
    ]);
    assert.deepEqual(await health.state('critical'), checks);
    await agent.check.pass('service:web');
    assert.equal((await health.service({ service: 'web', passing: true })).length, 1);
  });

  test('fires and lists events', async () => {
    await consul.event.fire('deploy', 'now');
    assert.deepEqual(column(await consul.event.list('deploy'), 'Payload'), ['now']);
  });

  test('writes two keys in a transaction', async () => {
    const set = (Key: string, value: string): object => ({
      KV: { Verb: 'set', Key, Value: Buffer.from(value).toString('base64') },
    });
    const { Results } = await consul.transaction.create([set('key1', 'value1'), set('key2', 'value2')]);
    assert.deepEqual(
      Results.map(({ KV }) => KV.Key),
      ['key1', 'key2'],
    );
    assert.equal(((await consul.kv.get('key2')) as Pair).Value, 'value2');
  });
});
