// What applications do with npm's pg, postgres and kysely. Runs beside those packages, with the PG… variables set.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { Kysely, PostgresDialect } from 'kysely';
import { Migrator } from 'kysely/migration';
import pg from 'pg';
import Cursor from 'pg-cursor';
import postgres from 'postgres';

async function withPg() {
  const client = new pg.Client();
  await client.connect();
  const large = Buffer.alloc(5_000_000, 'large');
  assert.ok((await client.query('select $1::bytea as value', [large])).rows[0].value.equals(large));
  await assert.rejects(client.query('select 1 / $1', [0]), { code: '22012' });
  const notified = once(client, 'notification');
  await client.query("listen news; notify news, 'hello'");
  assert.equal((await notified)[0].payload, 'hello');
  await client.query("begin; create table prepared (); prepare transaction 'one'");
  await client.query("commit prepared 'one'");
  await client.end();
}

async function withPostgres() {
  const sql = postgres({ max: 1 });
  const numbers = Array.from({ length: 500 }, (_, at) => at);
  const pipelined = await Promise.all(numbers.map((number) => sql`select ${number}::int as number`));
  assert.deepEqual(
    pipelined.map(([row]) => row.number),
    numbers,
  );
  await sql`create table copied (number int)`;
  const lines = numbers.map((number) => `${number}\n`);
  await pipeline(Readable.from(lines), await sql`copy copied from stdin`.writable());
  assert.equal(await text(await sql`copy copied to stdout`.readable()), lines.join(''));
  await sql.end();
}

async function withKysely() {
  const db = new Kysely({ dialect: new PostgresDialect({ pool: new pg.Pool(), cursor: Cursor }) });
  const up = ({ schema }) =>
    schema
      .createTable('pets')
      .addColumn('name', 'text', (column) => column.primaryKey())
      .execute();
  const migrate = () =>
    new Migrator({ db, provider: { getMigrations: async () => ({ pets: { up } }) } }).migrateToLatest();
  const runs = await Promise.all([migrate(), migrate()]);
  assert.deepEqual(
    runs.flatMap(({ error, results }) => error ?? results.map(({ status }) => status)),
    ['Success'],
  );
  const insert = (...names) =>
    db
      .transaction()
      .setIsolationLevel('serializable')
      .execute(async (transaction) => {
        for (const name of names) await transaction.insertInto('pets').values({ name }).execute();
      });
  await insert('cat', 'dog');
  await assert.rejects(insert('eel', 'cat'), { code: '23505' });
  const streamed = await Array.fromAsync(db.selectFrom('pets').select('name').orderBy('name').stream(1));
  assert.deepEqual(streamed, [{ name: 'cat' }, { name: 'dog' }]);
  assert.ok((await db.introspection.getTables()).some(({ name }) => name === 'pets'));
  await db.destroy();
}

await withPg();
await withPostgres();
await withKysely();
process.stdout.write('all passed\n');
