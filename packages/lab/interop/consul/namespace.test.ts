/** The npm client `consul` in a namespace of a cluster that has no Consul of its own. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cluster } from '../../harness/cluster.ts';
import { describeConsul } from './cluster.ts';
import { connectConsul, type Pair } from './npm-client.ts';

describeConsul('a namespace', () => {
  test('H8 a lock and a service outlive a move, and every member shows them', async (t) => {
    const cluster = await Cluster.start({ memberCount: 4, hasNamespaces: true });
    t.after(() => cluster.destroy());
    const port = await cluster.createNamespace('catalogue', ['--protocol=consul']);
    const clients = cluster.members.map(({ options }) => connectConsul(port + options.namespacePortOffset!));
    const [{ hosts }] = JSON.parse(await cluster.synod('namespace', 'list', '-w', 'json')).namespaces;
    const first = clients[cluster.members.findIndex(({ name }) => name === hosts[0])]!;
    const { ID } = await first.session.create({ ttl: '60s' });
    assert.equal(await first.kv.set({ key: 'lock', value: 'mine', acquire: ID }), true);
    await first.agent.service.register({ name: 'web', port: 80 });
    await cluster.synod('member', 'drain', hosts[0]);
    for (const client of clients) {
      assert.equal(((await client.kv.get('lock')) as Pair).Session, ID);
      await client.session.renew(ID);
      assert.equal((await client.health.service({ service: 'web', passing: true })).length, 1);
    }
  });
});
