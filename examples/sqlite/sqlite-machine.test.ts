/** Calls the machine as the library does. Needs no cluster. */
import assert from 'node:assert/strict';
import { pbkdf2 } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { SqlResult, Statement } from './guarded-database.ts';
import { type SqlCommand, SqliteMachine } from './sqlite-machine.ts';

/** Its table has the row 1, which is not committed yet. */
async function opened(context: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), 'sqlite-machine-'));
  const machine = new SqliteMachine();
  context.after(() => machine.close().then(() => rmSync(directory, { recursive: true })));
  assert.equal(await machine.open(directory), 0);
  const apply = (command: SqlCommand) =>
    machine.applyBatch([{ command, index: 1, time: 1e12, version: 2, random: () => 0.25 }])[0]!;
  const execute = (...texts: string[]) => apply({ kind: 'execute', statements: texts.map((sql) => [sql]) });
  const ids = () => machine.read(['SELECT id FROM t']).rows.map(({ id }) => id);
  const reopen = () => machine.close().then(() => machine.open(directory));
  execute('CREATE TABLE t (id INTEGER PRIMARY KEY, v DEFAULT CURRENT_TIMESTAMP)', insert(1));
  return { machine, directory, apply, execute, ids, reopen };
}

const insert = (id: number | string): string => `INSERT INTO t (id) VALUES (${id})`;
const NUMBERS = 'WITH n(i) AS (VALUES (10) UNION ALL SELECT i + 1 FROM n LIMIT 1000)';

test('a command that fails or is refused undoes itself and nothing else', async (context) => {
  const { machine, execute, ids } = await opened(context);
  for (const sql of [
    insert(1),
    insert("'text'"),
    insert('9223372036854775807'),
    `${insert(3)}; COMMIT`,
    `${NUMBERS} INSERT INTO t (id) SELECT i FROM n RETURNING *`,
    'COMMIT',
    '/* SELECT */ END',
    'RELEASE command',
    "ATTACH ':memory:' AS other",
    'PRAGMA defer_foreign_keys = ON',
    'INSERT OR/**/ROLLBACK INTO t (id) VALUES (1)',
    "CREATE TRIGGER r AFTER INSERT ON t BEGIN SELECT RAISE(ROLLBACK, 'no'); END",
    'CREATE TABLE u (id REFERENCES t DEFERRABLE INITIALLY DEFERRED)',
    'CREATE TABLE u (id INTEGER PRIMARY KEY AUTOINCREMENT)',
    "CREATE TABLE 'temp'.u (id)",
    "UPDATE '_REPLICA' SET applied = 9",
    'DELETE FROM sqlite_schema',
    'SELECT * FROM pragma_database_list',
    ...[
      'changes()',
      'last_insert_rowid()',
      'randomblob(4)',
      "time('now', 'local' || 'time')",
      'date(1, 2) + timediff(1)',
      'zeroblob(2e9)',
    ].map((call) => `SELECT ${call}`),
  ]) {
    assert.ok(execute(insert(2), sql) instanceof Error, sql);
    assert.deepEqual(ids(), [1], sql);
  }
  machine.commit(1);
});

test('time and random numbers come from the command', async (context) => {
  const { execute } = await opened(context);
  for (const [call, value] of Object.entries({
    v: '2001-09-09 01:46:40',
    'random()': String(0x4000000040000000n),
    "unixepoch() || ''": '1000000000',
    "date('NOW', '+1 day')": '2001-09-10',
    "date(x'6e6f7700')": '2001-09-09',
    "time('subsec')": '01:46:40.000',
    "strftime('%Y')": '2001',
    "timediff('2001-09-10 01:46:40', 'now')": '+0000-00-01 00:00:00.000',
  }))
    assert.deepEqual(execute(`SELECT ${call} AS value FROM t`), [{ rows: [{ value }], changes: 0 }], call);
});

test('neither a query nor a condition can write', async (context) => {
  const { machine, apply, ids } = await opened(context);
  const write: Statement = ['WITH n AS (SELECT 1) DELETE FROM t RETURNING id'];
  const insertIf = (condition: Statement) =>
    apply({ kind: 'executeIf', condition, statements: [[insert('?'), 2]] });
  assert.throws(() => machine.read(write), /cannot write/);
  assert.match(String(insertIf(write)), /cannot write/);
  assert.match(String(insertIf(['SELECT 1 WHERE 0'])), /no row/);
  assert.equal((insertIf(['SELECT 1 WHERE ? / 2 = 1', 3]) as SqlResult[])[0]!.changes, 1);
  assert.deepEqual(ids(), [1, 2]);
});

test('a full disk throws, and the machine opens again at its last commit', async (context) => {
  const { machine, execute, ids, reopen } = await opened(context);
  machine.commit(7);
  execute(insert(2));
  machine['database'].exec('PRAGMA max_page_count = 10');
  assert.throws(() => execute(`INSERT INTO t VALUES (3, '${'x'.repeat(100_000)}')`), /disk is full/);
  assert.throws(() => machine.commit(8), /rolled back/);
  assert.equal(await reopen(), 7);
  assert.deepEqual(ids(), [1]);
});

test('each open snapshot keeps the state of its first piece', async (context) => {
  const { machine, directory, execute, ids, reopen } = await opened(context);
  // Keeps Node's threads busy, so that the copies begin after later commits.
  for (let job = 0; job < 4; job++) pbkdf2('', '', 200_000, 32, 'sha256', () => undefined);
  const streams = [];
  for (const index of [1, 2, 3]) {
    machine.commit(index);
    streams.push(machine.snapshot());
    await streams.at(-1)!.next();
    execute(insert(index + 1));
  }
  await streams[2]!.return(undefined);
  await machine.restore(streams[0]!);
  assert.deepEqual(ids(), [1]);
  await machine.restore(streams[1]!);
  assert.deepEqual(readdirSync(join(directory, 'copies')), []);
  assert.equal(await reopen(), 2);
  assert.deepEqual(ids(), [1, 2]);
});

test('the digest ignores commits, and comes to a changed row in the middle of a table', async (context) => {
  const both = [await opened(context), await opened(context)];
  const agreeAfter = (sqlOf: (at: number) => string): boolean => {
    for (const [at, { execute }] of both.entries()) assert.ok(Array.isArray(execute(sqlOf(at))));
    return both[0]!.machine.stateDigest() === both[1]!.machine.stateDigest();
  };
  both[0]!.machine.commit(5);
  assert.ok(agreeAfter(() => 'CREATE TABLE "a""b" (k PRIMARY KEY) WITHOUT ROWID'));
  assert.ok(agreeAfter(() => `${NUMBERS} INSERT INTO t (id) SELECT i FROM n`));
  const checks = Array.from({ length: 20 }, () =>
    agreeAfter((at) => `UPDATE t SET v = ${at} WHERE id = 500`),
  );
  assert.ok(checks.includes(false));
});

test('a row that cannot be read does not make the digest stop the member', async (context) => {
  const { machine, execute } = await opened(context);
  execute('ALTER TABLE t ADD broken AS (json(v))');
  assert.throws(() => machine.read(['SELECT * FROM t']), /malformed JSON/);
  assert.doesNotThrow(() => machine.stateDigest());
});
