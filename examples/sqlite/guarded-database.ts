/** Runs clients' SQL so that it has the same effect at every member. Node 22 has no authorizer for SQLite, so the text is checked. */
import { DatabaseSync, type SQLOutputValue } from 'node:sqlite';
import type { ApplyContext } from 'synod/consensus';

type SqlValue = string | number | null;
type Sources = Pick<ApplyContext, 'time' | 'random'>;
export type Statement = [sql: string, ...parameters: SqlValue[]];
export type SqlResult = { rows: Record<string, SqlValue>[]; changes?: number };

/** Members remember the results of commands in memory, for retries. */
const COMMAND_CHARACTERS_MAX = 4096;
const QUERY_CHARACTERS_MAX = 4 * 1024 * 1024;
const ALLOWED = /^\s*(SELECT|VALUES|WITH|INSERT|REPLACE|UPDATE|DELETE|CREATE|ALTER|DROP)\b/i;
/** These apply inside quotes too, because SQLite takes a string for a name. */
const REFUSED: Record<string, RegExp> = {
  'can end the transaction of other commands': /\b(rollback|deferred|autoincrement)\b/i,
  'keeps state in the connection':
    /\b(temp|temporary|virtual|last_insert_rowid|total_changes|fts3_tokenizer)\b/i,
  'differs between members': /\b(_replica|dbstat|pragma_\w+|sqlite_(?!schema\b|master\b)\w+)\b/i,
};

export class GuardedDatabase extends DatabaseSync {
  /** The time and random numbers of the running statement. */
  private sources!: Sources;

  constructor(file: string) {
    super(file);
    const bits = (): bigint => BigInt(Math.floor(this.sources.random() * 2 ** 32));
    this.function('random', () => BigInt.asIntN(64, (bits() << 32n) | bits()));
    this.function('randomblob', (_bytes) => refuse('randomblob() differs between members. Use random().'));
    this.function('changes', () => refuse('changes() differs between members. Use RETURNING.'));
    for (const name of ['date', 'time', 'datetime', 'julianday', 'unixepoch', 'strftime', 'timediff'])
      this.function(name, { varargs: true, useBigIntArguments: true }, (...values) =>
        dateAt(this.sources.time, name, values),
      );
    for (const [suffix, name] of Object.entries({ date: 'date', time: 'time', timestamp: 'datetime' }))
      this.function(`current_${suffix}`, () => dateAt(this.sources.time, name, []));
  }

  execute(statements: Statement[], sources: Sources): SqlResult[] {
    const budget = { characters: COMMAND_CHARACTERS_MAX };
    return statements.map((statement) => {
      const before = Number(this.value('SELECT total_changes()'));
      const rows = this.run(statement, sources, budget);
      for (const { table, hasRowid } of this.tables())
        if (hasRowid && this.value(`SELECT 1 FROM ${table} WHERE _rowid_ = 0x7fffffffffffffff`))
          refuse('After the largest rowid, SQLite picks rowids at random. Use a smaller one.');
      return { rows, changes: Number(this.value('SELECT total_changes()')) - before };
    });
  }

  query(statement: Statement, sources: Sources): SqlResult {
    this.exec('PRAGMA query_only = ON');
    try {
      return { rows: this.run(statement, sources, { characters: QUERY_CHARACTERS_MAX }) };
    } catch (error) {
      if ((error as { errcode?: number }).errcode === 8)
        refuse('A query cannot write. Send it as a command.');
      throw error;
    } finally {
      this.exec('PRAGMA query_only = OFF');
    }
  }

  private run(statement: Statement, sources: Sources, budget: { characters: number }): SqlResult['rows'] {
    if (!ALLOWED.test(statement[0]))
      refuse(`Begin a statement with one of ${ALLOWED.source.match(/[A-Z]+/g)}.`);
    for (const [why, words] of Object.entries(REFUSED)) {
      const word = words.exec(statement[0])?.[0];
      if (word) refuse(`"${word}" ${why}. Leave it out, or pass it as a parameter if it is data.`);
    }
    this.sources = sources;
    return Array.from(this.rows(statement), (row) => {
      budget.characters -= JSON.stringify(row).length;
      return budget.characters < 0 ? refuse('The result is too large. Ask for fewer rows or columns.') : row;
    });
  }

  /** Unchecked, like `value`: for the machine's own SQL. */
  *rows([sql, ...parameters]: Statement): Generator<Record<string, SqlValue>> {
    const prepared = this.prepare(sql);
    if (sql.slice(prepared.sourceSQL.length).trim())
      refuse('Text follows the statement. Send each one by itself.');
    prepared.setReadBigInts(true);
    // Node would bind every number as a REAL.
    const rows = prepared.iterate(
      ...parameters.map((value) => (Number.isSafeInteger(value) ? BigInt(value!) : value)),
    );
    try {
      for (const row of rows)
        yield Object.fromEntries(Object.entries(row).map(([name, value]) => [name, forJson(value)]));
    } finally {
      rows.return?.();
    }
  }

  value(sql: string): SQLOutputValue | undefined {
    return Object.values(this.prepare(sql).get() ?? {})[0];
  }

  /** The clients' tables, with quoted names. */
  tables(): { table: string; hasRowid: number }[] {
    return this.prepare(`SELECT format('"%w"', name) AS "table", NOT wr AS hasRowid FROM pragma_table_list
      WHERE type = 'table' AND name NOT GLOB 'sqlite_*' AND name != '_replica' ORDER BY name`).all() as never;
  }
}

/** Returns an error that every member gets alike. Throws one that is this member's own, such as a full disk. */
export function clientError(error: unknown): Error {
  const { errcode = 1, message } = error as Error & { errcode?: number };
  // SQLite's ERROR, TOOBIG, CONSTRAINT, MISMATCH and RANGE.
  if ([1, 18, 19, 20, 25].includes(errcode & 0xff)) return new Error(message);
  throw error;
}

/** Has SQLite's own date functions. */
const calendar = new DatabaseSync(':memory:');

function dateAt(nowMs: number, name: string, values: SQLOutputValue[]): SQLOutputValue {
  const first = name === 'strftime' ? 1 : 0;
  const now = new Date(nowMs).toISOString();
  const fixed = (values.length === first ? [...values, now] : values).flatMap((value, at) => {
    const word = String(value instanceof Uint8Array ? Buffer.from(value) : value)
      .toLowerCase()
      .split('\0')[0];
    if (word === 'localtime' || word === 'utc')
      refuse("Members' time zones may differ. Give an offset instead.");
    if (at !== first && name !== 'timediff') return [value];
    return word === 'now' ? [now] : word === 'subsec' || word === 'subsecond' ? [now, word] : [value];
  });
  const prepared = calendar.prepare(`SELECT ${name}(${fixed.map(() => '?')}) AS value`);
  prepared.setReadBigInts(true);
  return prepared.get(...fixed)!['value']!;
}

function forJson(value: SQLOutputValue): SqlValue {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
  return value instanceof Uint8Array ? Buffer.from(value).toString('hex') : value;
}

function refuse(message: string): never {
  throw new Error(message);
}
