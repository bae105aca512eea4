/** `synod undo postgres`, from the members' archives and from scheduled backups. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, mkdtempSync, readdirSync, readFileSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { restoreFlags } from '../../harness/member-process.ts';
import { SYNOD_JS } from '../../harness/paths.ts';
import {
  connect,
  eventually,
  execute,
  isAlive,
  POSTGRES_BIN,
  PostgresCluster,
  type PostgresMember,
  SUITE_TIMEOUT_MS,
  skipLong,
  synodPostgres,
  valueAt,
} from './cluster.ts';

const OPTIONS = { skip: skipLong, timeout: SUITE_TIMEOUT_MS };
const NOTES = "select string_agg(note, ',' order by note) from notes";

/** Rejects with what the command says if it opens nothing. */
async function undo(t: TestContext, { base }: PostgresCluster, at: string, ...flags: string[]) {
  const TMPDIR = mkdtempSync(join(base.directory, 'undo-'));
  const words = ['undo', 'postgres', '--at', at, '--postgres-bin', POSTGRES_BIN, '-w', 'json', ...flags];
  const child = spawn(process.execPath, [SYNOD_JS, '--endpoints', base.endpoints, ...words], {
    env: { ...process.env, TMPDIR },
  });
  t.after(() => child.kill());
  const [errors, ended] = [child.stderr.toArray(), once(child, 'close')];
  const { value } = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
  const isClean = () => globSync(`${TMPDIR}/synod-undo-*`).length === 0;
  if (value === undefined) throw new Error(isClean() ? (await errors).join('') : 'it has left files');
  const [lock] = globSync(`${TMPDIR}/*/server/data/postmaster.pid`);
  const server = Number.parseInt(readFileSync(lock!, 'utf8'), 10);
  return {
    ...(JSON.parse(value) as { url: string; copyBack: string }),
    async end(signal: NodeJS.Signals): Promise<string> {
      child.kill(signal);
      assert.equal((await ended)[0], signal === 'SIGKILL' ? null : 0);
      await eventually('the copy is gone', () => isClean() && !isAlive(server));
      const said = (await errors).join('');
      assert.doesNotMatch(said, /\(node:\d+\)/);
      return said;
    },
  };
}

/** Resolves to a time after the commit. */
async function write({ url }: PostgresCluster, sql: string): Promise<string> {
  await valueAt(url, sql);
  await valueAt(url, 'select pg_sleep(0.002)');
  return new Date().toISOString();
}

test('PG16 a dropped table comes back from the archive', OPTIONS, async (t) => {
  const extraFlags = ['--workers=1', '--postgres-settings=max_prepared_transactions=2;wal_level=logical'];
  const cluster = await PostgresCluster.prepare({ memberCount: 1, extraFlags });
  t.after(() => cluster.destroy());
  const member = await cluster.start();
  await write(
    cluster,
    "create table notes (id serial primary key, note text); insert into notes (note) values ('a')",
  );
  await write(cluster, "create table locked as select 1; create role late login password 'secret'");
  await write(cluster, "begin; lock locked; prepare transaction 'it''s open'");
  const publisher = `host=127.0.0.1 port=${member.port} user=subscriber password=none`;
  await write(
    cluster,
    `create subscription feed connection '${publisher}' publication feed with (connect = false)`,
  );
  await write(cluster, 'alter subscription feed enable');
  const dropping = await connect(cluster.url);
  await dropping.query('begin; drop table notes');
  const before = await write(cluster, 'create table other ()');
  await dropping.query('commit; alter subscription feed disable').finally(() => dropping.close());
  const attempts = () => member.log().split('subscriber@').length;
  await eventually(
    'the subscription ends',
    async () => (await valueAt(cluster.url, 'select count(pid) from pg_stat_subscription')) === '0',
  );
  await assert.rejects(
    undo(t, cluster, '1 day ago'),
    /cannot be reached. These times can:\n {2}20.* to 20.*\n.*--from/,
  );
  const attemptsBefore = attempts();

  const past = await undo(t, cluster, before);
  const as = (login: string) => past.url.replace(/\/\/.*@/, `//${login}@`);
  assert.equal(await valueAt(past.url, NOTES), 'a');
  assert.equal(await valueAt(past.url, "set lock_timeout = '10s'; table locked"), '1');
  assert.equal(await valueAt(as('late:secret'), 'select user'), 'late');
  await assert.rejects(valueAt(past.url, 'begin read write; delete from notes'), /during recovery/);
  await assert.rejects(connect(as('late:wrong')), /password authentication failed/);
  await assert.rejects(connect(as('synod_member:none')), /for Synod itself/);
  assert.equal(attempts(), attemptsBefore, "the copy's subscription stays silent");
  await t.test('by the printed command', { skip: POSTGRES_BIN === 'npm' && 'needs pg_dump' }, async () => {
    const env = { ...process.env, DATABASE_URL: cluster.url };
    await execute('sh', ['-c', past.copyBack.replace('TABLE', 'notes')], { env });
    assert.equal(await valueAt(cluster.url, "insert into notes (note) values ('b') returning id > 1"), 't');
    assert.equal(await valueAt(cluster.url, NOTES), 'a,b');
  });
  assert.match(await past.end('SIGKILL'), /from the archive of m1/);

  await write(cluster, 'create table last as select 7');
  const present = await undo(t, cluster, '0s');
  assert.equal(await valueAt(present.url, 'table last'), '7');
  await present.end('SIGINT');

  await member.stop();
  member.addFlags(`--min-free-bytes=${2 ** 45}`);
  await cluster.start();
  await assert.rejects(undo(t, cluster, '0s'), /does not fit.*must stay free/);
});

