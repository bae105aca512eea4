/** A former primary keeps its files, and holds nothing afterwards that the log lacks (docs/internals/spec/postgres.md). */
import assert from 'node:assert/strict';
import { renameSync, statSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { CLEAN_STOP_MS } from '@synod/coordination/postgres/limits.ts';
import { installedPrograms } from '../../../server/src/capabilities/postgres/server/programs.ts';
import { Bank } from './bank.ts';
import {
  eventually,
  execute,
  isAlive,
  POSTGRES_BIN,
  PostgresCluster,
  type PostgresMember,
  SUITE_TIMEOUT_MS,
  skip,
  synodPostgres,
  valueAt,
} from './cluster.ts';
import { behindGate, FAULTS, whilePaused } from './faults.ts';

const bin = POSTGRES_BIN === 'npm' ? (await installedPrograms())[0]?.directory : POSTGRES_BIN;
const options = {
  skip: skip || (bin === undefined && 'npm’s build has no pg_rewind'),
  timeout: SUITE_TIMEOUT_MS,
};

/** A rebuild writes this file of template1 anew, and nothing else does. */
const builtAt = (member: PostgresMember): number =>
  statSync(member.pathOf('server/data/base/1/2609')).mtimeMs;

describe('a former primary', options, () => {
  let cluster: PostgresCluster;
  let bank: Bank;
  before(async () => {
    cluster = await PostgresCluster.prepare({ isCuttable: true });
    for (const member of cluster.members) member.addFlags(`--postgres-bin=${bin}`);
    await cluster.start();
    bank = new Bank(cluster);
    await bank.create();
  });
  after(() => cluster.destroy());

  async function keepsFiles(event: (primary: PostgresMember) => Promise<unknown>): Promise<void> {
    const old = await cluster.settled();
    const before = builtAt(old);
    await bank.during(async () => {
      await event(old);
      await cluster.start();
    });
    await bank.verify();
    assert.equal(builtAt(old), before, old.log().match(/cannot use the files.*/)?.[0]);
  }

  for (const [name, fault] of Object.entries(FAULTS).filter(([name]) => /^(the leader|all)/.test(name)))
    test(`PG13 keeps its files when ${name}`, () => keepsFiles((primary) => fault(cluster, primary)));

  test('PG13 loses what it wrote alone, also after checkpoints have removed the WAL before the fork', async () => {
    await valueAt(cluster.url, 'create table kept as select 1 as n; create table dropped as select 2 as n');
    await valueAt(cluster.url, 'vacuum (freeze, analyze) kept, dropped');
    await valueAt(cluster.url, 'checkpoint');
    for (let count = 0; count < 6; count++)
      await valueAt(cluster.url, 'select pg_current_xact_id(), pg_switch_wal()');
    await keepsFiles(async (old) => {
      const inside = await behindGate(old);
      cluster.network.cut(old.id);
      await inside.query('update kept set n = 0; drop table dropped; create table ghost ()');
      for (const sql of ['checkpoint', 'vacuum (freeze) kept', 'checkpoint']) await inside.query(sql);
      await cluster.primary(cluster.others(old)).finally(() => cluster.network.heal());
    });
    for (const { readUrl } of cluster.members)
      assert.equal(
        await valueAt(readUrl, "select concat((table kept), (table dropped), to_regclass('ghost'))"),
        '12',
      );
  });

  test('serves during the slow checkpoint of a hand-over, and then stops cleanly', () =>
    keepsFiles(async (old) => {
      const logged = old.log().length;
      const id = await valueAt(
        old.url,
        "select pid from pg_stat_activity where backend_type = 'checkpointer'",
      );
      const [handing] = await whilePaused([Number(id)], async () => {
        const command = synodPostgres('hand-over', '--url', old.url);
        await eventually('it begins', () => old.log().includes('steps down', logged));
        await sleep(2.5 * CLEAN_STOP_MS);
        await bank.progress();
        assert.equal(await old.role(), 'primary');
        return [command];
      });
      await handing;
      assert.doesNotMatch(old.log().slice(logged), /immediate shutdown/);
    }));

  test('PG13 does not rely on unsynced files in another page cache', async () => {
    const old = await cluster.settled();
    const { postmasterId } = old;
    await bank.during(() => old.kill());
    await eventually('PostgreSQL ends', () => !isAlive(postmasterId));
    renameSync(old.pathOf('server/data'), old.pathOf('original'));
    await execute('cp', ['-a', old.pathOf('original'), old.pathOf('server/data')]);
    await cluster.start();
    assert.equal(await old.metric('rebuilds_total'), 1);
    await bank.verify();
  });
});

test('PG13 the only member keeps its files when it is killed', {
  skip,
  timeout: SUITE_TIMEOUT_MS,
}, async (context) => {
  const cluster = await PostgresCluster.prepare({ memberCount: 1 });
  context.after(() => cluster.destroy());
  const member = await cluster.start();
  const before = builtAt(member);
  const bank = new Bank(cluster);
  await bank.create();
  for (const [, fault] of Object.entries(FAULTS).filter(([name]) => /^all|half of a record/.test(name)))
    await bank.during(async () => {
      await fault(cluster, member);
      await cluster.start();
    });
  await bank.verify();
  assert.equal(builtAt(member), before, member.logTail());
  // The archive must have the same history as the files.
  await member.stop();
  renameSync(member.pathOf('server'), member.pathOf('original'));
  await cluster.start();
  await bank.verify();
});
