/** One run of a PostgreSQL server, as a child of this process. */

import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import {
  CLEAN_STOP_MS,
  POLL_MS,
  PROGRESS_CHECK_MS,
  QUESTION_MS,
  STALL_MS,
} from '@synod/coordination/postgres/limits.ts';
import { ignoreTimeout } from '@synod/coordination/waiting/waits.ts';
import { sleep, UNREF, withTimeout } from '@synod/runtime/time/waiting.ts';
import {
  CAPACITIES,
  defaultsForCron,
  FIXED_PARAMETERS,
  MEMBER_NAME,
  type ServerParameters,
  SLOT_LIMIT,
  STANDBY_PARAMETERS,
} from '../settings/settings.ts';
import {
  int32,
  message,
  OPENING,
  SQL_STATE,
  SqlFailure,
  type StartupRequest,
  startupMessage,
} from '../wire/messages.ts';
import { SqlConnection } from '../wire/sql-connection.ts';
import { workOfChildren } from './linux-facts.ts';
import { LoginTurns } from './login-turns.ts';
import type { ServerDirectory } from './server-directory.ts';
import { complaintIn, ServerLog } from './server-log.ts';

export interface ServerRunOptions {
  readonly parameters: ServerParameters;
  /** Those of the database's earlier primaries. */
  readonly capacitiesMin?: Readonly<Record<string, number>>;
  readonly printed: (line: string) => void;
}

/** The member's own sessions must work whatever is set for all roles. */
export const MEMBER_SESSION = {
  user: MEMBER_NAME,
  database: MEMBER_NAME,
  application_name: MEMBER_NAME,
  client_encoding: 'UTF8',
  search_path: 'pg_catalog',
  synchronous_commit: 'local',
  default_transaction_read_only: 'off',
  default_transaction_isolation: 'read committed',
  role: 'none',
  session_preload_libraries: '',
  local_preload_libraries: '',
  statement_timeout: '0',
  lock_timeout: '0',
  idle_session_timeout: '0',
  idle_in_transaction_session_timeout: '0',
  jit: 'off',
  wal_sender_timeout: '0',
  log_statement: 'none',
  log_min_duration_statement: '-1',
  log_min_error_statement: 'panic',
};

/**
 * Such a session counts against `max_wal_senders`, so clients that fill `max_connections` cannot keep it out. Its queries
 * take no values. If clients have filled `max_wal_senders` instead, `withConnection` opens an ordinary session.
 */
export const BEYOND_MAX_CONNECTIONS = { replication: 'database' };

export const PROMOTION_FILE = 'data/promote';
const LAST_LINES_MS = 1_000;
const REFUSED_END = /ERROR: +(must be a superuser|permission denied) to terminate/;

export class ServerProcess {
  readonly directory: ServerDirectory;
  readonly capacities: Readonly<Record<string, number>>;
  /** Resolves to whether the server ended without an error. */
  readonly ended: Promise<boolean>;
  /** PostgreSQL knows its synchronous standby only by its name. A user's standby or subscriber must not have the same. */
  readonly tapName = `${MEMBER_NAME}_${randomBytes(4).toString('hex')}`;
  private parameters: ServerParameters;
  /** They override `parameters` until the server serves as the primary. */
  private standbyParameters = STANDBY_PARAMETERS;
  private readonly log: ServerLog;
  private readonly logins: LoginTurns;
  private readonly child: ChildProcess;
  private readonly connections = new Set<{ destroy(): void }>();
  /** How the process ended. Undefined while it runs. */
  private ending: string | undefined;
  /** Resolves when the server's other processes have ended too. They share its pipe. */
  private readonly closed: Promise<unknown>;
  private lastComplaint = '';
  takesConnections = false;
  /** When its recovery reached a state from which it can be promoted. */
  consistentAtMs: number | undefined;
  /** When a client was last not allowed to end a session, as `DROP DATABASE … WITH (FORCE)` does. */
  refusedEndAtMs = Number.NEGATIVE_INFINITY;

