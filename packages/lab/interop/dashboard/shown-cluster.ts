/** A cluster with dashboards, and with something to show in every view. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { type EventEmitter, once } from 'node:events';
import { promisify } from 'node:util';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { connect, op, type Synod } from '@synod/sdk';
import { run } from '../../../server/test/cli/client/recorded-terminal.ts';
import { Cluster, type ClusterOptions } from '../../harness/cluster.ts';
import { requireClient } from '../../harness/npm-clients.ts';
import { PostgresCluster } from '../postgres/cluster.ts';

const PROTOCOLS = ['dashboard', 'consul', 'zookeeper', 'webdav'] as const;
type Served = (typeof PROTOCOLS)[number];

/** `npm run test:interop` installs the client there. */

export class ShownCluster {
  readonly cluster: Cluster;
  readonly database: PostgresCluster | undefined;
  readonly synod: Synod;
  readonly urlOf: (place: number, protocol?: Served) => string;

  private constructor({
    cluster,
    database,
    synod,
    urlOf,
  }: Pick<ShownCluster, 'cluster' | 'database' | 'synod' | 'urlOf'>) {
    this.database = database;
    this.cluster = cluster;
    this.synod = synod;
    this.urlOf = urlOf;
  }

  /** The third member's dashboard is read-only. */
  static async start({ hasPostgres = true } = {}): Promise<ShownCluster> {
    const ports = await freePorts(3 * PROTOCOLS.length);
    const urlOf = (place: number, protocol: Served = 'dashboard'): string =>
      `http://127.0.0.1:${ports[3 * PROTOCOLS.indexOf(protocol) + place]}`;
    const options: ClusterOptions = {
      flagsOf: (place) => [
        ...PROTOCOLS.map((protocol) => `--listen-${protocol}-urls=${urlOf(place, protocol)}`),
        `--dashboard-allow=${place < 2 ? 'edit,backup' : ''}`,
        '--bcrypt-cost=4',
        // The browser competes for the processors.
        '--election-timeout=2000',
      ],
    };
    const database = hasPostgres ? await PostgresCluster.prepare(options) : undefined;
    await database?.start();
    const cluster = database?.base ?? (await Cluster.start(options));
    return new ShownCluster({ cluster, database, urlOf, synod: await connect(cluster.endpoints.split(',')) });
  }

  async fill(): Promise<void> {
    await Promise.all([
      this.addKeys(),
      this.addLocks(),
      this.addServices(),
      this.addZnodes(),
      this.addUsers(),
      this.addQueues(),
      this.addFiles(),
    ]);
  }

  async destroy(): Promise<void> {
    await this.synod.close();
    await (this.database ?? this.cluster).destroy();
  }

  /** Runs a client command of `synod`, and returns its output. */
  async command(line: string): Promise<string> {
    const { code, stdout, stderr } = await run([
      '--command-timeout=1m',
      '--endpoints',
      this.cluster.endpoints,
      ...line.split(' '),
    ]);
    assert.equal(code, 0, `${line}: ${stderr}`);
    return stdout;
  }

  async putToConsul(path: string, body: unknown): Promise<unknown> {
    const response = await fetch(`${this.urlOf(0, 'consul')}/v1/${path}`, {
      method: 'PUT',
      body: JSON.stringify(body),
    });
    assert.ok(response.ok, await response.clone().text());
    return response.json();
  }

  /** Writes many/000000 and so on. */
  async addManyKeys(count: number): Promise<void> {
    let next = 0;
    const write = async (): Promise<void> => {
      while (next < count) {
        const keys = Array.from({ length: 100 }, () => `many/${String(next++).padStart(6, '0')}`);
        await this.synod.transaction({ do: keys.map((key) => op.put(key, 'x')) });
      }
    };
    await Promise.all(Array.from({ length: 8 }, write));
  }

  private async addFiles(): Promise<void> {
    await this.command('files bucket photos --quota 1GiB');
    const names = ['<b>cover.jpg', ...Array.from({ length: 51 }, (_, at) => `trip/${100 + at}.jpg`)];
    for (const name of names) await this.command(`files cp ${import.meta.filename} files:photos/${name}`);
  }

