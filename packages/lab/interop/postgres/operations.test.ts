/** Operating PostgreSQL: backups, restarts, a replaced member, full disks, a power cut, and starts that must fail. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { SYNOD_JS } from '../../harness/paths.ts';
import { Bank } from './bank.ts';
import {
  connect,
  eventually,
  execute,
  followingBackup,
  isAlive,
  POSTGRES_BIN,
  PostgresCluster,
  skip,
  skipLong,
  synodPostgres,
  valueAt,
} from './cluster.ts';

const MIB = 2 ** 20;
const BULK_INSERT = "create table bulk as select repeat('x', 1000) from generate_series(1, 80000)";
const isRoot = process.getuid?.() === 0;

async function prepared(
  context: TestContext,
  options?: Parameters<typeof PostgresCluster.prepare>[0],
): Promise<PostgresCluster> {
  const cluster = await PostgresCluster.prepare(options);
  context.after(() => cluster.destroy());
  return cluster;
}

async function bankOn(cluster: PostgresCluster): Promise<Bank> {
  await cluster.start();
  const bank = new Bank(cluster);
  await bank.create();
  return bank;
}

test('a new member that cannot run PostgreSQL does not start, and says why', { skip }, async (context) => {
  const cases = {
    '--postgres-bin=/nowhere': /\/nowhere has no program postgres. --postgres-bin must name/,
    '--postgres-settings=work_men=1MB': /does not accept --postgres-settings.*work_men/,
    ...(isRoot && { '--postgres-user=root': /does not run as root.*Name one with --postgres-user/ }),
  };
  for (const [flag, complaint] of Object.entries(cases)) {
    const member = (await prepared(context, { memberCount: 1 })).members[0]!;
    member.addFlags(flag);
    await assert.rejects(member.start(), complaint);
  }
});

test('settings for all roles do not lock a member out of its PostgreSQL', { skip }, async (context) => {
  const cluster = await prepared(context, { memberCount: 1 });
  const member = await cluster.start();
  const hasTransactionTimeout = Number(await valueAt(member.url, 'show server_version_num')) >= 170_000;
  for (const [name, forAll, usual] of [
    ['role', 'pg_monitor', 'none'],
    ['session_preload_libraries', 'missing', 'plpgsql'],
    ...(hasTransactionTimeout ? [['transaction_timeout', '1', '0']] : []),
  ])
    await valueAt(
      member.url,
      `alter role postgres set ${name} = '${usual}'; alter role all set ${name} = '${forAll}'`,
    );
  await member.stop();
  await cluster.start();
  assert.doesNotMatch(member.log(), /starts PostgreSQL again/);
});

test('a backup follows the log through a crash, and restores a moment before a mistake', {
  skip,
}, async (context) => {
  const source = await prepared(context, {
    memberCount: 1,
    extraFlags: ['--postgres-settings=track_commit_timestamp=on'],
  });
  const member = await source.start();
  const file = join(source.base.directory, 'backup');
  await valueAt(source.url, "create table notes as select 'first' as note");
  const following = followingBackup(context, file, source.url);
  await eventually('the first part is saved', () => existsSync(file));
  // Without this file it cannot recover in place, so a new timeline begins.
  rmSync(member.pathOf('server/data/global/pg_control'));
  process.kill(member.postmasterId, 'SIGKILL');
  await eventually('a rebuild', async () => (await member.metric('rebuilds_total')) === 2);
  await valueAt((await source.settled()).url, "insert into notes values ('second')");
  const time = await valueAt(
    source.url,
    "select pg_xact_commit_timestamp(xmin) from notes where note = 'second'",
  );
  await valueAt(source.url, 'drop table notes');
  following.child.kill('SIGINT');
  await following;

  const copy = await prepared(context, { memberCount: 1 });
  const restore = (from: string, ...flags: string[]): Promise<string> =>
    synodPostgres(
      'restore',
      from,
      '--data-dir',
      copy.members[0]!.options.dataDir,
      `--postgres-bin=${POSTGRES_BIN}`,
      ...flags,
    );
  await assert.rejects(restore(file, '--to-time', '2001-01-01T00:00:00Z'), /reaches back only to/);
  await assert.rejects(restore(SYNOD_JS), /is not a file of "synod postgres backup"/);
  writeFileSync(`${file}.bad`, readFileSync(file).fill(7, 5_000, 5_010));
  await assert.rejects(restore(`${file}.bad`), /is damaged: a record has a wrong checksum/);
  await restore(file, '--to-time', time);
  await copy.start();
  assert.equal(await valueAt(copy.url, "select string_agg(note, ' ') from notes"), 'first second');
  await assert.rejects(restore(file), /has a database already/);
});

test('members are restarted one by one with new settings, and all at once, without a rebuild', {
  skip: skipLong,
}, async (context) => {
  const cluster = await prepared(context);
  const bank = await bankOn(cluster);
  const first = await cluster.settled();
  await bank.during(async () => {
    const elsewhere = await connect(cluster.others(first)[0]!.url);
    await first.stop();
    assert.equal(await elsewhere.value('select 1'), '1');
    elsewhere.close();
    // The standbys have a lower value than this primary.
    first.addFlags('--postgres-settings=max_connections=150');
    await cluster.start();
    await synodPostgres('hand-over', first.name, '--url', cluster.url);
    for (const { readUrl } of cluster.members)
      await eventually(
        'the standby follows',
        async () => (await valueAt(readUrl, 'show max_connections')) === '150',
      );
  });
  await cluster.settled();
  await cluster.base.stopAll();
  await cluster.start();
  await bank.verify();
  for (const member of cluster.members) assert.equal(await member.metric('rebuilds_total'), 0);
});

test('a new member and one that was away get the database after the log is trimmed', {
  skip: skipLong,
}, async (context) => {
  const cluster = await prepared(context);
  const bank = await bankOn(cluster);
  const primary = await cluster.settled();
  const [away, replaced] = cluster.others(primary);
  await away!.kill();
  const [firstBase] = globSync(primary.pathOf('archive/*.base'));
  await valueAt(
    primary.url,
    "create table bulk with (autovacuum_enabled = off) as select repeat('x', 1000) from generate_series(1, 150000)",
  );
  await eventually('a new base copy replaces the first', () => !existsSync(firstBase!));
  await cluster.start();
  const change = (...words: string[]) =>
    eventually('the change is accepted', () =>
      execute(process.execPath, [SYNOD_JS, '--endpoints', primary.endpoint, 'member', ...words]),
    );
  await bank.during(async () => {
    await replaced!.kill();
    await change('remove', replaced!.id);
    cluster.members.splice(cluster.members.indexOf(replaced!), 1);
    const recruit = await cluster.equip(await cluster.base.recruit('m4'));
    await change('add', 'm4', '--peer-urls', recruit.peerUrl);
    await cluster.start();
    await eventually('m4 takes over', () => synodPostgres('hand-over', 'm4', '--url', cluster.url));
  });
  await bank.verify();
  for (const { readUrl } of cluster.members)
    assert.equal(await valueAt(readUrl, 'select count(*) from bulk'), '150000');
});

test('PG12 a member that was away gets only the WAL that it has missed', {
  skip: skipLong,
}, async (context) => {
  const cluster = await prepared(context, { extraFlags: ['--snapshot-count=50'] });
  const primary = await cluster.start();
  const away = cluster.others(primary)[0]!;
  await valueAt(primary.url, BULK_INSERT);
  await eventually('the replay', () => valueAt(away.readUrl, 'table bulk limit 1'));
  const before = await away.metric('wal_position_bytes');
  await away.stop();
  await valueAt(primary.url, 'create table more with (autovacuum_enabled = off) as table bulk');
  await cluster.start();
  const missedBytes = (await primary.metric('wal_position_bytes')) - before;
  const received = away
    .log()
    .split('\n')
    .find((line) => line.includes('received a snapshot'));
  assert.ok(JSON.parse(received!).bytes < missedBytes + MIB, received);
  assert.equal(await away.metric('rebuilds_total'), 0);
  assert.equal(await valueAt(away.readUrl, 'select count(*) from more'), '80000');
});

test('PG7 a member ends a server that has outlived it and its watchdog', {
  skip: skipLong,
}, async (context) => {
  const cluster = await prepared(context, { memberCount: 1 });
  const member = await cluster.start();
  const { postmasterId, processId } = member;
  const children = (await execute('ps', ['-o', 'pid=', '--ppid', String(processId)])).stdout
    .trim()
    .split(/\s+/)
    .map(Number);
  process.kill(children.find((id) => id !== postmasterId)!, 'SIGKILL');
  await member.kill();
  assert.ok(isAlive(postmasterId));
  await cluster.start();
  assert.ok(!isAlive(postmasterId));
});

/** A cluster whose named members share a file system of their own. */
async function mounted(
  context: TestContext,
  mount: (disk: string) => Promise<unknown>,
  memberCount: number,
  names = ['m1', 'm2', 'm3'],
): Promise<[PostgresCluster, string]> {
  const directory = mkdtempSync(join(tmpdir(), 'synod-disk-'));
  const disk = join(directory, 'disk');
  mkdirSync(disk);
  await mount(disk);
  const dataDirectories = Object.fromEntries(names.map((name) => [name, join(disk, name)]));
  const cluster = await prepared(context, {
    memberCount,
    dataDirectories,
    extraFlags: [`--postgres-min-free-bytes=${64 * MIB}`],
  });
  context.after(async () => {
    await execute('umount', ['--lazy', disk]);
    if (existsSync(`${disk}.below`)) await execute('umount', ['--lazy', `${disk}.below`]);
    rmSync(directory, { recursive: true });
  });
  return [cluster, disk];
}

