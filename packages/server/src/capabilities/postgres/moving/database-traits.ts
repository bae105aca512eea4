/**
 * What a database's functions and unlogged tables mean for its sessions in a hand-over. Reading that takes time in proportion
 * to the catalogue, so the sessions share a reading.
 */
import { executeMessages, parseMessage, SYNC } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { SETS_HIDDEN_STATE, SETS_PARAMETER, SessionTrail } from './session-trail.ts';

export interface DatabaseTraits {
  readonly hasUnloggedData: boolean;
  /** The custom parameters that its functions may set. */
  readonly names: readonly string[];
  readonly hazards: readonly HazardousFunction[];
}

/** A function that may leave something in a session that cannot be read. */
interface HazardousFunction {
  readonly name: string;
  /** Without a subject. */
  readonly obstacle: string;
  /** A trigger, a view, another function or the like may call it. */
  readonly isUsed: boolean;
}

interface Reading {
  readonly begunAtMs: number;
  /** Undefined: it has failed. */
  readonly traits: Promise<DatabaseTraits | undefined>;
}

/** Other sessions rely on the result, so no setting of the reading one may change it. */
const NEUTRAL = `select pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true),
  pg_catalog.set_config('statement_timeout', '0', true), pg_catalog.set_config('jit', 'off', true)`;
/** Objects that initdb makes have lower ids. */
const FIRST_USER_OID = 16_384;
const FUNCTIONS = `select p.oid, proname, lanname, coalesce(pg_get_function_sqlbody(p.oid), prosrc) as body
  from pg_proc p join pg_language l on l.oid = prolang where p.oid >= ${FIRST_USER_OID}`;
/** The variables in which PL/Perl and PL/Python keep values for a session. */
const SESSION_VARIABLES = String.raw`\m(_SHARED|GD|SD)\M`;
/** In hex, so that it depends neither on the session's encoding nor on valid characters. */
const hexOf = (text: string): string => `encode(convert_to(${text}, getdatabaseencoding()), 'hex')`;
const SUSPECTS = `with functions as materialized (${FUNCTIONS})
  select oid, ${hexOf('proname')}, ${hexOf('body')}, has_variables
  from functions, lateral (select lanname ~ '^pl(perl|python)' and body ~ $3 as has_variables) v
  where body ~* $1 or body ~* $2 or has_variables`;
const USED = `with functions as materialized (select oid, lower(body) as body from (${FUNCTIONS}) f)
  select oid from pg_proc p where oid = any ($1::oid[])
  and (exists (select from pg_depend where refclassid = 'pg_proc'::regclass and refobjid = p.oid)
    or exists (select from functions o where o.oid <> p.oid and strpos(o.body, lower(p.proname)) > 0))`;
const UNLOGGED = `select from pg_class where relpersistence = 'u'
  and case relkind when 'r' then pg_relation_size(oid) > 0 else relkind = 'S' end limit 1`;

export class TraitReadings {
  /** By database: the last one. */
  private readonly readings = new Map<string, Reading>();

  /**
   * A reading counts for a session only if it began when the session was idle already. One runs at a time for a database.
   * @param connection of the session. It does the reading if none counts.
   */
  async of(database: string, connection: SqlConnection, idleSinceMs: number): Promise<DatabaseTraits> {
    for (let awaited: Reading | undefined; this.readings.get(database) !== awaited; ) {
      awaited = this.readings.get(database);
      const traits = await awaited?.traits;
      if (traits !== undefined && (awaited?.begunAtMs ?? 0) > idleSinceMs) return traits;
    }
    const begunAtMs = performance.now();
    const traits = readTraits(connection);
    // The caller gets the error, and the next session reads again.
    this.readings.set(database, { begunAtMs, traits: traits.catch(() => undefined) });
    return traits;
  }
}

async function readTraits(connection: SqlConnection): Promise<DatabaseTraits> {
  const ask = async (sql: string, ...values: readonly string[]): Promise<string[][]> => {
    const requests = [parseMessage('', NEUTRAL), executeMessages('', []), parseMessage('', sql)];
    return (await connection.exchange(...requests, executeMessages('', values), SYNC)).slice(1);
  };
  if ((await ask(UNLOGGED)).length > 0) return { hasUnloggedData: true, names: [], hazards: [] };
  const names = new Set<string>();
  const found: { id: string; name: string; obstacle: string }[] = [];
  const suspects = await ask(SUSPECTS, SETS_PARAMETER.source, SETS_HIDDEN_STATE.source, SESSION_VARIABLES);
  for (const [id = '', name = '', body = '', hasVariables] of suspects) {
    const inside = new SessionTrail();
    inside.read(Buffer.from(body, 'hex').toString('latin1'));
    for (const parameter of inside.names) names.add(parameter);
    const obstacle = hasVariables === 't' ? 'may have left state in it' : inside.obstacle;
    if (obstacle !== undefined) found.push({ id, name: Buffer.from(name, 'hex').toString(), obstacle });
  }
  const used = new Set(found.length === 0 ? [] : (await ask(USED, `{${found.map(({ id }) => id)}}`)).flat());
  const hazards = found.map(({ id, name, obstacle }) => ({ name, obstacle, isUsed: used.has(id) }));
  return { hasUnloggedData: false, names: [...names], hazards };
}