  private async addKeys(): Promise<void> {
    for (const replicas of [2, 4, 6])
      await this.synod.put(
        'config/shop/checkout',
        JSON.stringify({ replicas, currency: 'EUR', timeoutMs: 2500 }, undefined, 2),
      );
    for (const key of ['config/shop/search', 'config/mail/sender', 'flags/new-basket', 'greeting'])
      await this.synod.put(key, 'on');
  }

  private async addLocks(): Promise<void> {
    const { synod } = this;
    await synod.lock('deploy', { value: 'runner-1', ttlSeconds: 120 });
    await synod.lead('scheduler', { value: 'worker-a', ttlSeconds: 60 }).next();
    // These wait until the client closes.
    synod.lock('deploy', { value: 'runner-2', ttlSeconds: 120 }).catch(() => undefined);
    synod
      .lead('scheduler', { value: 'worker-b', ttlSeconds: 60 })
      .next()
      .catch(() => undefined);
  }

  private async addServices(): Promise<void> {
    await this.synod.register('mailer', { address: '127.0.0.1:2525' }, { ttlSeconds: 60 });
    for (const [at, Status] of ['passing', 'critical', 'passing'].entries())
      await this.putToConsul('catalog/register', {
        Node: `app-${at + 1}`,
        Address: `127.0.1.${at + 1}`,
        Service: { Service: 'web', Port: 8080, Tags: ['v2', 'public'] },
        Check: {
          Name: 'HTTP',
          ServiceID: 'web',
          Status,
          Output: Status === 'passing' ? 'OK' : 'connection refused',
        },
      });
    const session = (await this.putToConsul('session/create', {
      Name: 'migrator',
      Node: 'app-1',
      NodeChecks: [],
    })) as { ID: string };
    await this.putToConsul(`kv/jobs/migration?flags=42&acquire=${session.ID}`, 'running');
  }

  private async addZnodes(): Promise<void> {
    const { createClient, ACL, Id, Permission } = requireClient('node-zookeeper-client');
    const client = createClient(new URL(this.urlOf(0, 'zookeeper')).host);
    client.connect();
    await once(client as EventEmitter, 'connected');
    const create = promisify(client.create.bind(client));
    for (const path of ['/brokers', '/brokers/ids']) await create(path);
    for (const id of [1, 2, 3])
      await create(`/brokers/ids/${id}`, Buffer.from(`{"host":"kafka-${id}","port":9092}`));
    const owner = new Id('digest', `ops:${hash('sha1', 'ops:secret', 'base64')}`);
    await create('/vault', Buffer.from('the combination'), [new ACL(Permission.ALL, owner)]);
    client.addAuthInfo('digest', Buffer.from('ops:secret'));
    await create('/vault/inner');
    client.close();
  }

  private async addQueues(): Promise<void> {
    await this.command('queue create mail-dead');
    await this.command('queue create mail --attempts 5 --dead-letter-queue mail-dead');
    for (const order of [1, 2, 3])
      await this.command(`queue send mail {"order":${order},"text":"<b>Thanks</b>"}`);
  }

  private async addUsers(): Promise<void> {
    for (const line of [
      'user add root:root-secret',
      'role add root',
      'user grant-role root root',
      'user add shop:shop-secret',
      'role add shop-team',
      'role grant-permission shop-team --prefix readwrite config/shop/',
      'role grant-permission shop-team --prefix read flags/',
      'user grant-role shop shop-team',
    ])
      await this.command(line);
  }
}

/** The address of each view, with something selected where that is possible. */
export const SHOWN_VIEWS = {
  overview: '',
  load: 'load',
  groups: 'groups',
  namespaces: 'namespaces',
  observers: 'observers',
  keys: 'keys?path=config/shop/checkout',
  watch: 'watch',
  znodes: 'znodes?path=/brokers/ids/1',
  queues: 'queues?queue=mail',
  topics: 'topics',
  schedules: 'schedules',
  trash: 'files?bucket=photos&tab=trash',
  snapshots: 'files?bucket=photos&tab=snapshots',
  files: 'files',
  folder: 'files?bucket=photos',
  postgres: 'postgres',
  leases: 'leases',
  locks: 'locks',
  services: 'services',
  users: 'users',
  backups: 'backups',
};
