/** The source's tables: which of them a subscription can follow, and what is left for the pause. */
import { bytesText } from '@synod/dashboard/text/quantities.ts';
import { SqlFailure } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { PAUSE_BYTES_MAX } from './limits.ts';
import type { Sides } from './sides.ts';
import { namesText } from './sql-text.ts';

export interface SourceTable {
  /** With its schema, and quoted. */
  readonly name: string;
  readonly columns: string;
  /** For an extension's table, the WHERE clause that selects the user's rows. */
  readonly filter: string;
  readonly bytes: number;
  /** Changes when the table is rewritten, which a subscription may not see. */
  readonly file: string;
  readonly isPublished: boolean;
  /** `row`: the whole row identifies it. `none`: in a publication, the table would refuse UPDATE and DELETE, or stop the subscription. */
  readonly identity: 'key' | 'row' | 'none';
}

/** These extensions act on their own, and are tied to their server. The import leaves them out, with their schemas. */
export const LEFT_OUT = { pg_cron: 'cron', pglogical: 'pglogical' };

/** Tables, sequences and the like as `c`, if `pg_dump` would dump them or their rows. `e` is their extension. */
export const USER_RELATIONS = `pg_class c join pg_namespace n on n.oid = c.relnamespace
  left join pg_depend d on d.classid = 'pg_class'::regclass and d.objid = c.oid and d.deptype = 'e'
  left join pg_extension e on e.oid = d.refobjid
  where nspname !~ '^pg_' and nspname <> 'information_schema'
    and (e.oid is null or c.oid = any(extconfig) and extname <> all('{${Object.keys(LEFT_OUT)}}'))`;

/** A generated column is not published, so it cannot be part of an identity. */
const TABLES = `select json_build_object(
    'name', c.oid::regclass,
    'columns', (select coalesce(string_agg(quote_ident(attname), ',' order by attnum), '')
      from pg_attribute where attrelid = c.oid and attnum > 0 and not attisdropped),
    'filter', coalesce(extcondition[array_position(extconfig, c.oid)], ''),
    'bytes', case when extcondition[array_position(extconfig, c.oid)] <> '' then 0 else pg_table_size(c.oid) end,
    'file', relfilenode,
    'isPublished', exists (select from pg_publication_rel join pg_publication p on p.oid = prpubid
      where prrelid = c.oid and starts_with(pubname, 'synod_import_')),
    'identity', case when relpersistence <> 'p' or e.oid is not null then 'none'
      when relreplident = 'f' and exists (select from pg_attribute where attrelid = c.oid and attgenerated <> '') then 'none'
      when exists (select from pg_index where indrelid = c.oid and indisvalid and indimmediate
        and case relreplident when 'i' then indisreplident when 'n' then false else indisprimary end
        and not exists (select from pg_attribute where attrelid = c.oid and attnum = any(indkey) and attgenerated <> '')) then 'key'
      when relreplident = 'f' then 'row' else 'none' end)
  from ${USER_RELATIONS} and relkind = 'r' order by nspname, relname`;
const LARGE_OBJECT_BYTES = `select pg_relation_size('pg_largeobject') where exists (select from pg_largeobject_metadata)`;
const UNDEFINED_FUNCTION = '42883';

export async function tablesAt(source: SqlConnection): Promise<SourceTable[]> {
  return (await source.query(TABLES)).map(([json = '']) => JSON.parse(json));
}

export async function followable(
  source: SqlConnection,
  tables: readonly SourceTable[],
): Promise<SourceTable[]> {
  const result: SourceTable[] = [];
  for (const table of tables)
    if (table.identity === 'key' || (table.identity === 'row' && (await hasEquality(source, table))))
      result.push(table);
  return result;
}

/** A subscription cannot find a row by a value of `json` or `point`. */
async function hasEquality(source: SqlConnection, { name }: SourceTable): Promise<boolean> {
  try {
    await source.query(`explain select distinct * from only ${name}`);
    return true;
  } catch (error) {
    if (error instanceof SqlFailure && error.code === UNDEFINED_FUNCTION) return false;
    throw error;
  }
}

/** Names what `--finish` copies while nobody can write. Returns the problem if that is too much. */
export async function weighPause(sides: Sides, tables: readonly SourceTable[]): Promise<string | undefined> {
  const objectBytes = await sides.source.value(LARGE_OBJECT_BYTES);
  const parts = [
    ...tables,
    ...(objectBytes === '' ? [] : [{ name: 'large objects', bytes: Number(objectBytes) }]),
  ];
  if (parts.length === 0) return undefined;
  const names = parts
    .sort((a, b) => b.bytes - a.bytes)
    .map(({ name, bytes }) => `${name} (${bytesText(bytes)})`);
  sides.say(
    `No subscription follows these, so --finish copies them while nobody can write: ${namesText(names)}.`,
  );
  const bytes = parts.reduce((sum, part) => sum + part.bytes, 0);
  if (bytes <= PAUSE_BYTES_MAX || sides.plan.acceptsLongPause) return undefined;
  return `Writers would wait for a copy of ${bytesText(bytes)}. Pass --long-pause to accept that. Or, before an import begins, make those tables logged, and give them a primary key or REPLICA IDENTITY FULL.`;
}
