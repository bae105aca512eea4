/** Three members with files and PostgreSQL, and beside each a process of examples/orders. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@synod/network/test/free-ports.ts';
import type { Target } from '../../../harness/target.ts';
import { synodAt, untilHealthy } from '../../files/cluster.ts';
import { eventually, execute, PostgresCluster, type PostgresMember } from '../../postgres/cluster.ts';
import { OFFLINE } from '../../queues/cluster.ts';
import { installExamplePackages, ORDERS_EXAMPLE } from './example-imports.ts';
import type { Sighting } from './probe.ts';

export const SHOP_GRACE_MS = 6_000;
const PROBE = `--import=${join(import.meta.dirname, 'probe.ts')}`;

export interface Ending {
  /** From SIGTERM. */
  readonly afterMs: number;
  /** Null if it had to be killed. */
  readonly code: number | null;
}

export class ShopFleet {
  readonly cluster: PostgresCluster;
  readonly endings: Ending[] = [];
  private readonly ports: readonly number[];
  private readonly processes: ChildProcess[] = [];
  private readonly variables: NodeJS.ProcessEnv;

  private constructor(cluster: PostgresCluster, ports: readonly number[], bug: string | undefined) {
    this.cluster = cluster;
    this.ports = ports;
    this.variables = {
      ...OFFLINE,
      NODE_COMPILE_CACHE: this.file('compiled'),
      SYNOD_ENDPOINTS: cluster.base.endpoints,
      REPORT_PATTERN: '* * * * * *',
      GRACE_MS: String(SHOP_GRACE_MS),
      SHOP_SIGHTINGS: this.file('sightings'),
      SHOP_BUG: bug,
    };
    process.on('exit', () => this.killShops());
  }

  static async prepare(target: Target, bug: string | undefined): Promise<ShopFleet> {
    installExamplePackages();
    const ports = await freePorts(6);
    const cluster = await PostgresCluster.prepare({
      target,
      extraFlags: [
        `--access-key-file=${join(import.meta.dirname, '../../queues/passphrase.txt')}`,
        '--files-reserve-bytes=0',
      ],
      flagsOf: (place) => [`--listen-s3-urls=http://127.0.0.1:${ports[3 + place]}`],
    });
    return new ShopFleet(cluster, ports, bug);
  }

  get urls(): string[] {
    return this.ports.slice(0, 3).map((port) => `http://127.0.0.1:${port}`);
  }

  /** Takes the steps of the example's README. */
  async start(): Promise<void> {
    const member = await this.cluster.start();
    await untilHealthy(member);
    await synodAt(member, 'user add shop --no-password');
    const { id, secret } = JSON.parse((await synodAt(member, 'access-key add shop -w json')).stdout);
    Object.assign(this.variables, { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret });
    writeFileSync(this.file('sightings'), '');
    await execute(process.execPath, [PROBE, 'setup.ts'], this.settingsAt(0));
    await Promise.all(this.urls.map((_, place) => this.startShop(place)));
  }

  /** Resolves when the process listens. */
  async startShop(place: number): Promise<void> {
    const child = spawn(process.execPath, [PROBE, 'main.ts'], this.settingsAt(place));
    this.processes[place] = child;
    let errors = '';
    child.stderr.on('data', (text) => {
      errors += text;
      appendFileSync(this.file('shop.log'), `${new Date().toISOString()} [${child.pid}] ${text}`);
    });
    await Promise.race([once(child.stdout, 'data'), once(child, 'close')]);
    if (child.exitCode !== null) throw new Error(`A process of the shop did not start:\n${errors}`);
  }

  /** As a platform does it: SIGTERM, and SIGKILL after the grace. */
  async stopShop(place: number): Promise<void> {
    const child = this.processes[place]!;
    const sinceMs = performance.now();
    const timer = setTimeout(() => child.kill('SIGKILL'), SHOP_GRACE_MS);
    if (child.kill('SIGTERM')) await once(child, 'exit');
    clearTimeout(timer);
    this.endings.push({ afterMs: performance.now() - sinceMs, code: child.exitCode });
  }

  /** Kills the member that leads this group, and starts it again when another one leads. */
  async killLeader(group: string): Promise<void> {
    const leader = await this.leaderOf(group);
    await leader.kill();
    await this.leaderOf(group);
    await leader.start();
    await this.cluster.settled();
  }

  sightings(): Sighting[] {
    const lines = readFileSync(this.file('sightings'), 'utf8').split('\n').slice(0, -1);
    return lines.map((line) => JSON.parse(line));
  }

  async destroy(): Promise<void> {
    this.killShops();
    await this.cluster.destroy();
  }

  private leaderOf(group: string): Promise<PostgresMember> {
    return eventually(`${group} has a leader`, async () => {
      const line = group === 'keys' ? 'etcd_server_is_leader' : `synod_group_is_leader{group="${group}"}`;
      for (const member of this.cluster.members.filter(({ isRunning }) => isRunning))
        if ((await (await fetch(`${member.clientUrl}/metrics`)).text()).includes(`\n${line} 1\n`))
          return member;
      return undefined;
    });
  }

  private killShops(): void {
    for (const child of this.processes) child.kill('SIGKILL');
  }

  private settingsAt(place: number) {
    const env = {
      ...this.variables,
      PORT: String(this.ports[place]),
      S3_ENDPOINT: `http://127.0.0.1:${this.ports[3 + place]}`,
      DATABASE_URL: this.cluster.members[place]!.url,
    };
    return { cwd: ORDERS_EXAMPLE, env };
  }

  private file(name: string): string {
    return join(this.cluster.base.directory, name);
  }
}