  constructor(directory: ServerDirectory, { parameters, capacitiesMin = {}, printed }: ServerRunOptions) {
    this.directory = directory;
    this.log = new ServerLog(printed, parameters['log_line_prefix']);
    this.parameters = {
      ...defaultsForCron(parameters),
      ...parameters,
      log_line_prefix: this.log.prefix,
      [SLOT_LIMIT]: '-1',
    };
    this.capacities = Object.fromEntries(
      Object.entries(CAPACITIES).map(([name, usual]) => [
        name,
        Math.max(Number(this.parameters[name] ?? usual), capacitiesMin[name] ?? 0),
      ]),
    );
    this.logins = new LoginTurns(this.capacities['max_connections'] ?? 0);
    this.configure();
    // ALTER SYSTEM would change one member only, until its files are rebuilt.
    directory.writeFile('data/postgresql.auto.conf', '');
    const fixed = {
      ...FIXED_PARAMETERS,
      ...this.capacities,
      synchronous_standby_names: this.tapName,
      ...(directory.programs.major >= 17 && { allow_alter_system: 'off' }),
    };
    this.child = directory.spawn('postgres', [
      '-D',
      directory.inside,
      ...Object.entries(fixed).map(([name, value]) => `--${name}=${value}`),
    ]);
    // Without a free descriptor the child has no pipe, and its `error` event says so.
    createInterface({ input: this.child.stderr ?? Readable.from([]) }).on('line', (line) => {
      const complaint = complaintIn(line);
      if (complaint !== undefined && !/^\w+: +(the database system is|terminating)/.test(complaint))
        this.lastComplaint = `: ${complaint}`;
      this.takesConnections ||= line.includes('ready to accept');
      if (line.includes('consistent recovery state reached')) this.consistentAtMs ??= performance.now();
      if (REFUSED_END.test(line)) this.refusedEndAtMs = performance.now();
      this.log.print(line);
    });
    this.child.once('exit', () => this.log.flush()).once('close', () => this.log.flush());
    this.closed = new Promise((resolve) => this.child.once('close', resolve));
    this.ended = new Promise((resolve) => {
      const end = (how: string): void => {
        this.ending = how;
        resolve(this.child.exitCode === 0);
      };
      this.child.on('error', (error) => end(error.message));
      this.child.on('exit', (code, signal) => end(signal ?? `exit code ${code}`));
    });
  }

  get processId(): number | undefined {
    return this.child.pid;
  }

  get isRunning(): boolean {
    return this.ending === undefined;
  }

  /** @throws Error with the reason if the server has ended */
  checkRunning(): void {
    if (!this.isRunning) throw new Error(`PostgreSQL has ended (${this.ending})${this.lastComplaint}`);
  }

  /** Waits until the server takes connections, however long its recovery takes. `check` ends the wait by throwing. */
  async untilStarted(check: () => void): Promise<void> {
    while (!this.takesConnections) {
      check();
      // The lines with the reason may be read after the exit.
      if (!this.isRunning) await withTimeout(this.closed, LAST_LINES_MS, 'the log').catch(ignoreTimeout);
      this.checkRunning();
      await sleep(POLL_MS);
    }
  }

  /** Connects as the member. */
  connect(parameters: ServerParameters = {}): Promise<SqlConnection> {
    this.checkRunning();
    const socket = this.directory.connect();
    this.connections.add(socket);
    socket.once('close', () => this.connections.delete(socket));
    return withTimeout(
      SqlConnection.open(socket, this.memberStartup(parameters)),
      STALL_MS,
      'connecting to PostgreSQL',
    );
  }

  memberStartup(parameters: ServerParameters = {}): StartupRequest {
    const newer = this.directory.programs.major >= 17 && { transaction_timeout: '0' };
    return { version: OPENING.version3, parameters: { ...MEMBER_SESSION, ...newer, ...parameters } };
  }

  async withConnection<Result>(
    work: (connection: SqlConnection) => Promise<Result>,
    parameters: ServerParameters = {},
  ): Promise<Result> {
    const { replication, ...ordinary } = parameters;
    const connection = await this.connect(parameters).catch((error) => {
      const isFull = error instanceof SqlFailure && error.code === SQL_STATE.tooManyConnections;
      if (!isFull || replication !== BEYOND_MAX_CONNECTIONS.replication) throw error;
      return this.connect(ordinary);
    });
    return work(connection).finally(() => connection.close());
  }

