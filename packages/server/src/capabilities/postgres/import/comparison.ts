/** Compares the source with its copy. Each server reads its own rows, and returns their count and a sum of their hashes. */
import { SqlFailure } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { SMALL_TABLE_BYTES, TABLE_HOLD_MS } from './limits.ts';
import type { Sides } from './sides.ts';
import { arrives, catchUp } from './subscription.ts';
import type { SourceTable } from './tables.ts';

const LOCK_NOT_AVAILABLE = '55P03';

export function digestOf({
  name,
  columns,
  filter,
}: Pick<SourceTable, 'name' | 'columns' | 'filter'>): string {
  return `select count(*), sum(hashtextextended(row(${columns})::text collate "C", 0)) from only ${name} ${filter}`;
}

/** Resolves to the names of those queries whose single row differs. One request has them all, because each request costs a round. */
export async function differing(
  sessions: readonly [SqlConnection, SqlConnection],
  queries: ReadonlyMap<string, string>,
): Promise<string[]> {
  const sql = [...queries.values()].join(';\n');
  const [ours, theirs] = await Promise.all(sessions.map((session) => session.query(sql)));
  return [...queries.keys()].filter((_, at) => String(ours?.[at]) !== String(theirs?.[at]));
}

/** Compares tables that the subscription follows, while the source takes writes. Resolves to those that differ. */
export async function compareUnderLoad(
  sides: Sides,
  copy: SqlConnection,
  tables: readonly SourceTable[],
): Promise<string[]> {
  const reader = await sides.connect(sides.plan.sourceUrl);
  const different: string[] = [];
  for (const [at, table] of tables.entries()) {
    sides.show(`Comparing table ${at + 1} of ${tables.length}, ${table.name}.`);
    const compare = () => differing([reader, copy], new Map([[table.name, digestOf(table)]]));
    if (table.bytes < SMALL_TABLE_BYTES && (await compare()).length === 0) continue;
    do {
      await Promise.all([reader.query('rollback'), copy.query('rollback')]);
      sides.show(`Waiting for a moment in which no transaction writes to ${table.name}.`);
      await catchUp(sides, copy);
    } while (!(await takeSnapshots(sides, { reader, copy }, table)));
    different.push(...(await compare()));
    await Promise.all([reader.query('rollback'), copy.query('rollback')]);
  }
  reader.close();
  return different;
}

/**
 * Begins a transaction on each side in which the table has had the same changes. The table's writers wait until the copy has
 * their last commit, and not while the rows are read. False: that took too long.
 */
async function takeSnapshots(
  sides: Sides,
  { reader, copy }: Record<'reader' | 'copy', SqlConnection>,
  { name }: SourceTable,
): Promise<boolean> {
  const begin = 'begin isolation level repeatable read';
  try {
    // LOCK takes no snapshot. The first SELECT does.
    await reader.query(`${begin}; set local lock_timeout = ${TABLE_HOLD_MS}; savepoint held;
      set local idle_in_transaction_session_timeout = ${10 * TABLE_HOLD_MS}; lock table only ${name} in share mode; select`);
  } catch (error) {
    if (error instanceof SqlFailure && error.code === LOCK_NOT_AVAILABLE) return false;
    throw error;
  }
  if (!(await arrives(sides, TABLE_HOLD_MS))) return false;
  await copy.query(`${begin}; select`);
  await reader.query('rollback to held');
  return true;
}
