/** Finds settings that PostgreSQL accepts, and that do not do what the operator expects. */
import { type HealthFinding, warning } from '../../../host/health.ts';
import type { ServerParameters } from '../settings/settings.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';

const REMOVE = 'Remove it from `--postgres-settings`.';
/** These belong to parts of PostgreSQL whose work the member does. */
const REPLACED: readonly (readonly [names: RegExp, because: string, remedy: string])[] = [
  [
    /^ssl_/,
    'the member serves TLS',
    `${REMOVE} Use a \`tls://\` address with \`--cert-file\` and \`--key-file\`.`,
  ],
  [/^(tcp_|krb_|gss_|bonjour|log_hostname$)/, 'clients connect to the member', REMOVE],
  [
    /^(syslog_|log_(directory|filename|file_mode|rotation_|truncate_))/,
    "PostgreSQL's log is a part of the member's",
    REMOVE,
  ],
  [
    /^(sync_replication_slots|synchronized_standby_slots)$/,
    'the members keep logical slots themselves',
    REMOVE,
  ],
];
/** PostgreSQL takes any name with a dot. By prefix: the library that must be preloaded to read such a setting. */
const LIBRARIES: Readonly<Record<string, string>> = {
  auto_explain: 'auto_explain',
  cron: 'pg_cron',
  pg_prewarm: 'pg_prewarm',
  pg_stat_statements: 'pg_stat_statements',
  pgaudit: 'pgaudit',
  pglogical: 'pglogical',
};
/** From version 17 on, the statement itself is refused. */
const ALTERED =
  "select distinct name from pg_file_settings where sourcefile like '%/postgresql.auto.conf' order by 1";

/** @param capacities what the server runs with */
export function idleSettingFindings(
  parameters: ServerParameters,
  capacities: Readonly<Record<string, number>>,
): HealthFinding[] {
  const preloaded = `${parameters['shared_preload_libraries']} ${parameters['session_preload_libraries']}`;
  return Object.entries(parameters).flatMap(([name, value]) => {
    const idle = (because: string, remedy: string): HealthFinding =>
      warning(`the setting ${name} has no effect, because ${because}.`, remedy);
    const capacity = capacities[name] ?? 0;
    if (Object.hasOwn(capacities, name) && capacity > Number(value))
      return idle(
        `a primary has had ${capacity}, and no member can run with less`,
        `Set it to ${capacity} in \`--postgres-settings\`.${name === 'max_connections' ? ' To admit fewer sessions, give roles or databases a CONNECTION LIMIT.' : ''}`,
      );
    const [, because, remedy = ''] = REPLACED.find(([names]) => names.test(name)) ?? [];
    if (because !== undefined) return idle(because, remedy);
    const library = Object.entries(LIBRARIES).find(([prefix]) => name.startsWith(`${prefix}.`))?.[1];
    // The member of an isolated copy sets this one itself.
    if (library === undefined || preloaded.includes(library) || name === 'cron.launch_active_jobs') return [];
    return idle(
      `${library} is not preloaded`,
      `Add ${library} to \`shared_preload_libraries\`, or remove the setting.`,
    );
  });
}

export async function alteredSystemFindings(connection: SqlConnection): Promise<HealthFinding[]> {
  return (await connection.query(ALTERED)).map(([name]) =>
    warning(
      `ALTER SYSTEM has set ${name}. That reaches no other member, and ends with the next start.`,
      `Put it into \`--postgres-settings\`, or run ALTER SYSTEM RESET ${name} at that member.`,
    ),
  );
}