  /** Begins a client's session when it has its turn. The client must still log in. */
  async openSession(startup: StartupRequest): Promise<Socket> {
    refuseMemberRole(startup);
    return this.logins.take(startup.client?.host, () => {
      this.checkRunning();
      const socket = this.connectFor(startup);
      socket.write(startupMessage(startup));
      return socket;
    });
  }

  /** A connection on behalf of a client. Nothing is sent yet. */
  connectFor(startup: StartupRequest): Socket {
    // The `close` event follows an error.
    const socket = this.directory.connect().on('error', () => {});
    this.log.follow(socket, startup);
    this.logins.count(socket);
    return socket;
  }

  /** Passes on a request to cancel a statement. PostgreSQL closes the connection when it has acted. */
  cancel(key: string): Promise<void> {
    const socket = this.directory.connect().on('error', () => {});
    socket.resume().write(message('', int32(OPENING.cancel), Buffer.from(key, 'hex')));
    return new Promise((resolve) => socket.once('close', () => resolve()));
  }

  /** Asks a standby to end its recovery, as `pg_ctl promote` does. This needs no connection. */
  promote(): void {
    this.directory.writeFile(PROMOTION_FILE, '');
    this.child.kill('SIGUSR1');
  }

  /** Runs on with these parameters changed. */
  reload(changed: ServerParameters): void {
    this.parameters = { ...this.parameters, ...changed };
    this.configure();
    this.child.kill('SIGHUP');
  }

  /** Runs on without the parameters of a standby. It does nothing after its first success. */
  reloadAsPrimary(): void {
    if (this.standbyParameters !== STANDBY_PARAMETERS) return;
    this.directory.configure(this.parameters);
    this.standbyParameters = {};
    this.child.kill('SIGHUP');
  }

  private configure(): void {
    this.directory.configure({ ...this.parameters, ...this.standbyParameters });
  }

  /**
   * Waits for `work` as long as the server's processes with this title read or write.
   * @returns false if they have done nothing for `silenceMs`
   */
  async whileWorking(work: Promise<unknown>, title: RegExp, silenceMs: number): Promise<boolean> {
    const done = work.then(() => true);
    let last = { counters: '', atMs: performance.now() };
    while (!(await UNREF.withTimeout(done, PROGRESS_CHECK_MS, 'the work').catch(ignoreTimeout))) {
      const counters = await workOfChildren(this.child.pid, title, this.directory.programs.account);
      if (counters !== last.counters) last = { counters, atMs: performance.now() };
      if (performance.now() - last.atMs > silenceMs) return false;
    }
    return true;
  }

  /** Stops with a checkpoint. Resolves to false if the server had to be ended without one. */
  async stop(silenceMs = CLEAN_STOP_MS): Promise<boolean> {
    this.child.kill('SIGINT');
    const isClean =
      (await this.whileWorking(this.ended, /checkpointer|walsender/, silenceMs)) && (await this.ended);
    if (!isClean) await this.kill();
    return isClean;
  }

  /** Makes way for another run on the same files. Rejects if a fault of the disk or a lasting process forbids one. */
  async vacate(): Promise<void> {
    // The stop would wait for a tap, which may have no quorum.
    const stopping = this.stop();
    for (const connection of this.connections) connection.destroy();
    await stopping;
    await this.directory.endOrphans();
    await withTimeout(this.closed, QUESTION_MS, "the end of PostgreSQL's processes");
    if (this.lastComplaint.startsWith(': PANIC')) this.checkRunning();
  }

  async kill(): Promise<void> {
    this.child.kill('SIGQUIT');
    this.child.kill('SIGCONT');
    for (const connection of this.connections) connection.destroy();
    // After five seconds the server kills those of its processes that do not react.
    await withTimeout(this.ended, 2 * CLEAN_STOP_MS, 'ending').catch(() => this.child.kill('SIGKILL'));
    await this.ended;
  }
}

/** The members' role needs no password. @throws SqlFailure */
export function refuseMemberRole({ parameters }: StartupRequest): void {
  if (parameters['user'] === MEMBER_NAME)
    throw new SqlFailure(
      SQL_STATE.notAuthorized,
      `the role "${MEMBER_NAME}" is for Synod itself. Connect as another one`,
    );
}