test('a nearly full disk makes the database read-only, and a full one loses nothing', {
  skip: skipLong || (!isRoot && 'needs root'),
}, async (context) => {
  const [cluster, disk] = await mounted(
    context,
    (place) => execute('mount', ['-t', 'tmpfs', '-o', 'size=600m', 'tmpfs', place]),
    1,
  );
  const bank = await bankOn(cluster);
  const member = cluster.members[0]!;
  await bank.during(async () => {
    const { bavail, bsize } = statfsSync(disk);
    writeFileSync(join(disk, 'filler'), Buffer.alloc(bavail * bsize - 32 * MIB));
    await eventually('writes are refused', () =>
      bank.errors.some((error) => error.includes('read-only transaction')),
    );
    assert.match(await synodPostgres('status', '--url', cluster.url), /has less than \d+ bytes free/);
    await assert.rejects(
      valueAt(
        cluster.url,
        "begin read write; create table bulk with (autovacuum_enabled = off) as select repeat('x', 1000) from generate_series(1, 100000); commit",
      ),
    );
    await eventually('the log says why', () => /the disk is too full/.test(member.log()));
    await member.kill();
    rmSync(join(disk, 'filler'));
    await cluster.start();
  });
  await bank.verify();
});

test('autovacuum and subscriptions rest while the disk is nearly full', {
  skip: skipLong || (!isRoot && 'needs root'),
}, async (context) => {
  const [cluster, disk] = await mounted(
    context,
    (place) => execute('mount', ['-t', 'tmpfs', '-o', 'size=600m', 'tmpfs', place]),
    1,
  );
  cluster.members[0]!.addFlags('--postgres-settings=wal_level=logical');
  const { port } = await cluster.start();
  const sql = (text: string) => valueAt(cluster.url, text);
  const workers = `select count(*) from pg_stat_activity
    where backend_type ~ '^(autovacuum launcher|logical replication.*worker)$'`;
  await sql("create publication feed; create role reader superuser login password 'pw'");
  await sql("select pg_create_logical_replication_slot('feed', 'pgoutput')");
  await sql(`create subscription feed connection 'postgres://reader:pw@127.0.0.1:${port}/postgres' publication feed
    with (create_slot = false, disable_on_error = true, synchronous_commit = on)`);
  await eventually('both run', async () => (await sql(workers)) === '2');
  const { bavail, bsize } = statfsSync(disk);
  writeFileSync(join(disk, 'filler'), Buffer.alloc(bavail * bsize - 60 * MIB));
  await eventually('both rest', async () => (await sql(workers)) === '0');
  // PostgreSQL would start the subscription again after 5 s.
  for (const endMs = performance.now() + 7_000; performance.now() < endMs; )
    assert.equal(await sql(workers), '0');
  rmSync(join(disk, 'filler'));
  await eventually('both run again', async () => (await sql(workers)) === '2');
});

