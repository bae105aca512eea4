/** Copies roles, the database and its schema with `pg_dumpall` and `pg_dump`, and notices later changes of the schema. */
import { hash } from 'node:crypto';
import { counted } from '@synod/dashboard/text/quantities.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import type { ClientPrograms } from './client-programs.ts';
import { type CopyState, column, type Sides, writeState } from './sides.ts';
import { identifier, namesText } from './sql-text.ts';
import { LEFT_OUT } from './tables.ts';

export const READS_PASSWORDS = "select has_table_privilege('pg_authid', 'select')";

const NAME = '(?:"[^"]*")+|[^\\s";]+';
const ABOUT_ROLE = new RegExp(
  `^(?:CREATE|ALTER|COMMENT ON|SECURITY LABEL FOR (?:${NAME}) ON) ROLE (${NAME})`,
);
const MEMBERSHIP = new RegExp(`^(GRANT (${NAME}) TO (${NAME}).*?)(?: GRANTED BY (?:${NAME}))?;$`, 's');
const ABOUT_DATABASE = new RegExp(
  `^((?:CREATE|ALTER|COMMENT ON|ALTER ROLE (?:${NAME}) IN|(?:GRANT|REVOKE) [A-Z, ]+ ON) DATABASE )(?:${NAME})`,
);
const SCHEMA_ONLY = ['--schema-only', '--no-tablespaces', '--no-publications', '--no-subscriptions'];
const LEFT_OUT_LINES = new RegExp(
  `^(CREATE EXTENSION IF NOT EXISTS|COMMENT ON EXTENSION) (${Object.keys(LEFT_OUT).join('|')}) .*`,
  'gm',
);
/** The line with which `pg_dump` begins each object. */
const HEADING = /^-- Name: (.*); Type: (.*); Schema: (.*); Owner: .*$/gm;
/** They have fired at the source, and would fire again in a subscription. */
const REPLICA_TRIGGERS = `select format('alter table only %s disable trigger %I', tgrelid::regclass, tgname),
    format('alter table only %s enable %s trigger %I', tgrelid::regclass, case tgenabled when 'A' then 'always' else 'replica' end, tgname)
  from pg_trigger join pg_class c on c.oid = tgrelid where tgenabled in ('A', 'R') and relkind = 'r'`;
/** Old rows may violate them. A parent's constraint is dropped first, and added last. */
const UNVALIDATED_CHECKS = `select format('alter %s drop constraint if exists %I', owner, conname),
    format('alter %s add constraint %I %s; comment on constraint %2$I on %4$s is %5$L',
      owner, conname, pg_get_constraintdef(oid), regexp_replace(owner, '^table ', ''), obj_description(oid, 'pg_constraint'))
  from pg_constraint, lateral (select case when conrelid = 0 then 'domain ' || contypid::regtype else 'table ' || conrelid::regclass end) o (owner)
  where contype in ('c', 'n') and not convalidated and conislocal order by coninhcount`;

/** Creates the roles that the cluster lacks, in one transaction. Those that it has stay as they are. */
export async function copyRoles(sides: Sides, programs: ClientPrograms): Promise<void> {
  const { source, cluster, plan } = sides;
  const passwords = (await source.value(READS_PASSWORDS)) === 't' ? [] : ['--no-role-passwords'];
  const script = await programs.dump(
    'pg_dumpall',
    '--roles-only',
    `--database=${plan.sourceUrl.database}`,
    ...passwords,
  );
  const existing = new Map(
    (await cluster.query('select rolname, rolsuper from pg_roles')) as [string, string][],
  );
  const statements = statementsOf(script).flatMap((statement) => {
    const subject = ABOUT_ROLE.exec(statement)?.[1];
    if (subject !== undefined) return existing.has(unquoted(subject)) ? [] : statement;
    const [, withoutGrantor, group = '', member = ''] = MEMBERSHIP.exec(statement) ?? [];
    if (withoutGrantor === undefined) return /^(GRANT|REVOKE) /.test(statement) ? statement : [];
    if (existing.has(unquoted(group)) && existing.has(unquoted(member))) return [];
    // The source's grantor may lack the right here.
    if (existing.get(unquoted(group)) !== 't') return `${withoutGrantor};`;
    sides.say(`Skipped "${withoutGrantor}", because ${group} is a superuser of the cluster.`);
    return [];
  });
  await cluster.query(statements.join('\n')).catch(({ message }: Error) => {
    throw new Error(
      `the roles do not load: ${message}. Change that at the source, or create the role in the cluster yourself`,
    );
  });
  const created = statements.filter((statement) => statement.startsWith('CREATE ROLE')).length;
  if (created > 0) sides.say(`Created ${counted(created, 'role')}.`);
}

