/**
 * What a database needs from the machine, beside the files that the members share. Each need has a statement that tries it. The
 * statements load libraries and files, and call no function that a user has written.
 */
import type { WalLogState } from '@synod/coordination/postgres/log/log-state.ts';
import { MEMBER_NAME } from '../settings/settings.ts';
import { pluginOf } from '../slots/slot-files.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import type { ListedDatabase } from './databases.ts';

export interface Need {
  /** The same at all members, and in all databases that have this need. */
  readonly key: string;
  readonly kind: 'package' | 'version' | 'setting' | 'files';
  /** Such as "the library $libdir/citext". */
  readonly what: string;
  /** In hex. It fails, or returns a complaint. Undefined: listing the needs is the trial. */
  readonly trial?: string;
  /** The library that the trial loads, such as $libdir/citext. */
  readonly library?: string;
}

/** Objects below this id came with the server's own package. */
export const FIRST_USER_OID = 16384;

/**
 * The defaults of roles and databases are shared, so one database lists them. A query may name any collation that was created or
 * imported. Only objects store an order, so only the versions of their collations matter.
 */
const NEEDS = `with collations as (
    select oid, collversion, is_used, to_jsonb(c) - '{oid,collowner,collnamespace}'::text[] as facts from pg_collation c,
      lateral (select oid = any(array(select distinct refobjid from pg_depend where refclassid = 'pg_collation'::regclass))) u (is_used)
    where collprovider in ('c', 'i') and collencoding in (-1, pg_char_to_encoding(getdatabaseencoding()))
      and (oid >= ${FIRST_USER_OID} or is_used)
  ), settings as (
    select distinct lower(split_part(setting, '=', 1)) as name, substr(setting, strpos(setting, '=') + 1) as value from (
      select unnest(setconfig) from pg_db_role_setting where current_database() = '${MEMBER_NAME}'
      union all select unnest(proconfig) from pg_proc where oid >= ${FIRST_USER_OID}) s (setting)
  ), needs (kind, what, identity, library, trial) as (
    select 'package', 'the library ' || probin, probin || string_agg(distinct prosrc, ' '), probin,
        format('select fmgr_c_validator(oid) from pg_proc where oid = any(%L)', array_agg(oid))
      from pg_proc where oid >= ${FIRST_USER_OID} and prolang = (select oid from pg_language where lanname = 'c') group by probin
    union all select 'package', format('the text search dictionary %s', d.oid::regdictionary), concat(tmplname, dictinitoption), probin,
        format('select null where ts_lexize(%s::regdictionary, ''a'') is null', d.oid)
      from pg_ts_dict d join pg_ts_template t on t.oid = dicttemplate join pg_proc p on p.oid = tmpllexize
      where d.oid >= ${FIRST_USER_OID}
    union all select 'package', format('the collation %s', oid::regcollation), facts::text, '',
        format('select null where ''a'' < ''b'' collate %s', oid::regcollation)
      from collations
    union all select 'version', format('version %s of the collation %s', collversion, oid::regcollation), facts::text, '',
        format('select ''this machine has '' || v from pg_collation_actual_version(%s) v where v <> %L', oid, collversion)
      from collations where is_used and collversion is not null
    union all select 'version', format('version %s of the default collation', datcollversion), concat(datlocprovider, datcollate, datcollversion), '',
        format('select ''this machine has '' || v from pg_database_collation_actual_version(%s) v where v <> %L', oid, datcollversion)
      from pg_database where datname = current_database() and datcollversion is not null
    union all select 'package', format('%s = %L', name, value), name || value, '', format('set %I = %L', name, value)
      from settings where name in ('lc_monetary', 'lc_numeric', 'lc_time', 'timezone')
    union all select 'package', format('the library %s of session_preload_libraries', library), library, library, format('load %L', library)
      from settings, string_to_table(value, ',') item, btrim(item, ' "') library
      where name = 'session_preload_libraries' and library <> ''
  )
  select left(encode(sha256(textsend(kind || identity)), 'hex'), 16), kind, what, library, encode(textsend(trial), 'hex') from needs`;

export async function listNeeds(
  connection: SqlConnection,
  database: ListedDatabase,
  state: WalLogState,
): Promise<Need[]> {
  const rows = await connection.query(NEEDS);
  return [
    ...Object.values(needsOfLogin(database)),
    ...rows.map(([key = '', kind, what = '', library, trial = '']) => ({
      key,
      kind: kind as Need['kind'],
      what,
      trial,
      ...(library && { library }),
    })),
    ...(database.name === MEMBER_NAME ? needsOfSlots(state) : []),
  ];
}

export function needsOfLogin({ oid, locale }: ListedDatabase): { locale: Need; files: Need } {
  return {
    locale: {
      key: `locale ${locale}`,
      kind: 'package',
      what: `the locale ${[...new Set(locale.split(' '))].join(', ')}`,
    },
    files: { key: `database ${oid}`, kind: 'files', what: 'a readable catalogue' },
  };
}

/** A standby has no slots before its promotion, so they come from the log. */
function needsOfSlots({ slots }: WalLogState): Need[] {
  const list = slots?.list ?? [];
  if (list.length === 0) return [];
  const hex = (sql: string): string => Buffer.from(sql, 'latin1').toString('hex');
  const plugins = new Set(list.filter(({ needs }) => needs !== undefined).map(pluginOf));
  return [
    {
      key: `slots ${list.length}`,
      kind: 'setting',
      what: 'the settings for the logical slots',
      trial: hex(`select 'wal_level must be logical, and max_replication_slots above ${list.length}'
        where current_setting('wal_level') <> 'logical' and current_setting('server_version_num')::int < 190000
          or current_setting('max_replication_slots')::int <= ${list.length}`),
    },
    ...Array.from(
      plugins,
      (plugin): Need => ({
        key: `plugin ${plugin}`,
        kind: 'package',
        what: `the output plugin ${plugin} of a logical slot`,
        library: plugin,
        trial: hex(`load '${plugin.replaceAll("'", "''")}'`),
      }),
    ),
  ];
}