const hasLoopDevices =
  isRoot && spawnSync('losetup', ['--find']).status === 0 && spawnSync('mkfs.ext4', ['-V']).status === 0;

test('PG3 a power cut of all members loses nothing', {
  skip: skipLong || (!hasLoopDevices && 'needs root, loop devices and mkfs.ext4'),
}, async (context) => {
  const mount = (place: string) => execute('mount', ['-o', 'loop,commit=300', `${place}.image`, place]);
  const [cluster, disk] = await mounted(
    context,
    (place) => execute('mkfs.ext4', ['-q', `${place}.image`, '3G']).then(() => mount(place)),
    3,
  );
  // So that the journal is trimmed, and the archive must be durable.
  for (const member of cluster.members) member.addFlags('--snapshot-count=100');
  const bank = await bankOn(cluster);
  await bank.during(async () => {
    await valueAt(cluster.url, BULK_INSERT);
    await bank.progress();
    await cluster.killAll();
    // The image has what has reached the device, and nothing of the file system's cache.
    await execute('cp', ['--sparse=always', `${disk}.image`, `${disk}.cut`]);
    await eventually('the disk is free', () => execute('umount', [disk]));
    await execute('mv', [`${disk}.cut`, `${disk}.image`]);
    await mount(disk);
    await cluster.start();
  });
  await bank.verify();
});

