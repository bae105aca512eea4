/** The common operations of ZooKeeper, Consul, queues and files, at a real member. */
import assert from 'node:assert/strict';
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { OPCODE } from '../../../server/src/capabilities/zookeeper/records/opcodes.ts';
import { REQUESTS } from '../../../server/src/capabilities/zookeeper/records/records.ts';
import {
  type ConsulClient,
  clientOf,
  SETTINGS,
} from '../../../server/test/capabilities/consul/consul-client.ts';
import { serveDoors } from '../../../server/test/capabilities/files/served-doors.ts';
import { queueMember } from '../../../server/test/capabilities/queues/queue-member.ts';
import { FrameClient } from '../../../server/test/capabilities/zookeeper/frame-client.ts';
import { servedCluster, zookeeperPort } from '../../../server/test/capabilities/zookeeper/served-cluster.ts';
import type { CostRow } from '../row.ts';
import { clientAt, countRequests, countSteps, crowdedMember, inBatches } from './served-member.ts';

/** A new cluster rises to the newest version after an election timeout. */
const SOON = { electionTimeoutMs: 600 };

const znode = (path: string) => ({ path, data: Buffer.from('value'), acl: OPEN_ACL, flags: 0 });

const zookeeper = (
  name: string,
  operation: (client: FrameClient, at: number) => Promise<{ err: number }>,
): CostRow => ({
  name: `zookeeper: ${name}`,
  of: 'other znodes with watches',
  n: 100,
  async run(n, meter) {
    const [member] = (await servedCluster(meter)).members;
    const [other, client] = [new FrameClient(zookeeperPort(member)), new FrameClient(zookeeperPort(member))];
    meter.after(() => [other, client].map(({ socket }) => socket.destroy()));
    await Promise.all([other.begin(), client.begin()]);
    await inBatches(n, (at) => {
      other.send(OPCODE.create, REQUESTS.create, znode(`/other${at}`));
      return other.ask(OPCODE.exists, REQUESTS.watch, { path: `/other${at}`, watch: true });
    });
    await client.ask(OPCODE.create, REQUESTS.create, znode('/own'));
    await countRequests(meter, member!, async (at) => assert.equal((await operation(client, at)).err, 0));
  },
});

const consul = (
  name: string,
  operation: (client: ConsulClient, at: number) => Promise<unknown>,
): CostRow => ({
  name: `consul: ${name}`,
  of: 'other keys, sessions, services and checks',
  n: 50,
  async run(n, meter) {
    const { cluster, member } = await crowdedMember(meter, n, { ...SOON, consul: SETTINGS });
    await cluster.upgraded();
    const client = clientOf(member);
    await inBatches(n, (at) => Promise.all([client.session(), register(client, `other${at}`)]));
    await countRequests(meter, member, (at) => operation(client, at));
  },
});

async function register(client: ConsulClient, Name: string): Promise<void> {
  const body = JSON.stringify({ Name, Check: { TTL: '10m' } });
  assert.equal((await client.send('PUT /v1/agent/service/register', { body })).status, 200);
}

export const ROWS: readonly CostRow[] = [
  zookeeper('a create, a set and a delete', async (client, at) => {
    const path = `/own/${at}`;
    await client.ask(OPCODE.create, REQUESTS.create, znode(path));
    await client.ask(OPCODE.setData, REQUESTS.setData, { path, data: null, version: -1 });
    return client.ask(OPCODE.delete, REQUESTS.version, { path, version: 1 });
  }),
  zookeeper('a get', (client) => client.ask(OPCODE.getData, REQUESTS.watch, { path: '/own', watch: false })),
  consul('a put and a get', async (client, at) => {
    await client.json(`PUT /v1/kv/own/${at}`, { body: '1' });
    assert.equal(await client.json(`/v1/kv/own/${at}?raw`), 1);
  }),
  consul('a session with a lock, from creation to end', async (client, at) => {
    const session = await client.session({ TTL: '10m' });
    assert.equal(await client.json(`PUT /v1/kv/own/${at}?acquire=${session}`), true);
    await client.json(`PUT /v1/session/destroy/${session}`);
  }),
  consul('a service with a check, from registration to removal', async (client) => {
    await register(client, 'own');
    for (const path of ['check/pass/service:own', 'service/deregister/own'])
      assert.equal((await client.send(`PUT /v1/agent/${path}`)).status, 200);
  }),
  {
    name: 'queues: a send, a receive and a delete',
    of: 'waiting messages',
    n: 100,
    async run(n, meter) {
      const queue = await (await queueMember(meter, SOON)).client.queue();
      await inBatches(n, () => queue.send('waiting'));
      await countSteps(meter, async () => {
        await queue.send('body');
        await queue.delete(await queue.one({ MaxNumberOfMessages: 1 }));
      });
    },
  },
  {
    name: 'library: a job, from its send to its end',
    of: 'delayed jobs',
    n: 100,
    async run(n, meter) {
      const { member, client } = await queueMember(meter, SOON);
      await client.queue();
      const queue = (await clientAt(meter, member)).queue<number>('jobs');
      await inBatches(n, (at) => queue.send(at, { delayMs: 600_000 }));
      await countSteps(meter, async (at) => {
        await queue.send(at, { id: `job${at}` });
        const [job] = await queue.receive();
        await job!.ack();
      });
    },
  },
  {
    name: 'files: a put, a get and a delete, on the thread of consensus',
    of: 'other objects',
    n: 50,
    async run(n, meter) {
      const { s3 } = await serveDoors(meter, {}, SOON);
      await s3.ok('PUT /bucket');
      await inBatches(n, (at) => s3.ok(`PUT /bucket/other${at}`, {}, 'other'));
      await countSteps(meter, async (at) => {
        await s3.ok(`PUT /bucket/own${at}`, {}, 'value');
        assert.equal(await s3.text(`/bucket/own${at}`), 'value');
        await s3.ok(`DELETE /bucket/own${at}`);
      });
    },
  },
];
