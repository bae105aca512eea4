/** A cluster of real processes that serves PostgreSQL. `SYNOD_POSTGRES_BIN` selects another PostgreSQL than npm's. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { promisify } from 'node:util';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { eventually as withPatience } from '@synod/network/test/until.ts';
import { connectTo, databaseUrl } from '../../../server/src/capabilities/postgres/commands/database-url.ts';
import { installBundle } from '../../../server/src/capabilities/postgres/commands/install.ts';
import type { SqlConnection } from '../../../server/src/capabilities/postgres/wire/sql-connection.ts';
import { Cluster, type ClusterOptions } from '../../harness/cluster.ts';
import { MemberProcess } from '../../harness/member-process.ts';
import { SYNOD_JS } from '../../harness/paths.ts';
import { isOnce, target } from '../../harness/target.ts';
import { CuttableNetwork } from './cuttable-network.ts';

export const PASSWORD = "it's \\ a sécret";
export const POSTGRES_BIN = process.env['SYNOD_POSTGRES_BIN'] ?? 'npm';
export const skip = target.name === 'etcd' && 'etcd has no PostgreSQL';
export const skipLong = skip || (isOnce && 'runs without --once');

/** For all tests that share a cluster. */
export const SUITE_TIMEOUT_MS = 1_200_000;
const PATIENCE_MS = 120_000;

export const execute = promisify(execFile);

/** Runs `synod postgres`. Resolves to its output, or rejects with its error. */
export async function synodPostgres(...words: readonly string[]): Promise<string> {
  return (await execute(process.execPath, [SYNOD_JS, 'postgres', ...words])).stdout;
}

/** Runs `synod postgres backup --follow`, at most until the end of the test. It would otherwise try again for ever. */
export function followingBackup(context: TestContext, file: string, url: string) {
  const backup = execute(process.execPath, [SYNOD_JS, 'postgres', 'backup', file, '--follow', '--url', url]);
  context.after(() => backup.child.kill('SIGKILL'));
  return backup;
}

/** PostgreSQL's recoveries need more than the default time. */
export const eventually: typeof withPatience = (what, attempt) =>
  withPatience(what, attempt, { withinMs: PATIENCE_MS, everyMs: 50 });

export function connect(url: string, parameters?: Readonly<Record<string, string>>): Promise<SqlConnection> {
  return connectTo(databaseUrl({ url }), parameters);
}

/** The first value of a statement's result, on a connection of its own. */
export async function valueAt(url: string, sql: string): Promise<string> {
  const connection = await connect(url);
  return connection.value(sql).finally(() => connection.close());
}

export function urlOf(...ports: readonly number[]): string {
  return `postgres://postgres:${encodeURIComponent(PASSWORD)}@${ports.map((port) => `127.0.0.1:${port}`).join()}/postgres`;
}

export class PostgresMember extends MemberProcess {
  port = 0;
  readPort = 0;

  get url(): string {
    return urlOf(this.port);
  }

  get readUrl(): string {
    return urlOf(this.readPort);
  }

  get id(): string {
    return JSON.parse(readFileSync(join(this.options.dataDir, 'member.json'), 'utf8')).memberId;
  }

  get postmasterId(): number {
    return Number.parseInt(readFileSync(this.pathOf('server/data/postmaster.pid'), 'utf8'), 10);
  }

  pathOf(name: string): string {
    return join(this.options.dataDir, 'groups', 'postgres', name);
  }

  /** For the next start. A later flag overrides an earlier one. */
  addFlags(...flags: readonly string[]): void {
    Object.assign(this.options, { extraFlags: [...this.options.extraFlags, ...flags] });
  }

  async role(): Promise<string> {
    const response = await fetch(`${this.clientUrl}/postgres/primary`, {
      // As HAProxy asks.
      method: 'OPTIONS',
      signal: AbortSignal.timeout(2_000),
    });
    return (await response.text()).trim();
  }

  async metric(name: string): Promise<number> {
    const page = await (await fetch(`${this.clientUrl}/metrics`)).text();
    return Number(new RegExp(`^synod_postgres_${name} (.*)$`, 'm').exec(page)![1]);
  }
}

