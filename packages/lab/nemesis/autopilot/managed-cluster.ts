/** Members of `synod init` and `synod join` with every capability, each on a loopback address of its own. */
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseEnv } from 'node:util';
import type { HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { run } from '../../../server/test/cli/client/recorded-terminal.ts';

import { type Access, type Addresses, clientVariables } from '../../harness/everything-on.ts';
import { Life } from '../cluster/life.ts';
import { THIS_RELEASE } from '../cluster/member.ts';
import type { Watchdog } from '../cluster/watchdog.ts';
import type { Plan } from '../plan.ts';

export interface ManagedProcess {
  readonly name: string;
  readonly dataDir: string;
  readonly addresses: Addresses;
  readonly life: Life;
}

const PORTS = {
  client: 2379,
  zookeeper: 2381,
  consul: 2382,
  dashboard: 2384,
  postgres: 2385,
  sqs: 2386,
  s3: 2387,
};

export class ManagedCluster {
  /** Also the destroyed ones. */
  readonly members: ManagedProcess[] = [];
  readonly lost = new Set<Life>();
  /** From `found` on. */
  access!: Access;
  private readonly plan: Plan;
  private readonly directory: string;
  private readonly watchdog: Watchdog;

  constructor(plan: Plan, directory: string, watchdog: Watchdog) {
    this.plan = plan;
    this.directory = directory;
    this.watchdog = watchdog;
  }

  get running(): ManagedProcess[] {
    return this.members.filter(({ life }) => !this.lost.has(life));
  }

  async found(count: number, settings: readonly string[]): Promise<void> {
    const { directory, plan } = this;
    const { dataDir, life } = await this.start('init', [
      '--with=postgres,queues,files,zookeeper',
      `--consensus=${plan.consensus}`,
      '--files-reserve-bytes=0',
      ...settings,
    ]);
    const copy = join(directory, 'admin.env');
    copyFileSync(join(dataDir, 'admin.env'), copy);
    const variables = parseEnv(readFileSync(copy, 'utf8'));
    this.access = {
      directory,
      password: variables['SYNOD_PASSWORD']!,
      postgresPassword: variables['PGPASSWORD']!,
      accessKey: { id: variables['AWS_ACCESS_KEY_ID']!, secret: variables['AWS_SECRET_ACCESS_KEY']! },
      tls: { ca: copy },
    };
    const token = /synod1\.\S+/.exec(life.log())![0];
    while (this.members.length < count) await this.start('join', [token]);
  }

  /** Waits until every group has all its voters, every file its copies, and no destroyed member is listed. */
  untilWhole(): Promise<HealthVerdict> {
    return this.watchdog.until('a yes of synod health', async () => {
      const endpoints = `--endpoints=https://${this.running.at(-1)!.addresses.client}`;
      const { code, stdout } = await run([endpoints, 'health', '--write-out=json'], {
        environment: clientVariables(this.access),
      });
      if (code === 0) return JSON.parse(stdout) as HealthVerdict;
      return await sleep(1_000, false as const);
    });
  }

  private async start(command: string, words: readonly string[]): Promise<ManagedProcess> {
    const { directory, plan, watchdog, members } = this;
    const [name, host] = [`m${members.length + 1}`, `127.0.1.${members.length + 1}`];
    const dataDir = join(directory, name);
    const life = new Life(
      {
        name,
        dataDir,
        target: {
          ...THIS_RELEASE,
          leadingArguments: [...plan.nodeArguments, THIS_RELEASE.leadingArguments[0]!, command],
        },
        logFile: `${dataDir}.log`,
        commandPrefix: [],
        // The flags below replace what follows from these.
        clusterToken: '',
        clientPort: 0,
        peerPort: 0,
        initialMembers: [],
        extraFlags: [],
      },
      watchdog,
      [`--name=${name}`, `--address=${host}`, `--data-dir=${dataDir}`, ...plan.memberFlags, ...words],
    );
    const addresses = Object.fromEntries(
      Object.entries(PORTS).map(([served, port]) => [served, `${host}:${port}`]),
    ) as Addresses;
    members.push({ name, dataDir, addresses, life });
    await watchdog.until(`${name} to be ready`, () => life.hasLogged(/synod service install/));
    return members.at(-1)!;
  }
}