/** Writes more WAL than a member keeps for its own sake. A backup by hand, to another target, then renews the base copy. */
async function outrunArchive({ url, base }: PostgresCluster): Promise<void> {
  for (let count = 0; count < 10; count++)
    await valueAt(url, "select pg_logical_emit_message(true, '', ''), pg_switch_wal()");
  await base.synod('backup', 'create', join(base.directory, 'elsewhere'));
}

const firstLsnAt = (member: PostgresMember): number =>
  JSON.parse(readFileSync(member.pathOf('archive/manifest.json'), 'utf8')).content.firstLsn;

test('PG16 B9 every moment between scheduled backups can be reached', OPTIONS, async (t) => {
  const [cluster, restored] = [
    await PostgresCluster.prepare({ memberCount: 1, extraFlags: ['--snapshot-count=50'] }),
    await PostgresCluster.prepare({ memberCount: 1 }),
  ];
  t.after(() => Promise.all([cluster.destroy(), restored.destroy()]));
  const { base } = cluster;
  const target = join(base.directory, 'backups');
  const backups = async (): Promise<{ id: string; clusterId: string; bytes: number }[]> =>
    existsSync(target) ? JSON.parse(await base.synod('backup', 'list', target, '-w', 'json')).backups : [];
  const schedule = [`--backup-target=${target}`, '--backup-keep=100', '--backup-interval=24h'];
  for (const member of cluster.members) member.addFlags(...schedule);
  await cluster.start();
  /** Lets this member lead with a short interval, until it has taken a backup. */
  async function backUpAt(member: PostgresMember): Promise<void> {
    for (const interval of ['5s', '24h']) {
      await member.kill();
      member.addFlags(`--backup-interval=${interval}`);
      await cluster.start();
      if (interval === '24h') return;
      await eventually('it leads', () => base.synod('move-leader', member.id));
      await eventually('it takes a backup', () => member.log().includes('a backup is complete'));
    }
  }
  const notesAt = async (of: PostgresCluster, at: string, ...flags: string[]) => {
    const past = await undo(t, of, at, ...flags);
    return `${await valueAt(past.url, NOTES)} ${await past.end('SIGTERM')}`;
  };
  await eventually('the new database is backed up at once', async () =>
    (await backups()).some(({ bytes }) => bytes > 2 ** 20),
  );
  const first = (await backups()).at(-1)!;
  const a = await write(cluster, "create table notes as select 'a' as note");
  const b = await write(cluster, "insert into notes values ('b')");
  await outrunArchive(cluster);
  assert.match(await notesAt(cluster, a), /^a .*from the backup/s, 'a backup and the held WAL are joined');

  const recruit = await cluster.equip(await base.recruit('m4'));
  recruit.addFlags('--backup-target=');
  await eventually('it is added', () => base.synod('member', 'add', 'm4', '--peer-urls', recruit.peerUrl));
  await cluster.start();
  const founder = cluster.members[0]!;
  const heldLsn = firstLsnAt(founder);
  await eventually('the new member lacks the held WAL', () => firstLsnAt(recruit) > heldLsn);
  recruit.addFlags(...schedule);
  await backUpAt(recruit);
  await eventually('the saved WAL is let go', () => firstLsnAt(founder) > heldLsn);
  const c = await write(cluster, "insert into notes values ('c')");
  await write(cluster, 'delete from notes');
  await backUpAt(await cluster.primary());
  for (const { id } of (await backups()).slice(0, -1))
    if (id !== first.id) await base.synod('backup', 'prune', target, '--backup', id);
  await cluster.killAll();

  await base.synod('backup', 'restore', target, ...restoreFlags(restored.members[0]!.options));
  await restored.start();
  const flags = ['--from', target, '--of-cluster', first.clusterId];
  assert.match(await notesAt(restored, b), /^a,b /, 'the restored cluster knows where it came from');
  assert.match(await notesAt(restored, c, ...flags), /^a,b,c /);
  await base.synod('backup', 'prune', target, '--keep', '1');
  assert.deepEqual(readdirSync(join(target, 'logs')), []);
});