export class PostgresCluster {
  readonly base: Cluster;
  readonly network = new CuttableNetwork();

  private constructor(base: Cluster) {
    this.base = base;
  }

  static async prepare(
    options: ClusterOptions & { readonly isCuttable?: boolean } = {},
  ): Promise<PostgresCluster> {
    if (POSTGRES_BIN === 'npm') await installBundle();
    const cluster = new PostgresCluster(await Cluster.prepare(options));
    for (const plain of [...cluster.members]) {
      const member = await cluster.equip(plain);
      if (options.isCuttable !== true) continue;
      const port = await cluster.unusedPort();
      member.addFlags(`--listen-peer-urls=http://127.0.0.1:${port}`);
      await cluster.network.relay({ from: member.options.peerPort, to: port });
    }
    return cluster;
  }

  get members(): PostgresMember[] {
    return this.base.members as PostgresMember[];
  }

  get url(): string {
    return urlOf(...this.members.map(({ port }) => port));
  }

  /** Gives a member the flags for PostgreSQL. */
  async equip(plain: MemberProcess): Promise<PostgresMember> {
    const member = new PostgresMember(plain.options);
    this.members[this.base.members.indexOf(plain)] = member;
    const passwordFile = join(this.base.directory, 'password');
    writeFileSync(passwordFile, `${PASSWORD}\n`);
    member.addFlags(`--postgres-password-file=${passwordFile}`, `--postgres-bin=${POSTGRES_BIN}`);
    member.port = await this.unusedPort();
    member.addFlags(`--listen-postgres-urls=tcp://127.0.0.1:${member.port}`);
    member.readPort = await this.unusedPort();
    member.addFlags(`--listen-postgres-read-urls=tcp://127.0.0.1:${member.readPort}`);
    return member;
  }

  /** Starts the members that do not run. Resolves to the primary. */
  start(): Promise<PostgresMember> {
    this.spawn();
    return this.settled();
  }

  spawn(): void {
    for (const member of this.members) if (!member.isRunning) member.spawn();
  }

  /** Waits until one of these members is the primary and the others are standbys. Resolves to the primary. */
  settled(members = this.members.filter(({ isRunning }) => isRunning)): Promise<PostgresMember> {
    return this.primary(members, (roles) => roles.filter((role) => role !== 'standby').length === 1);
  }

  /** Waits until one of these members is the primary and answers. */
  async primary(
    members = this.members,
    isReady = (_roles: string[]): boolean => true,
  ): Promise<PostgresMember> {
    try {
      return await eventually('the members have their roles', async () => {
        const roles = await Promise.all(members.map((member) => member.role().catch(() => 'down')));
        if (!roles.includes('primary') || !isReady(roles)) return undefined;
        const primary = members[roles.indexOf('primary')]!;
        await valueAt(primary.url, 'select');
        return (await primary.role()) === 'primary' ? primary : undefined;
      });
    } catch (cause) {
      throw new Error(members.map((member) => `${member.name}:\n${member.logTail()}`).join('\n'), { cause });
    }
  }

  others(member: PostgresMember): PostgresMember[] {
    return this.members.filter((other) => other !== member);
  }

  async destroy(): Promise<void> {
    await this.killAll();
    this.network.close();
    await this.base.destroy();
  }

  /** Kills the members, and waits until their servers have followed. */
  async killAll(): Promise<void> {
    await this.base.killAll();
    for (const member of this.members)
      await eventually(
        'PostgreSQL ends',
        () => !existsSync(member.pathOf('server/data/postmaster.pid')) || !isAlive(member.postmasterId),
      );
  }

  /** A free port that no member of this cluster is about to use. */
  async unusedPort(): Promise<number> {
    const [port] = await freePorts(1);
    return JSON.stringify(this.members.map(({ options }) => options)).includes(String(port))
      ? this.unusedPort()
      : port!;
  }
}

export function isAlive(processId: number): boolean {
  return existsSync(`/proc/${processId}/cwd`);
}