test('a slow disk at the primary causes no election, and one that hangs causes a fail-over', {
  skip: skipLong || (!hasLoopDevices && 'needs root, loop devices and mkfs.ext4'),
}, async (context) => {
  const mountNew = async (image: string, place: string): Promise<void> => {
    await execute('mkfs.ext4', ['-q', image, '3G']);
    await execute('mount', ['-o', 'loop,X-mount.mkdir', image, place]);
  };
  const mountBoth = async (place: string): Promise<void> => {
    await mountNew(`${place}.image`, `${place}.below`);
    await mountNew(`${place}.below/image`, place);
  };
  const [cluster, disk] = await mounted(context, mountBoth, 3, ['m1']);
  // The device stands still while the file system with its image is frozen.
  const whileStalled = async (work: () => Promise<unknown>): Promise<void> => {
    await execute('fsfreeze', ['--freeze', `${disk}.below`]);
    await work().finally(() => execute('fsfreeze', ['--unfreeze', `${disk}.below`]));
  };
  const bank = await bankOn(cluster);
  const primary = cluster.members[0]!;
  if ((await cluster.settled()) !== primary) await synodPostgres('hand-over', 'm1', '--url', cluster.url);
  await cluster.settled();
  const logLength = primary.log().length;
  const before = await primary.metric('wal_position_bytes');
  const inserting = valueAt(primary.url, BULK_INSERT);
  await eventually(
    'the insert runs',
    async () => (await primary.metric('wal_position_bytes')) > before + MIB,
  );
  await Promise.all([inserting, whileStalled(() => sleep(3_000))]);
  assert.doesNotMatch(primary.log().slice(logLength), /"group":"postgres".*is now follower/);
  await bank.during(() => whileStalled(() => cluster.primary(cluster.others(primary))));
  await bank.verify();
});

test('no program that a member starts holds one of its stores', {
  skip: skip || process.platform !== 'linux',
}, async (context) => {
  const cluster = await PostgresCluster.prepare({ memberCount: 1 });
  context.after(() => cluster.destroy());
  const { processId } = await cluster.start();
  const children = readFileSync(`/proc/${processId}/task/${processId}/children`, 'utf8').trim().split(' ');
  assert.equal(children.length, 2, 'PostgreSQL and its watchdog');
  for (const child of children)
    assert.doesNotMatch((await execute('ls', ['-l', `/proc/${child}/fd`])).stdout, /lmdb/);
});
