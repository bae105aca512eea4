/** What the clients of `--churn` do. Each chore deletes what it has made, so the cluster's contents stay the same size. */
import assert from 'node:assert/strict';
import { randomBytes, randomInt } from 'node:crypto';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { freePortsFrom } from '@synod/network/test/free-ports.ts';
import { persistently } from '@synod/network/test/until.ts';
import { connectTo, databaseUrl } from '../../../server/src/capabilities/postgres/commands/database-url.ts';
import { ZooKeeperClient } from '../../../server/src/capabilities/zookeeper/commands/zookeeper-client.ts';
import { greeting } from '../../../server/test/member/flood-frames.ts';
import { CONSUL_KEYS } from '../../harness/stores/consul.ts';
import { S3Client } from '../../harness/stores/files.ts';
import { KEYS } from '../../harness/stores/keys.ts';
import { SqsClient } from '../../harness/stores/messages.ts';
import { postgresUrl, ROWS } from '../../harness/stores/rows.ts';
import { hostAndPort, type Store } from '../../harness/stores/store.ts';
import { successful, WebClient } from '../../harness/stores/web-client.ts';
import { ZNODES } from '../../harness/stores/znodes.ts';
import { ZOOKEEPER_GREETING } from '../floods/disturbances.ts';
import { DOORS, type Doors, type Site } from './site.ts';

/** `at`: any member. `name`: no other run has it. */
export type Chore = (at: Doors, name: string) => Promise<unknown>;

const ITEMS_A_VISIT = 10;
const EPHEMERAL = 1;
const JSON_BODY = { 'content-type': 'application/json' };
/** What a client has sent when it leaves. */
const HALF_A_POST = 'POST /v3/kv/put HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-length: 50000\r\n\r\n{"key":';
const BEGINNINGS: Partial<Record<keyof Doors, readonly (string | Buffer)[]>> = {
  client: [HALF_A_POST, Buffer.concat([greeting(), Buffer.of(0, 1, 0, 1)])],
  zookeeper: [Buffer.concat([ZOOKEEPER_GREETING, Buffer.of(0, 0, 1, 0, 0)])],
  postgres: [Buffer.of(0, 0, 0, 80, 0, 3, 0, 0)],
};

/** Random, so that nothing is stored only once for all. */
const textOf = (bytes: number): string => randomBytes(bytes / 2).toString('hex');
/** A change of the leader may fail a deletion. Without another try, the leftover would look like a leak. */
const surely = (remove: () => Promise<unknown>) => persistently(remove, { everyMs: 1_000, withinMs: 15_000 });

async function using<Client extends { close(): unknown }>(
  client: Client,
  work: (client: Client) => Promise<unknown>,
): Promise<void> {
  await work(client).finally(() => client.close());
}

