/** What a member is told about its PostgreSQL, and which of PostgreSQL's parameters Synod decides. */
import { delimiter, resolve } from 'node:path';

export interface PostgresSettings {
  /** These addresses lead to the primary. */
  readonly listenUrls: readonly string[];
  /** These addresses lead to this member's own copy. */
  readonly listenReadUrls: readonly string[];
  /** The directory with `postgres` and `initdb`, or several as in PATH. Undefined: `findPrograms` chooses. */
  readonly binDirectory: string | undefined;
  /** The system's user that runs PostgreSQL if the member runs as root. Undefined: a usual one. */
  readonly systemUser: string | undefined;
  /** The password of the role `postgres` in a new database. Undefined: a random one. */
  readonly password: string | undefined;
  readonly parameters: ServerParameters;
  /** With less free space on the primary's disk, transactions are read-only by default. */
  readonly freeBytesMin: number;
  /** Whether the gate may read the primary's WAL buffers. Otherwise it asks by SQL before each answer. */
  readonly readsMemory: boolean;
  /** Whether the primary's long statements may be paused while the log lacks much of their WAL. */
  readonly pausesWriters: boolean;
}

/** As in postgresql.conf, by names in lower case. */
export type ServerParameters = Readonly<Record<string, string>>;

/** As `binDirectory`: npm's build, also if the machine has another. */
export const BUNDLED = 'npm';

/** For a command with the flag `--postgres-bin`. Without the flag it follows the member's variable, which the image sets. */
export function binDirectoryOfCommand(
  given: string | undefined,
  variables: NodeJS.ProcessEnv,
): string | undefined {
  return binDirectoryOf(given || (variables['ETCD_POSTGRES_BIN'] ?? ''), process.cwd());
}

export function binDirectoryOf(given: string, workingDirectory: string): string | undefined {
  if (given === '') return undefined;
  return given
    .split(delimiter)
    .map((one) => (one === BUNDLED ? one : resolve(workingDirectory, one)))
    .join(delimiter);
}

export const GROUP_NAME = 'postgres';
/** In the group's directory. */
export const INITIAL_PASSWORD_FILE = 'initial-password';
/** In the server's directory. */
export const UPGRADE_DIRECTORY = 'upgrade';

/** The name of the role, the database and the replication slot that members use. Clients cannot use the role. */
export const MEMBER_NAME = 'synod_member';

export const SLOT_LIMIT = 'max_slot_wal_keep_size';

/** A standby needs at least the primary's value of each. These are the defaults. */
export const CAPACITIES: Readonly<Record<string, number>> = {
  max_connections: 100,
  max_locks_per_transaction: 128,
  max_prepared_transactions: 0,
  // PostgreSQL's ten, and four for the member's checks of the databases.
  max_wal_senders: 14,
  max_worker_processes: 8,
};

export const DEFAULT_PARAMETERS: ServerParameters = {
  // The gate holds every answer until a quorum has the commits before it. A flush only hands the WAL to the tap.
  synchronous_commit: 'local',
  timezone: 'UTC',
  default_text_search_config: 'pg_catalog.english',
  log_checkpoints: 'off',
  // systemd-logind empties /dev/shm of a user who logs out, and PostgreSQL then refuses every login.
  dynamic_shared_memory_type: 'mmap',
  // What a standby has not replayed adds to the time of a fail-over.
  max_standby_streaming_delay: '1s',
};

/**
 * A standby needs these for the feed from its member. On a primary the same parameters govern subscriptions, so it has the
 * user's values, or PostgreSQL's.
 */
export const STANDBY_PARAMETERS: ServerParameters = {
  wal_retrieve_retry_interval: '20ms',
  wal_receiver_timeout: '0',
  wal_receiver_status_interval: '1s',
};

/** pg_cron's default for `cron.max_running_jobs` with background workers. */
const CRON_JOBS = 5;

/**
 * pg_cron's jobs would log in at localhost without a password, which no member allows. So they run as background workers,
 * unless the user has chosen another way. Its launcher and its jobs take no worker from queries and subscriptions.
 */
export function defaultsForCron(parameters: ServerParameters): ServerParameters {
  if (!librariesIn(parameters).some((library) => PG_CRON.test(library))) return {};
  const choice = parameters['cron.use_background_workers'] ?? ('cron.host' in parameters ? 'off' : 'on');
  if (!/^(on|t|y|1)/i.test(choice)) return {};
  const jobs = Number(parameters['cron.max_running_jobs']) || CRON_JOBS;
  const workers = (CAPACITIES['max_worker_processes'] ?? 0) + 1 + jobs;
  return { 'cron.use_background_workers': 'on', max_worker_processes: String(workers) };
}

export const WITHOUT_JOBS = { 'cron.launch_active_jobs': 'off' };

/** pg_cron before 1.6 ignores that switch. So it looks for its jobs in a database that has none. */
export function forOldCron(parameters: ServerParameters): ServerParameters {
  return parameters['cron.launch_active_jobs'] === 'off' ? { 'cron.database_name': MEMBER_NAME } : {};
}

/** Subscriptions and jobs act on the world outside, where no gate holds them. */
export function withoutWorkers(parameters: ServerParameters): ServerParameters {
  return {
    ...parameters,
    ...WITHOUT_JOBS,
    max_logical_replication_workers: '0',
    shared_preload_libraries: librariesIn(parameters)
      .filter((library) => !PGLOGICAL.test(library))
      .join(),
  };
}

export function loadsPglogical(parameters: ServerParameters): boolean {
  return librariesIn(parameters).some((library) => PGLOGICAL.test(library));
}

const PG_CRON = /\bpg_cron(\.so)?"?\s*$/;
const PGLOGICAL = /\bpglogical(\.so)?"?\s*$/;

function librariesIn(parameters: ServerParameters): string[] {
  return parameters['shared_preload_libraries']?.split(',') ?? [];
}

/** PostgreSQL keeps up to `max_wal_size` of WAL for reuse. Its default of 1 GB suits only a floor of that size. */
export function walSizesFor(floorBytes: number): ServerParameters {
  const floorMebibytes = floorBytes / 2 ** 20;
  if (floorMebibytes === 0 || floorMebibytes >= 1024) return {};
  return { min_wal_size: '32MB', max_wal_size: `${Math.max(32, Math.floor(floorMebibytes / 2))}MB` };
}

/** Replication and safety depend on these. They are given on the command line, which no SQL command overrides. */
export const FIXED_PARAMETERS: ServerParameters = {
  listen_addresses: '',
  port: '5432',
  ssl: 'off',
  full_page_writes: 'on',
  restart_after_crash: 'off',
  hot_standby: 'on',
  max_standby_archive_delay: '0',
  password_encryption: 'scram-sha-256',
  logging_collector: 'off',
  log_destination: 'stderr',
  log_min_messages: 'warning',
  lc_messages: 'C',
};

const MANAGED =
  /^(fsync$|synchronous_standby_names|unix_socket_|recovery_|primary_|archive_|include|restore_command|data_directory|allow_alter_system|(config|hba|ident|external_pid)_file)/;

/** A name with a dot belongs to an extension or an application. */
export function isManagedParameter(name: string): boolean {
  return Object.hasOwn(FIXED_PARAMETERS, name) || (MANAGED.test(name) && !name.includes('.'));
}