test('PG16 a member near its floor holds no WAL for backups, and the gap is reported', OPTIONS, async (t) => {
  const cluster = await PostgresCluster.prepare({ memberCount: 1, extraFlags: ['--workers=1'] });
  t.after(() => cluster.destroy());
  const member = await cluster.start();
  const { bavail, bsize } = statfsSync(cluster.base.directory);
  async function backUpWith(...flags: string[]): Promise<void> {
    await member.stop();
    member.addFlags(...flags);
    await cluster.start();
    await eventually('a backup', () => member.log().includes('a backup is complete'));
  }
  await backUpWith(`--backup-target=${cluster.base.directory}/backups`);
  const lost = await write(cluster, 'create table notes ()');
  await outrunArchive(cluster);
  const heldLsn = firstLsnAt(member);
  await member.stop();
  member.addFlags(`--min-free-bytes=${Math.floor(0.7 * bavail * bsize)}`);
  await cluster.start();
  await eventually('the WAL is let go', () => firstLsnAt(member) > heldLsn);
  await backUpWith('--min-free-bytes=0', '--backup-interval=5s');
  assert.match(member.log(), /postgres WAL has a gap before the backup/);
  await assert.rejects(undo(t, cluster, lost), /These times can:(\n {2}20.* to 20.*){2}/);
});

test('the last commit before an upgrade can be reached, and a partitioned table comes back whole', {
  ...OPTIONS,
  skip: OPTIONS.skip || (!POSTGRES_BIN.includes(':') && 'needs SYNOD_POSTGRES_BIN=OLD:NEW'),
}, async (t) => {
  const cluster = await PostgresCluster.prepare({ memberCount: 1 });
  t.after(() => cluster.destroy());
  const target = join(cluster.base.directory, 'backups');
  cluster.members[0]!.addFlags(`--backup-target=${target}`);
  const { url } = await cluster.start();
  await eventually('a backup has the database', () =>
    readFileSync(join(cluster.members[0]!.options.dataDir, 'backups.json'), 'utf8').includes('"branch"'),
  );
  const table = '"Big events"';
  const before = await write(
    cluster,
    `create table ${table} (id int) partition by list (id);
    create table "The rest" partition of ${table} default; insert into ${table} values (7)`,
  );
  async function sumAfterDropAndUndo(at: string): Promise<string> {
    await write(cluster, `drop table ${table}`);
    const past = await eventually('the backup ends', () => undo(t, cluster, at));
    const env = { ...process.env, DATABASE_URL: url };
    await execute('sh', ['-c', past.copyBack.replace('TABLE', table)], { env });
    await past.end('SIGINT');
    return valueAt(url, `select sum(id) from ${table}`);
  }
  await synodPostgres('upgrade', '--no-rehearsal', '--url', url);
  assert.equal(await sumAfterDropAndUndo(before), '7');
  assert.equal(await sumAfterDropAndUndo(await write(cluster, `insert into ${table} values (1)`)), '8');
});