/** Each chore with the seconds between its runs. */
export function choresOf(site: Site): Record<string, readonly [seconds: number, Chore]> {
  const access = { ...site.access, accessKey: site.accessKeys.root! };
  const { password } = access;
  const token = { 'x-consul-token': `root:${password}` };

  const visit =
    (store: Store): Chore =>
    (at, name) =>
      using(store.open(at, access, `churn${store.name.length}`), async (client) => {
        await client.prepare?.();
        const names = Array.from({ length: ITEMS_A_VISIT }, (_, item) => `${name}-${item}`);
        for (const item of names) await client.create(item, textOf(2_000));
        // Also what a failed visit has left.
        for (const [item] of await client.readAll(names)) await client.delete!(item);
      });

  /** PostgreSQL's log and archive grow up to a bound. With this, they reach it and are trimmed in each tenth of an hour. */
  const writeWal: Chore = async (at) =>
    using(await connectTo(databaseUrl({ url: postgresUrl([at], access) })), (sql) =>
      sql.query(`SELECT pg_logical_emit_message(true, 'churn', repeat('x', 2500000))`),
    );

  const dropConnections: Chore = (at) =>
    Promise.all(
      DOORS.map(async (door) => {
        const beginnings = BEGINNINGS[door] ?? [HALF_A_POST, 'GET / HTTP/1.1\r\nho'];
        const socket = connect(hostAndPort(at[door])).on('error', () => {});
        socket.resume().write(beginnings[randomInt(beginnings.length)]!);
        await sleep(randomInt(200));
        if (randomInt(2) === 0) socket.destroy();
        else socket.resetAndDestroy();
      }),
    );

  /** The lease and the watch outlive their connection. */
  const abandonLease: Chore = (at, name) =>
    using(new WebClient(at.client, access), async (web) => {
      const post = async (path: string, body: object, headers = {}) =>
        JSON.parse((await successful(web.send(`POST /v3/${path}`, headers, JSON.stringify(body)))).text);
      const headers = { authorization: (await post('auth/authenticate', { name: 'quiet', password })).token };
      const key = btoa(name);
      post('watch', { create_request: { key } }, headers).catch(() => {});
      await post('kv/put', { key, lease: (await post('lease/grant', { TTL: 3 }, headers)).ID }, headers);
    });

  const zookeeperSession: Chore = async (at, name) =>
    using(await ZooKeeperClient.open(hostAndPort(at.zookeeper)), async (client) => {
      await client.logIn(`quiet:${site.accessKeys.quiet!.secret}`);
      await client.create(`/${name}`, null, OPEN_ACL, EPHEMERAL);
      await client.getData(`/${name}`, true);
    });

  const consulService: Chore = (at, name) =>
    using(new WebClient(at.consul, access), async (web) => {
      const put = (path: string, body = {}) =>
        successful(web.send(`PUT /v1/${path}`, token, JSON.stringify(body)));
      try {
        await put('catalog/register', { Node: name, Address: '127.0.0.1', Service: { Service: name } });
        web.send(`GET /v1/health/service/${name}?index=${2 ** 40}`, token).catch(() => {});
        const session = await put('session/create', { TTL: '10s', Behavior: 'delete', LockDelay: '1s' });
        await put(`kv/${name}?acquire=${JSON.parse(session.text).ID}`);
      } finally {
        await surely(() => put('catalog/deregister', { Node: name }));
      }
    });

  const dashboard: Chore = (at) =>
    using(new WebClient(at.dashboard, access), async (web) => {
      const call = (name: string, body: object, headers = {}) =>
        successful(web.send(`POST /api/v1/${name}`, { ...JSON_BODY, ...headers }, JSON.stringify(body)));
      const headers = {
        'synod-token': JSON.parse((await call('signIn', { name: 'root', password })).text).token,
      };
      await call('overview', { historyMs: 60_000 }, headers);
      await call('signOut', {}, headers);
    });

  const wrongSignIns: Chore = async (at, name) => {
    const refused = (address: string, line: string, headers: Record<string, string>) =>
      using(new WebClient(address, access), async (web) => {
        const body = JSON.stringify({ name: randomInt(2) === 0 ? 'flooder' : name, password: name });
        assert.ok((await web.send(line, headers, body)).status >= 400, `${line} took a wrong password`);
      });
    const ways = [
      () => refused(at.client, 'POST /v3/auth/authenticate', {}),
      () => refused(at.dashboard, 'POST /api/v1/signIn', JSON_BODY),
      () => refused(at.consul, 'PUT /v1/kv/wrong', { 'x-consul-token': `flooder:${name}` }),
      () => refused(at.webdav, 'PUT /wrong/file', { authorization: `Basic ${btoa(`flooder:${name}`)}` }),
      async () =>
        using(await ZooKeeperClient.open(hostAndPort(at.zookeeper)), (client) =>
          assert.rejects(client.logIn(`flooder:${name}`)),
        ),
    ];
    await ways[randomInt(ways.length)]!();
  };

  const queue: Chore = (at, QueueUrl) =>
    using(new SqsClient(at.sqs, access), async (sqs) => {
      try {
        await sqs.call('CreateQueue', { QueueName: QueueUrl });
        for (let sent = 0; sent < ITEMS_A_VISIT; sent++)
          await sqs.call('SendMessage', { QueueUrl, MessageBody: textOf(2_000) });
        for (const { ReceiptHandle } of (await sqs.receive(QueueUrl, {})).slice(1))
          await sqs.call('DeleteMessage', { QueueUrl, ReceiptHandle });
        sqs.receive(QueueUrl, { WaitTimeSeconds: 20 }).catch(() => {});
      } finally {
        await surely(() => sqs.call('DeleteQueue', { QueueUrl }));
      }
    });

  /** Deleting a bucket gives up its trash. */
  const bucket: Chore = (at, name) =>
    using(new S3Client(at.s3, access), async (s3) => {
      const send = (line: string, body?: string) => successful(s3.send(line, {}, body), 404);
      try {
        await send(`PUT /${name}`);
        for (const bytes of [100, 2_000, 100_000]) await send(`PUT /${name}/${bytes}`, textOf(bytes));
        await send(`GET /${name}/100000`);
      } finally {
        await surely(async () => {
          for (const key of (await send(`GET /${name}`)).all('Key')) await send(`DELETE /${name}/${key}`);
          await send(`DELETE /${name}`);
        });
      }
    });

  const namespace: Chore = async (_, name) => {
    const port = await freePortsFrom([0, 10, 20]);
    try {
      await site.synod(`namespace create ${name} --port=${port} --no-auth`);
      await site.synod('put key value', `127.0.0.1:${port}`);
    } finally {
      await surely(() => site.synod(`namespace delete ${name} --yes`));
    }
  };

  const moveLeader: Chore = async () => {
    const ids = (await site.synod('member list')).match(/^\w+(?=,)/gm)!;
    const leader = site.cluster.members[await site.leaderPlace()]!;
    const own = (await site.synod('endpoint status', leader.endpoint)).split(', ')[1];
    await site.synod(`move-leader ${ids.filter((id) => id !== own)[randomInt(2)]}`);
  };

  return {
    keys: [6, visit(KEYS)],
    znodes: [4, visit(ZNODES)],
    'Consul keys': [4, visit(CONSUL_KEYS)],
    rows: [10, visit(ROWS)],
    WAL: [5, writeWal],
    'dropped connections': [1, dropConnections],
    'leases and watches': [8, abandonLease],
    'ZooKeeper sessions': [2, zookeeperSession],
    'Consul services': [4, consulService],
    dashboard: [20, dashboard],
    metrics: [20, async (at) => (await fetch(`http://${at.client}/metrics`)).text()],
    'wrong sign-ins': [10, wrongSignIns],
    queues: [4, queue],
    buckets: [6, bucket],
    namespaces: [30, namespace],
    'leader changes': [45, moveLeader],
  };
}
