/** `synod backup` against one member with files and queues. Its own port for S3 also serves as a target. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, globSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { persistently } from '@synod/network/test/until.ts';
import { DoorClient } from '../capabilities/files/door-client.ts';
import { SETTINGS } from '../capabilities/files/served-doors.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { TestCluster } from '../member/test-cluster.ts';
import { backUp, endpointOf, restoredCluster, s3At, temporaryDirectory } from './test-backups.ts';

const VERSIONING = '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>';
const OPTIONS = { size: 1, files: SETTINGS };

test('the commands', async (t) => {
  const member = (await TestCluster.started(t, OPTIONS)).members[0]!;
  const synod = (line: string, environment = {}) =>
    run([endpointOf(member), ...line.split(' ')], { environment });
  const home = temporaryDirectory(t);
  const target = join(home, 'target');
  const s3 = s3At(member);
  const [old, current] = [randomBytes(9 * 2 ** 20), randomBytes(5_000)];
  await persistently(() => s3.ok('PUT /photos'));
  await s3.ok('PUT /photos?versioning', {}, VERSIONING);
  const version = (await s3.ok('PUT /photos/cat', {}, old)).headers['x-amz-version-id'];
  await s3.ok('PUT /photos/cat', { 'x-amz-meta-colour': 'black' }, current);
  for (const line of ['put k v', 'user add ann:secret', 'queue create mail', 'queue send mail hello'])
    assert.equal((await synod(line)).code, 0, line);

  await t.test(
    'one member grows to four of the other protocol, with all data and three copies',
    async (t) => {
      const first = await backUp(member, target);
      assert.ok((await backUp(member, target)).writtenBytes < first.writtenBytes / 100);
      const { members } = await restoredCluster(t, { target }, { ...OPTIONS, size: 4, protocol: 'paxos' });
      const at = (line: string) => run([endpointOf(members[3]!), ...line.split(' ')]);
      const read = (path: string) => persistently(() => s3At(members[3]!).ok(`GET ${path}`));
      assert.ok((await read(`/photos/cat?versionId=${version}`)).bytes.equals(old));
      assert.equal((await read('/photos/cat')).headers['x-amz-meta-colour'], 'black');
      assert.match((await read('/photos?versioning')).text, /Enabled/);
      assert.match((await at('queue receive mail')).stdout, /hello/);
      assert.equal((await at('user list')).stdout, 'ann\n');
      await persistently(async () => assert.equal((await at('files health')).code, 0));
      const blobs = members.flatMap(({ config }) =>
        globSync('groups/files-blobs/??/*', { cwd: config.dataDirectory }),
      );
      assert.deepEqual(
        [...Map.groupBy(blobs, String).values()].map(({ length }) => length),
        [3, 3, 3],
      );
    },
  );

  await t.test('B6 members that are restored from different backups are of different clusters', async () => {
    const { backups } = JSON.parse((await synod(`backup list ${target} -w json`)).stdout);
    const clusters = new Set<string>();
    for (const { id } of backups) {
      const directory = join(home, id);
      const { stdout } = await synod(`backup restore ${target} --backup ${id} --data-dir ${directory}`);
      assert.match(stdout, /^Restored backup .*\nIt has group 0, queues-\d, files, blobs\n$/);
      clusters.add(JSON.parse(readFileSync(join(directory, 'member.json'), 'utf8')).clusterId);
      rmSync(directory, { recursive: true });
    }
    assert.equal(clusters.size, 2);
  });

  await t.test('B5 verify names a flipped or missing pack, and restore leaves nothing behind', async () => {
    const packs = globSync(join(target, 'packs/*'));
    const pack = packs.find((path) => readFileSync(path).length > 2 ** 22)!;
    const bytes = readFileSync(pack);
    bytes[2 ** 22]! ^= 4;
    for (const harm of [() => writeFileSync(pack, bytes), () => rmSync(pack)]) {
      harm();
      const verified = await synod(`backup verify ${target} --all`);
      assert.deepEqual([verified.code, verified.stdout.split(pack).length - 1], [1, 2]);
      const restored = await synod(`backup restore ${target} --data-dir ${home}/data --wal-dir ${home}/wal`);
      assert.deepEqual([restored.code, restored.stderr.includes(pack)], [1, true]);
      assert.match(restored.stderr, /Find a sound backup/);
      assert.deepEqual(
        readdirSync(home).filter((name) => name !== 'wal'),
        ['target'],
      );
      assert.deepEqual(existsSync(`${home}/wal`) ? readdirSync(`${home}/wal`) : [], []);
    }
    assert.match((await synod(`backup create ${target} --keep 1`)).stdout, /(Removed backup .*\n){2}Freed/);
    assert.match((await synod(`backup verify ${target} --all`)).stdout, /^Backup \S+ is sound\n$/);
  });

  await t.test('B12 a command stops at a backup that it should take and cannot read', async () => {
    const sealed = join(home, 'sealed');
    const [oldKey, newKey] = ['o'.repeat(32), 'n'.repeat(32)];
    const withKeys = (...keys: string[]) => {
      writeFileSync(join(home, 'keys'), keys.join('\n'));
      return `--backup-key-file=${home}/keys`;
    };
    const first = await backUp(member, sealed, withKeys(oldKey));
    const second = await backUp(member, sealed, withKeys(newKey, oldKey));
    await synod('put k w');
    await synod('compaction now');
    const undo = (at: number) => `undo keys k --dry-run --from ${sealed} --at ${new Date(at).toISOString()}`;
    const stops = async (keys: string[], line: string, cause: string) => {
      const { code, stderr } = await synod(`${line} ${withKeys(...keys)}`);
      assert.match(stderr, new RegExp(cause), line);
      assert.equal(code, 1, line);
    };
    const restore = `backup restore ${sealed} --data-dir ${home}/unmade`;
    for (const line of [restore, `namespace restore a ${sealed}`, undo(second.takenAtMs)])
      await stops([oldKey], line, `${second.id} has another key.*give --backup ${first.id}`);
    await stops([newKey], undo(first.takenAtMs), `${first.id} has another key.*No older backup`);
    await stops([newKey], `backup verify ${sealed} --all`, `${first.id} is left out`);
    await stops([newKey], `backup prune ${sealed} --keep 1`, `${first.id} has another key`);
    for (const [key, line] of [
      [oldKey, undo(first.takenAtMs)],
      [newKey, undo(second.takenAtMs)],
      [newKey, `backup verify ${sealed}`],
      [newKey, `backup prune ${sealed} --keep 2`],
    ] as const)
      assert.equal((await synod(`${line} ${withKeys(key)}`)).code, 0, line);
    writeFileSync(join(sealed, 'backups', second.id), 'rot');
    for (const line of [restore, undo(second.takenAtMs)])
      await stops([newKey, oldKey], line, `${second.id} is damaged.*give --backup ${first.id}`);
  });

  await t.test('a snapshot says what it lacks', async () => {
    const { code, stderr } = await synod(`snapshot save ${home}/keys.db`);
    assert.equal(code, 0);
    assert.match(stderr, /lacks all data in files, queues-\d\. `synod backup create` saves everything/);
  });

  await t.test('bad input gets its cause', async () => {
    for (const [line, cause] of [
      ['backup create', /needs a target/],
      ['backup create gs://bucket', /a directory or s3:\/\/BUCKET\/PREFIX/],
      [`backup create ${home}/keys.db`, /could not use .*not a directory/],
      [`backup create ${target} --keep 0`, /--keep must be a number from 1/],
      [`backup create ${target} --backup-key-file ${home}/none`, /cannot be read/],
      [`backup list ${home}/none`, /has no backups/],
      [`backup verify ${target} --backup 1999`, /no backups whose id begins with "1999"/],
      [`backup restore ${target} --data-dir ${home}`, /not empty/],
    ] as const) {
      const { code, stderr } = await synod(line);
      assert.notEqual(code, 0, line);
      assert.match(stderr, cause);
    }
  });

  await t.test('B10 an encrypted backup outlasts failures of S3, and the loss of its files', async (t) => {
    const key = JSON.parse((await synod('access-key add ann -w json')).stdout);
    const store = new DoorClient(s3.port).signingWith(key);
    await store.ok('PUT /backups');
    await store.ok('PUT /backups?versioning', {}, VERSIONING);
    let count = 0;
    const flaky = createServer((asked, answer) => {
      if (++count % 9 === 2) return void answer.writeHead(503).end();
      if (count % 9 === 5) return void asked.destroy();
      const { method, url: path, headers } = asked;
      asked.pipe(
        request({ host: '127.0.0.1', port: s3.port, method, path, headers }, (from) =>
          from.pipe(answer.writeHead(from.statusCode!, from.headers)),
        ),
      );
    }).listen(0, '127.0.0.1');
    t.after(() => flaky.close());
    await once(flaky, 'listening');
    const variables = {
      AWS_ENDPOINT_URL: `http://127.0.0.1:${(flaky.address() as AddressInfo).port}`,
      AWS_ACCESS_KEY_ID: key.id,
      AWS_SECRET_ACCESS_KEY: key.secret,
    };
    // As Windows saves it.
    writeFileSync(join(home, 'key'), `\ufeff${'k'.repeat(32)}\r\n`, 'utf16le');
    const place = `s3://backups/a+b/é&c --backup-key-file ${home}/key`;
    const created = await synod(`backup create ${place}`, variables);
    assert.equal(created.code, 0, created.stderr);
    assert.doesNotMatch(created.stderr, /Warning/);
    writeFileSync(join(home, 'key'), 'k'.repeat(32));
    assert.match((await synod(`backup verify ${place}`, variables)).stdout, /is sound/);
    for (const name of (await store.ok('GET /backups?list-type=2')).all('Key')) {
      const path = `/backups/a%2Bb/%C3%A9%26c/${name.split('/').slice(2).join('/')}`;
      await (name.includes('packs/') ? store.ok(`PUT ${path}`, {}, 'pay us') : store.ok(`DELETE ${path}`));
    }
    assert.match(
      (await synod(`backup restore ${place} --data-dir ${home}/data`, variables)).stdout,
      /^Restored.*versions that the bucket has kept/s,
    );
    const refusal = async (line: string, more = {}) => (await synod(line, { ...variables, ...more })).stderr;
    assert.match(await refusal('backup list s3://backups/a+b/é&c'), /is encrypted/);
    assert.match(await refusal('backup list s3://other'), /NoSuchBucket.*Create the bucket first/);
    assert.match(
      await refusal(`backup list ${place}`, { AWS_SECRET_ACCESS_KEY: 'x' }),
      /SignatureDoesNotMatch/,
    );
  });
});

test('a member that has never been in its cluster gives no empty backup', async (t) => {
  const cluster = await TestCluster.create(t, { electionTimeoutMs: 250 });
  await cluster.start(cluster.members[0]!);
  const { stderr } = await run([endpointOf(cluster.members[0]!), 'backup', 'create', temporaryDirectory(t)]);
  assert.match(stderr, /m1 has no data yet, and reaches no quorum/);
});

test('commands that may wait long for a member give up soon if none runs', { timeout: 30_000 }, async (t) => {
  for (const words of [['backup', 'create', join(temporaryDirectory(t), 'target')], ['recover']]) {
    const { stderr } = await run(['--endpoints=127.0.0.1:1', '--command-timeout=200ms', ...words]);
    assert.match(stderr, /no endpoint can be reached/);
  }
});
