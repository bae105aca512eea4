/**
 * The directory of one PostgreSQL server: its files in `data`, its configuration, and its sockets. It lies in the
 * member's private directory, and the server has no port, so the proxy is the only way in.
 *
 * On Linux both sides name the directory by a descriptor. So a server that runs as another user needs no access to
 * the directories above, and the path of a socket is always short enough.
 */

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  closeSync,
  existsSync,
  lchownSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { readdir, readFile, realpath, rm, stat } from 'node:fs/promises';
import { connect, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { POLL_MS, STALL_MS } from '@synod/coordination/postgres/limits.ts';
import { SEGMENT_BYTES, type WalTimeline } from '@synod/coordination/postgres/log/positions.ts';
import type { FileMarks, PrimaryMark } from '@synod/coordination/postgres/roles/role-ports.ts';
import { closeToOthers, replaceFile, syncPath } from '@synod/network/files/durable-files.ts';
import { SOCKET_PATH_BYTES_MAX } from '@synod/network/sockets/socket-address.ts';
import { pollUntil, withTimeout } from '@synod/runtime/time/waiting.ts';
import { spawnWatched } from '../../../host/watchdog.ts';
import { DEFAULT_PARAMETERS, forOldCron, MEMBER_NAME, type ServerParameters } from '../settings/settings.ts';
import { type DatabaseNeeds, misfitOf } from './builds.ts';
import { pageCacheOf, serverProcessesIn } from './linux-facts.ts';
import { findPrograms, type PostgresPrograms, type ProgramChoice } from './programs.ts';

export const SOCKET = '.s.PGSQL.5432';
/** While this file exists, `data` holds nothing that the log lacks. It names the database. */
const TRUST_MARK = 'trusted';
/** While this file exists, `data` is as a primary has left it. Base copies and `pg_rewind` leave out files with this prefix. */
const PRIMARY_MARK = 'data/pgsql_tmp_primary';
const HAS_DESCRIPTOR_PATHS = process.platform === 'linux';

/** The proxy refuses the members' role to clients. */
const ACCESS_RULES = `local all,replication ${MEMBER_NAME} trust\nlocal all,replication all scram-sha-256\n`;

export class ServerDirectory implements FileMarks {
  readonly path: string;
  readonly data: string;
  programs: PostgresPrograms = {
    directory: '',
    version: '',
    major: 0,
    hasCronSwitch: false,
    account: undefined,
    features: [],
    extras: [],
  };
  /** The directory as the server names it. */
  readonly inside: string;
  private shortPath = '';
  private descriptor: number | undefined;

  /** Without programs it touches no file, and can be used only after `open`. */
  constructor(path: string, programs?: PostgresPrograms) {
    this.path = path;
    this.data = join(path, 'data');
    this.inside = HAS_DESCRIPTOR_PATHS ? '/proc/self/fd/3' : path;
    if (programs !== undefined) this.open(programs);
  }

  /** Only while no server runs. @throws Error */
  open(programs: PostgresPrograms): void {
    const { path } = this;
    if (!HAS_DESCRIPTOR_PATHS && Buffer.byteLength(join(path, 'run', SOCKET)) > SOCKET_PATH_BYTES_MAX)
      throw new Error(`${path} is too long for PostgreSQL's socket. Choose a shorter --data-dir`);
    this.close();
    this.programs = programs;
    this.makeDirectory(join(path, 'run'));
    // Kubernetes opens a volume's files to the pod's group. PostgreSQL refuses such data, and the socket takes the members' role on trust.
    for (const own of [this.data, join(path, 'run')]) if (existsSync(own)) closeToOthers(own);
    chmodSync(path, 0o755);
    this.descriptor = openSync(path, 'r');
    this.shortPath = HAS_DESCRIPTOR_PATHS ? `/proc/self/fd/${this.descriptor}` : path;
  }

  /** Takes other programs if these cannot read the database. Only while no server runs. Rejects if there are none. */
  async fit(database: DatabaseNeeds, choice: ProgramChoice): Promise<void> {
    if (misfitOf(database, this.programs) !== undefined) this.programs = await findPrograms(choice, database);
  }

  /** Lets the member play the primary, for a standby or for `pg_rewind`. They name `inside` as the host. */
  async listen(listener: Server): Promise<void> {
    const path = join(this.shortPath, SOCKET);
    rmSync(path, { force: true });
    await once(listener.listen(path), 'listening');
    listener.on('error', () => {});
    this.giveToServer(path);
  }

  connect(): Socket {
    return connect(join(this.shortPath, 'run', SOCKET));
  }

  isTrusted(systemId: string): boolean {
    const mark = join(this.path, TRUST_MARK);
    return existsSync(mark) && readFileSync(mark, 'utf8') === systemId;
  }

  /** With a segment that is cut short, a standby starts and then never replays its last page. */
  async hasWholeSegments(): Promise<boolean> {
    const wal = join(this.data, 'pg_wal');
    const names = (await readdir(wal).catch(() => [])).filter((name) => /^[\dA-F]{24}$/.test(name));
    for (const name of names) if ((await stat(join(wal, name))).size !== SEGMENT_BYTES) return false;
    return names.length > 0;
  }

  async trust(systemId: string): Promise<void> {
    await rm(join(this.path, PRIMARY_MARK), { force: true });
    await replaceFile(join(this.path, TRUST_MARK), systemId);
  }

  get pageCache(): string | undefined {
    return pageCacheOf(this.data);
  }

  markPrimary(systemId: string, timeline: WalTimeline): void {
    const mark: PrimaryMark = { ...timeline, systemId, pageCache: this.pageCache };
    this.writeFile(PRIMARY_MARK, JSON.stringify(mark));
  }

  /** Undefined also if a power cut has left the mark unreadable. */
  primaryMark(): Promise<PrimaryMark | undefined> {
    return readFile(join(this.path, PRIMARY_MARK), 'utf8')
      .then(JSON.parse)
      .catch(() => undefined);
  }

  /** Makes the server's files durable. Rejects if the system reports that an earlier write to one has failed. */
  async syncData(): Promise<void> {
    try {
      await this.run('initdb', ['--sync-only', `--pgdata=${this.inside}/data`]);
    } catch (error) {
      // The system reports a failed write only once.
      await this.distrust();
      throw error;
    }
  }

  /** The files will be rebuilt. Durable when it resolves. */
  async distrust(): Promise<void> {
    for (const mark of [PRIMARY_MARK, TRUST_MARK]) await rm(join(this.path, mark), { force: true });
    await syncPath(this.path);
  }

  async emptyData(): Promise<void> {
    await this.distrust();
    // The last processes of a killed server may still create files.
    await rm(this.data, { recursive: true, force: true, maxRetries: 5 });
    this.makeDirectory(this.data);
  }

  makeDirectory(path: string): void {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    this.giveToServer(path);
  }

  /** Does not follow a link that stands in the file's place. */
  writeFile(name: string, content: string | Uint8Array): void {
    const aside = join(this.path, 'written');
    rmSync(aside, { force: true });
    writeFileSync(aside, content, { mode: 0o600 });
    this.giveToServer(aside);
    renameSync(aside, join(this.path, name));
  }

  giveToServer(path: string): void {
    const { account } = this.programs;
    if (account !== undefined) lchownSync(path, account.uid, account.gid);
  }

  configure(parameters: ServerParameters): void {
    const all = {
      ...DEFAULT_PARAMETERS,
      ...parameters,
      ...(!this.programs.hasCronSwitch && forOldCron(parameters)),
      data_directory: `${this.inside}/data`,
      unix_socket_directories: `"${this.inside}/run"`,
    };
    const lines = Object.entries(all).map(([name, value]) => `${name} = ${quoted(value)}\n`);
    this.writeFile(
      'postgresql.conf',
      `# Synod writes this file. Use --postgres-settings.\n${lines.join('')}`,
    );
    this.writeFile('pg_hba.conf', ACCESS_RULES);
    this.writeFile('pg_ident.conf', '');
  }

  /** The program gets none of the member's environment, and ends with the member. */
  spawn(program: string, args: readonly string[], variables: NodeJS.ProcessEnv = {}): ChildProcess {
    const { directory, account } = this.programs;
    // SIGQUIT makes a server end its other processes too.
    return spawnWatched([join(directory, program), ...args], program === 'postgres' ? 'QUIT' : 'KILL', {
      cwd: '/',
      env: {
        LC_ALL: 'C',
        PATH: '/usr/bin:/bin',
        LD_LIBRARY_PATH: process.env['LD_LIBRARY_PATH'],
        ...variables,
      },
      outputs: ['ignore', 'pipe', this.descriptor ?? 'ignore'],
      uid: account?.uid,
      gid: account?.gid,
    });
  }

  /** Runs a program to its end. Rejects with what it has printed. */
  async run(
    program: string,
    args: readonly string[],
    variables?: NodeJS.ProcessEnv,
    timeoutMs?: number,
  ): Promise<void> {
    const child = this.spawn(program, args, variables);
    const ended = Promise.all([child.stderr?.toArray() ?? [], once(child, 'close')]);
    if (timeoutMs !== undefined)
      await withTimeout(ended, timeoutMs, program).finally(() => child.kill('SIGKILL'));
    const [printed, [code]] = await ended;
    if (code !== 0) throw new Error(`${program} failed: ${printed.join('').trim().replace(/\s+/g, ' ')}`);
  }

  /**
   * Ends the processes that an earlier server has left here, and removes its locks. A backend that computes does not notice
   * that its postmaster was killed, and its shared memory forbids the next start. Other systems than Linux rely on
   * PostgreSQL's own check.
   */
  async endOrphans(): Promise<void> {
    const lock = join(this.data, 'postmaster.pid');
    // A postmaster removes the lock only when its other processes have ended.
    if (!HAS_DESCRIPTOR_PATHS || !existsSync(lock)) return;
    const data = join(await realpath(this.path), 'data');
    const signalAll = async (waitedMs: () => number) => {
      const ids = await serverProcessesIn(data);
      if (ids.length === 0) return true;
      if (waitedMs() > STALL_MS) throw new Error(`process ${ids[0]} still uses ${data}. End it`);
      for (const id of ids) {
        try {
          process.kill(id, 'SIGQUIT');
          process.kill(id, 'SIGCONT');
        } catch {
          // It has just ended.
        }
      }
      return false;
    };
    await pollUntil(signalAll, { everyMs: POLL_MS });
    await rm(lock, { force: true });
    await rm(join(this.path, 'run', `${SOCKET}.lock`), { force: true });
  }

  close(): void {
    if (this.descriptor !== undefined) closeSync(this.descriptor);
    this.descriptor = undefined;
  }
}

/** A value in postgresql.conf or in a connection string. */
export function quoted(value: string): string {
  return `'${value.replace(/['\\]/g, '\\$&').replaceAll('\n', '\\n')}'`;
}