/** CREATE DATABASE with the source's encoding and locale, and then its owner, settings and grants. */
export async function databaseStatements(programs: ClientPrograms, name: string): Promise<string[]> {
  const script = await programs.dump('pg_dump', ...SCHEMA_ONLY, '--create', '--exclude-schema=*');
  return statementsOf(script).flatMap((statement) => {
    if (/^(SET|RESET) SESSION AUTHORIZATION/.test(statement)) return statement;
    if (!ABOUT_DATABASE.test(statement)) return [];
    return statement.replace(ABOUT_DATABASE, (_, start) => `${start}${identifier(name)}`);
  });
}

export async function dropDatabase({ cluster }: Sides, name: string): Promise<void> {
  await cluster.query(`drop database if exists ${identifier(name)} with (force)`);
}

/** Begins anew if an earlier attempt has left a part. */
export async function createCopy(sides: Sides, programs: ClientPrograms): Promise<SqlConnection> {
  const { database } = sides.copyUrl;
  await dropDatabase(sides, database);
  for (const statement of await databaseStatements(programs, database)) await sides.cluster.query(statement);
  const script = await schemaScript(sides, programs);
  await programs.load(Buffer.from(script, 'latin1')).catch(({ message }: Error) => {
    const before = script.split('\n', Number(/<stdin>:(\d+): ERROR/.exec(message)?.[1] ?? 0)).join('\n');
    const object = [...objectsOf(before).keys()].at(-1) ?? 'the schema';
    throw new Error(
      `${object} does not load. Change it at the source and run the command again, or pass --cancel.\n${message}`,
    );
  });
  const copy = await sides.enterCopy();
  const obstacles = [...(await copy.query(REPLICA_TRIGGERS)), ...(await copy.query(UNVALIDATED_CHECKS))];
  await copy.query(obstacles.map(([off]) => off).join(';'));
  await writeState(copy, {
    id: sides.begun.id,
    source: sides.sourceAddress,
    toolsMajor: programs.major,
    objects: Object.fromEntries(objectsOf(script)),
    postponed: obstacles.map(([, on = '']) => on).reverse(),
  });
  return copy;
}

/** A subscription carries no DDL. */
export async function refuseChangedSchema(
  sides: Sides,
  programs: ClientPrograms,
  objects: CopyState['objects'],
): Promise<void> {
  const now = await schemaObjects(sides, programs);
  const changed = Object.keys({ ...objects, ...now }).filter((name) => objects[name] !== now[name]);
  if (changed.length === 0) return;
  throw new Error(
    `the source's schema has changed: ${namesText(changed)}. Make the same changes in the cluster's database ${sides.copyUrl.database}, and pass --finish --schema-changed. Or pass --cancel, and begin again`,
  );
}

export async function schemaObjects(sides: Sides, programs: ClientPrograms): Promise<CopyState['objects']> {
  return Object.fromEntries(objectsOf(await schemaScript(sides, programs)));
}

/** One character for each byte. */
async function schemaScript({ source }: Sides, programs: ClientPrograms): Promise<string> {
  const extensions = await column(source, 'select extname from pg_extension');
  const schemas = Object.entries(LEFT_OUT).flatMap(([name, schema]) =>
    extensions.includes(name) ? schema : [],
  );
  const exclusions = ['synod_import', ...schemas].map((name) => `--exclude-schema=${name}`);
  const script = await programs.dump('pg_dump', ...SCHEMA_ONLY, ...exclusions);
  return script.toString('latin1').replace(LEFT_OUT_LINES, '');
}

/** A digest for each object, by a name such as "table public.orders". The fence's triggers do not count. */
function objectsOf(script: string): Map<string, string> {
  const objects = new Map<string, string>();
  const parts = script.split(HEADING);
  for (let at = 1; at < parts.length; at += 4) {
    const [name, type, schema, body] = parts.slice(at, at + 4) as [string, string, string, string];
    if (type === 'TRIGGER' && name.endsWith(' synod_import')) continue;
    const title = Buffer.from(
      `${type.toLowerCase()} ${schema === '-' ? '' : `${schema}.`}${name}`,
      'latin1',
    ).toString();
    const lines = body.split('\n').filter((line) => !/^($|--|\\unrestrict |SET default_table)/.test(line));
    objects.set(title, hash('sha256', [objects.get(title), ...lines].join('\n')).slice(0, 16));
  }
  return objects;
}

/** For scripts without bodies of functions. The tools double every quote inside a name or a string. */
function statementsOf(script: Buffer): string[] {
  const parts = String(script).match(/(?:--|\\).*|\w(?:"[^"]*"|'[^']*'|[^;'"])*;/g) ?? [];
  return parts.filter((part) => /^\w/.test(part));
}

function unquoted(name: string): string {
  return name.startsWith('"') ? name.slice(1, -1).replaceAll('""', '"') : name;
}
