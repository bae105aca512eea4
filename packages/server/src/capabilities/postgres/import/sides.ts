/** The sessions of one attempt at the source and at the cluster, and the import's state, which those two keep. */

import { hash } from 'node:crypto';
import type { Socket } from 'node:net';
import { assert } from '@synod/consensus';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import { ProgressLine } from '../../../terminal/process/progress-line.ts';
import { connectTo, type DatabaseUrl } from '../commands/database-url.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { PROGRESS_MS, RECOVERY_MS } from './limits.ts';
import { literal } from './sql-text.ts';

export interface ImportPlan {
  readonly sourceUrl: DatabaseUrl;
  /** The source as the members reach it. */
  readonly publisherUrl: DatabaseUrl;
  readonly clusterUrl: DatabaseUrl;
  /** Undefined: that of a begun import, or else the source's. */
  readonly database: string | undefined;
  readonly acceptsLongPause: boolean;
  readonly acceptsSchema: boolean;
  /** The subscription waits for no quorum. A crash of the primary may then leave a gap, which `--finish` finds. */
  readonly isFast: boolean;
}

/** The comment of the source's schema `synod_import`. A table would enter the user's publications of all tables. */
export interface SourceState {
  readonly id: string;
  /** The name that the copy gets in the end. */
  readonly database: string;
  /** `pausing`: the source may be fenced. `cut`: the copy is complete, and may be open. Only `pausing` can go back. */
  readonly phase: 'following' | 'pausing' | 'cut';
  /** The subscription's oid, which begins the names of its tables' slots. Written before the subscription runs. */
  readonly subscription?: string;
  /** In the phase `cut`: the mark of the copy that was complete then. A copy from a backup has none, or another. */
  readonly cut?: string;
  /** The database's own `default_transaction_read_only` before the pause, or empty. */
  readonly readOnly?: string;
}

/** The comment of the copy's schema `synod_import`. It is written once the user's schema is complete. */
export interface CopyState {
  readonly id: string;
  readonly source: string;
  readonly toolsMajor: number;
  /** A digest for each object of the source's schema. */
  readonly objects: Readonly<Record<string, string>>;
  /** The statements that bring back the triggers and constraints that are in a subscription's way. */
  readonly postponed: readonly string[];
  /** Written when the copy is complete, just before the source gets the same mark. */
  readonly cut?: string;
}

/** Both sides print values alike, and no default of a role or a database gets in the way. */
const SETTINGS = {
  search_path: 'pg_catalog',
  datestyle: 'ISO',
  intervalstyle: 'postgres',
  timezone: 'UTC',
  extra_float_digits: '3',
  bytea_output: 'hex',
  lc_monetary: 'C',
  quote_all_identifiers: 'off',
  row_security: 'off',
  default_transaction_read_only: 'off',
  default_transaction_isolation: 'read committed',
  statement_timeout: '0',
  lock_timeout: '0',
  transaction_timeout: '0',
  idle_session_timeout: '0',
  idle_in_transaction_session_timeout: '0',
};
const SET_ALL = `select set_config(name, value, false)
  from json_each_text(${literal(JSON.stringify(SETTINGS))}) join pg_settings on lower(name) = key`;
const STATE = "select obj_description(oid, 'pg_namespace') from pg_namespace where nspname = 'synod_import'";
const SERVER_START = 'select extract(epoch from pg_postmaster_start_time())';
const KEEP_ALIVE_MS = 10_000;
/** "synod" in ASCII. */
const LOCK_KEY = 0x73796e6f64;

export class Sides {
  readonly plan: ImportPlan;
  source!: SqlConnection;
  /** In the database of the cluster's URL. */
  cluster!: SqlConnection;
  /** Undefined: the source has no import. */
  state: SourceState | undefined;
  /** This attempt has begun to stop the source's writes. */
  hasFenced = false;
  /** When the server behind `cluster` has started. */
  private serverStart = '';
  private readonly closing = new AbortController();
  private readonly progress = new ProgressLine({ quiet: false });

  constructor(plan: ImportPlan) {
    this.plan = plan;
  }

  /** Fires when the attempt ends. */
  get signal(): AbortSignal {
    return this.closing.signal;
  }

  get begun(): SourceState {
    assert(this.state !== undefined, 'the source has an import');
    return this.state;
  }

  get database(): string {
    return this.state?.database ?? this.plan.database ?? this.plan.sourceUrl.database;
  }

  /** The copy has this name until it is complete, so that no application finds it too early. */
  get copyUrl(): DatabaseUrl {
    return {
      ...this.plan.clusterUrl,
      database: `synod_import_${hash('sha256', this.database).slice(0, 12)}`,
    };
  }

