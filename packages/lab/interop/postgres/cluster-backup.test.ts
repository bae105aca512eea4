/** PostgreSQL in `synod backup`, where the contract of capabilities does not reach: after a crash of all members. */
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { restoreFlags } from '../../harness/member-process.ts';
import { SYNOD_JS } from '../../harness/paths.ts';
import { connect, eventually, execute, PostgresCluster, skip, synodPostgres, valueAt } from './cluster.ts';

const synod = (...words: string[]) => execute(process.execPath, [SYNOD_JS, ...words]);

for (const isSaved of [false, true])
  test(`a primary that starts alone after a crash gives ${isSaved ? 'the last rows' : 'the whole database'} from its journal`, {
    skip,
  }, async (t) => {
    const [old, restored] = [
      await PostgresCluster.prepare(),
      await PostgresCluster.prepare({ memberCount: 1 }),
    ];
    t.after(() => Promise.all([old.destroy(), restored.destroy()]));
    if (isSaved) for (const member of old.members) member.addFlags('--workers=1');
    let primary = await old.start();
    if (isSaved) {
      // A clean stop saves the archive.
      await Promise.all(old.members.map((member) => member.stop()));
      primary = await old.start();
    }
    const connection = await connect(old.url);
    await connection.query('create table numbers as select generate_series(1, 50000) as number');
    connection.close();
    await old.killAll();
    primary.spawn();
    await eventually('the member listens', () => primary.role().catch(() => undefined));
    const target = join(old.base.directory, 'backups');
    const { stderr } = await synod('--endpoints', primary.endpoint, 'backup', 'create', target);
    assert.match(stderr, /no quorum answered in group 0, postgres/);

    await synod('backup', 'restore', target, ...restoreFlags(restored.members[0]!.options));
    await restored.start();
    assert.equal(await valueAt(restored.url, 'select count(*) from numbers'), '50000');
    assert.match(await synodPostgres('backup', join(target, 'own.backup'), '--url', restored.url), /^Saved/);
    const password = await synodPostgres(
      'reset-password',
      '--data-dir',
      restored.members[0]!.options.dataDir,
    );
    await assert.rejects(connect(restored.url), /password authentication failed/);
    const url = restored.url.replace(/:[^:/]*@/, `:${password.trim()}@`);
    assert.equal(await valueAt(url, 'select count(*) from numbers'), '50000');
  });

test('a backup after a load renews the base copy, so the next one does not send the load again', {
  skip,
}, async (t) => {
  const cluster = await PostgresCluster.prepare({ memberCount: 1 });
  t.after(() => cluster.destroy());
  cluster.members[0]!.addFlags('--workers=1');
  const primary = await cluster.start();
  const connection = await connect(cluster.url);
  t.after(() => connection.close());
  const backUp = () =>
    synod('--endpoints', primary.endpoint, 'backup', 'create', join(cluster.base.directory, 'backups'));
  const baseCopy = () =>
    eventually('one base copy is left', async () => {
      const paths = globSync(primary.pathOf('archive/*.base'));
      return paths.length === 1 ? paths[0] : undefined;
    });
  await backUp();
  const first = await baseCopy();
  await backUp();
  assert.equal(await baseCopy(), first, 'little WAL is not worth a copy');
  await connection.query("create table notes as select repeat('x', 1000) from generate_series(1, 40000)");
  await backUp();
  assert.notEqual(await baseCopy(), first);
});
