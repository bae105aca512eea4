/** For the contract test: how to switch each capability on, and how its own clients write and read one named thing. */
import assert from 'node:assert/strict';
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { OPCODE } from '../../src/capabilities/zookeeper/records/opcodes.ts';
import { REQUESTS } from '../../src/capabilities/zookeeper/records/records.ts';
import { SETTINGS as CONSUL_SETTINGS, clientOf } from '../capabilities/consul/consul-client.ts';
import { DoorClient } from '../capabilities/files/door-client.ts';
import { SETTINGS as FILE_SETTINGS } from '../capabilities/files/served-doors.ts';
import { ANY_PORT, clientAt } from '../capabilities/queues/queue-member.ts';
import { FrameClient } from '../capabilities/zookeeper/frame-client.ts';
import { TEST_SETTINGS, zookeeperPort } from '../capabilities/zookeeper/served-cluster.ts';
import type { ClusterOptions, TestMember } from '../member/test-cluster.ts';

/** Both methods try once, and reject if the member does not do it. */
export interface CapabilityClient {
  readonly options: ClusterOptions;
  /** May be repeated. */
  write(member: TestMember, name: string): Promise<unknown>;
  read(member: TestMember, name: string): Promise<unknown>;
  /** Default: `read`. */
  readRestored?(member: TestMember, name: string): Promise<unknown>;
  /** Its first write also founds a group, for which its clients retry. */
  readonly startsLate?: true;
}

const NODE_EXISTS = -110;

export async function inSession(
  member: TestMember,
  work: (client: FrameClient) => Promise<void>,
): Promise<void> {
  const client = new FrameClient(zookeeperPort(member));
  const closed = client.closed().then(() => assert.fail('the member closed the connection'));
  await Promise.race([client.begin().then(() => work(client)), closed]).finally(() =>
    client.socket.destroy(),
  );
}

async function askConsul(member: TestMember, line: string, body?: object): Promise<string> {
  const { status, text } = await clientOf(member).send(line, body && { body: JSON.stringify(body) });
  assert.equal(status, 200, text);
  return text;
}

const s3At = ({ ports }: TestMember): DoorClient => new DoorClient(ports['s3']![0]!);

/** PostgreSQL needs more than Node, so its client is in the laboratory. */
export const CAPABILITY_CLIENTS: Readonly<Record<string, CapabilityClient>> = {
  keys: {
    options: {},
    write: (member, name) => member.client.put(name, name),
    read: async (member, name) => assert.equal(await member.client.get(name), name),
  },
  zookeeper: {
    options: { zookeeper: TEST_SETTINGS },
    write: (member, name) =>
      inSession(member, async (client) => {
        const node = { path: `/${name}`, data: null, acl: OPEN_ACL, flags: 0 };
        assert.ok([0, NODE_EXISTS].includes((await client.ask(OPCODE.create, REQUESTS.create, node)).err));
      }),
    read: (member, name) =>
      inSession(member, async (client) => {
        const { err } = await client.ask(OPCODE.exists, REQUESTS.watch, { path: `/${name}`, watch: false });
        assert.equal(err, 0);
      }),
  },
  // A service has passed once the member that it registered at has run its check.
  consul: {
    options: { consul: CONSUL_SETTINGS },
    async write(member, name) {
      const Check = { TCP: new URL(member.relay.url).host, Interval: '1s' };
      await askConsul(member, 'PUT /v1/agent/service/register', { Name: name, Check });
      await askConsul(member, `PUT /v1/kv/consul/${name}`, {});
    },
    async read(member, name) {
      await askConsul(member, `/v1/kv/consul/${name}`);
      assert.match(await askConsul(member, `/v1/health/checks/${name}`), /"Status": ?"passing"/);
      assert.match(await askConsul(member, '/v1/catalog/services'), /"consul"/);
      const metrics = await fetch(`http://127.0.0.1:${member.ports['clients']![0]}/metrics`);
      assert.match(await metrics.text(), /^consul_state_nodes 3$/m);
    },
    // Its check goes to a port of the old cluster.
    async readRestored(member, name) {
      await askConsul(member, `/v1/kv/consul/${name}`);
      assert.match(await askConsul(member, `/v1/catalog/service/${name}`), /"Node": ?"m1"/);
    },
  },
  queues: {
    options: { sqs: { ...ANY_PORT, groups: 1 } },
    async write(member, QueueName) {
      await clientAt(member).call('CreateQueue', { QueueName });
      await clientAt(member).call('SendMessage', { QueueUrl: QueueName, MessageBody: QueueName });
    },
    async read(member, QueueUrl) {
      const { Messages } = await clientAt(member).call('ReceiveMessage', { QueueUrl, VisibilityTimeout: 0 });
      assert.equal(Messages?.[0]?.Body, QueueUrl);
    },
  },
  files: {
    options: { files: FILE_SETTINGS },
    startsLate: true,
    async write(member, name) {
      await s3At(member).send('PUT /bucket');
      // Large enough for a blob.
      await s3At(member).ok(`PUT /bucket/${name}`, {}, name.repeat(50_000));
    },
    read: async (member, name) =>
      assert.ok((await s3At(member).text(`/bucket/${name}`)) === name.repeat(50_000)),
  },
};