  get sourceAddress(): string {
    const { hosts, database } = this.plan.sourceUrl;
    return `${hosts.map(({ host, port }) => `${host}:${port}`)}/${database}`;
  }

  async connect(url: DatabaseUrl): Promise<SqlConnection> {
    const session = await connectTo(url, { application_name: 'synod_import' }).catch(({ message }: Error) => {
      throw new Error(`cannot connect to the ${url.isForeign ? 'source' : 'cluster'}: ${message}`);
    });
    (session.stream as Socket).setKeepAlive(true, KEEP_ALIVE_MS);
    if (this.signal.aborted) session.close();
    this.signal.addEventListener('abort', () => session.close());
    await session.query(SET_ALL);
    return session;
  }

  async connectSource(): Promise<void> {
    this.source = await this.connect(this.plan.sourceUrl);
    this.state = await stateAt(this.source);
  }

  async connectCluster(): Promise<void> {
    this.cluster = await this.connect(this.plan.clusterUrl);
    if ((await this.cluster.value('show is_superuser')) !== 'on')
      throw new Error('an import needs a superuser of the cluster. Name one in --url');
    this.serverStart = await this.cluster.value(SERVER_START);
  }

  /** Whether the cluster's primary has changed or restarted. An idle session outlasts a hand-over, but a busy one may not. */
  async hasLostCluster(): Promise<boolean> {
    if (this.serverStart === '') return false;
    return (await this.cluster.value(SERVER_START).catch(() => 'lost')) !== this.serverStart;
  }

  /** Undefined: the cluster has no copy. */
  async connectCopy(): Promise<SqlConnection | undefined> {
    return (await this.hasDatabase(this.copyUrl.database)) ? this.enterCopy() : undefined;
  }

  /** The user's triggers and event triggers do not fire in this session. */
  async enterCopy(database = this.copyUrl.database): Promise<SqlConnection> {
    const copy = await this.connect({ ...this.copyUrl, database });
    await copy.query('set session_replication_role = replica');
    return copy;
  }

  /** Whether the source has made its cut for this very copy. */
  isComplete(copy: CopyState | undefined): copy is CopyState {
    return this.state?.phase === 'cut' && copy?.cut !== undefined && copy.cut === this.state.cut;
  }

  /** The limit -2 marks a database whose DROP was interrupted. */
  async hasDatabase(name: string): Promise<boolean> {
    const sql = 'select 1 from pg_database where datname = $1 and datconnlimit <> -2';
    return (await this.cluster.value(sql, name)) !== '';
  }

  /** One command at a time changes an import. */
  async lock(): Promise<void> {
    const isLocked = async () => {
      this.show('Waiting for another command of this import.');
      return (await this.source.value(`select pg_try_advisory_lock(${LOCK_KEY})`)) === 't';
    };
    if (!(await pollUntil(isLocked, { everyMs: PROGRESS_MS, timeoutMs: RECOVERY_MS })))
      throw new Error(
        'another command works on this import. End it, or end the source’s sessions whose application_name is synod_import',
      );
    this.state = await stateAt(this.source);
  }

  async unlock(): Promise<void> {
    await this.source.query('select pg_advisory_unlock_all()');
  }

  async record(change: Partial<SourceState>): Promise<void> {
    const state = { ...this.state, ...change } as SourceState;
    await writeState(this.source, state);
    this.state = state;
  }

  say(line: string): void {
    this.progress.clear();
    console.log(line);
  }

  show(line: string): void {
    this.progress.show(() => line);
  }

  /** Ends all sessions and programs. */
  close(): void {
    this.progress.clear();
    this.closing.abort();
  }
}

export async function stateAt<State extends SourceState | CopyState>(
  session: SqlConnection,
): Promise<State | undefined> {
  const text = await session.value(STATE);
  return text === '' ? undefined : JSON.parse(text);
}

export async function writeState(session: SqlConnection, state: SourceState | CopyState): Promise<void> {
  await runDdl(
    session,
    `create schema if not exists synod_import; comment on schema synod_import is ${literal(JSON.stringify(state))}`,
  );
}

/** The user's event triggers may depend on the usual search path. */
export async function runDdl(session: SqlConnection, sql: string): Promise<void> {
  await session.query(`set local search_path to default; ${sql}`);
}

export async function majorAt(session: SqlConnection): Promise<number> {
  return Math.floor(Number(await session.value('show server_version_num')) / 10_000);
}

export async function column(session: SqlConnection, sql: string, ...values: string[]): Promise<string[]> {
  return (await session.query(sql, ...values)).flat();
}
