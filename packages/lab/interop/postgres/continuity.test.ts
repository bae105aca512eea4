/** What sessions, sequences, locks and slots keep when the primary moves, crashes or is cut off. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import {
  executeMessages,
  parseMessage,
  SYNC,
} from '../../../server/src/capabilities/postgres/wire/messages.ts';
import type { SqlConnection } from '../../../server/src/capabilities/postgres/wire/sql-connection.ts';
import {
  connect,
  eventually,
  PostgresCluster,
  type PostgresMember,
  SUITE_TIMEOUT_MS,
  skip,
  synodPostgres,
  valueAt,
} from './cluster.ts';

let cluster: PostgresCluster;

async function handOver(): Promise<PostgresMember> {
  const next = cluster.others(await cluster.settled())[0]!;
  await eventually('a hand-over', () => synodPostgres('hand-over', next.name, '--url', cluster.url));
  return next;
}

async function sessionAfter(sql: string, url = cluster.url): Promise<SqlConnection> {
  const session = await connect(url);
  await session.query(sql);
  return session;
}

describe('PostgreSQL across changes of the primary', { skip, timeout: SUITE_TIMEOUT_MS }, () => {
  before(async () => {
    cluster = await PostgresCluster.prepare({ isCuttable: true });
    await cluster.start();
  });
  after(() => cluster.destroy());

  test('PG8 a moved session answers as it did before, or with an error', async (context) => {
    const sql = (text: string): Promise<string> => valueAt(cluster.url, text);
    await sql("create table people as select 'ann' as nick, 'mail' as email, 1999 as born");
    await sql("alter role postgres set timezone = 'Asia/Tokyo'; alter role postgres set app.tenant = '1'");
    await sql('create database staging');
    const staging = cluster.url.replace(/postgres$/, 'staging');
    const loader = await sessionAfter('create unlogged table loaded as select 1', staging);
    const columns = await sessionAfter('prepare person as select * from people');
    const values = await sessionAfter('prepare born as select $1::text from people where born = $2');
    const seeded = await sessionAfter('select setseed(0.5)');
    const [named, unnamed, skipped] = [
      await sessionAfter(''),
      await sessionAfter(''),
      await sessionAfter(''),
    ];
    const kept = await sessionAfter('prepare mail as select email from people');
    await named.exchange(parseMessage('year', 'select born from people'), SYNC);
    await unnamed.exchange(parseMessage('', 'select born from people'), SYNC);
    await skipped.exchange(parseMessage('', 'select 1'), SYNC);
    await assert.rejects(skipped.exchange(executeMessages('none', []), parseMessage('', 'select 2'), SYNC));
    await sql('alter table people drop nick, add hash text, alter born type float8');
    await sql(`alter role postgres reset timezone; alter role postgres set app.tenant = '2';
      alter role postgres set datestyle = 'SQL, DMY'`);
    await handOver();
    await sql('alter role postgres reset all');

    const refusals: Record<string, [() => Promise<unknown>, RegExp]> = {
      'other columns': [() => columns.query('execute person'), /must not change result type/],
      'another type': [
        () => named.exchange(executeMessages('year', []), SYNC),
        /must not change result type/,
      ],
      'another parameter': [() => values.query("execute born('', 1)"), /parameters or columns/],
      'the unnamed statement': [() => unnamed.exchange(executeMessages('', []), SYNC), /does not exist/],
      'a skipped statement': [() => skipped.exchange(executeMessages('', []), SYNC), /does not exist/],
      'a random seed': [() => seeded.query('select random()'), /random seed/],
      'an unlogged table': [() => loader.query('table loaded'), /unlogged tables/],
    };
    for (const [name, [ask, reason]] of Object.entries(refusals))
      await context.test(name, () => assert.rejects(ask(), reason));
    assert.deepEqual(
      (await kept.query('execute mail; show timezone; show datestyle; show app.tenant')).flat(),
      ['mail', 'Asia/Tokyo', 'ISO, MDY', '1'],
    );
    for (const session of [kept, unnamed, skipped]) session.close();
  });
});
