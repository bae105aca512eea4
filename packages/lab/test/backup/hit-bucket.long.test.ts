/** Backups in a bucket whose files somebody deletes or overwrites: on Synod's own file store, and on MinIO with Object Lock. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { listeningPort } from '@synod/network/sockets/open-port.ts';
import { persistently, until } from '@synod/network/test/until.ts';
import { endpointOf, PLAN, s3At, temporaryDirectory } from '../../../server/test/backup/test-backups.ts';
import type { Credentials, DoorClient } from '../../../server/test/capabilities/files/door-client.ts';
import { SETTINGS } from '../../../server/test/capabilities/files/served-doors.ts';
import { run } from '../../../server/test/cli/client/recorded-terminal.ts';
import { TestCluster } from '../../../server/test/member/test-cluster.ts';
import { startMinio } from '../../bench/files/minio.ts';

const VERSIONING = '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>';
const KEPT = /somebody has deleted or overwritten .* versions that the bucket has kept/;
const DAY_MS = 86_400_000;

const member = (await TestCluster.started({ after }, { size: 1 })).members[0]!;
const home = temporaryDirectory({ after });
const keyFile = join(home, 'key');
writeFileSync(keyFile, 'k'.repeat(32));

/** The bucket `safe`, behind a proxy that counts requests and denies those that match `denied`. */
async function bucketAt(t: TestContext, s3: DoorClient, key: Credentials) {
  const proxy = { denied: /^$/, requests: [] as string[] };
  const server = createServer((asked, answer) => {
    const { method, url: path, headers } = asked;
    proxy.requests.push(`${method} ${path}`);
    if (proxy.denied.test(`${method} ${path}`))
      return void answer.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>');
    asked.pipe(
      request({ host: '127.0.0.1', port: s3.port, method, path, headers }, (from) =>
        from.pipe(answer.writeHead(from.statusCode!, from.headers)),
      ),
    );
  }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const variables = {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${listeningPort(server)}`,
    AWS_ACCESS_KEY_ID: key.id,
    AWS_SECRET_ACCESS_KEY: key.secret,
  };
  const synod = (line: string, at = member) =>
    run([endpointOf(at), ...line.split(' ')], { environment: variables });
  const at = (prefix: string) => {
    const place = `s3://safe/${prefix} --backup-key-file ${keyFile}`;
    const files = async (pattern = /./) => {
      const listing = await s3.ok(`GET /safe?list-type=2&prefix=${prefix.split('?')[0]}%2F`);
      return listing.all('Key').filter((name) => pattern.test(name));
    };
    return {
      place,
      files,
      async create(flags = ''): Promise<{ id: string; lockedUntilMs?: number; stderr: string }> {
        await synod(`put k ${randomBytes(8).toString('hex')}`);
        const { code, stdout, stderr } = await synod(`backup create ${place} -w json${flags}`);
        assert.equal(code, 0, stderr);
        return { ...JSON.parse(stdout), stderr };
      },
      async restore(flags = '') {
        const directory = join(home, randomBytes(8).toString('hex'));
        const { code, stdout, stderr } = await synod(
          `backup restore ${place} --data-dir ${directory}${flags}`,
        );
        const warnings = stderr.replace(/^The new cluster shares .*\n/m, '');
        return { code, stderr: warnings, id: /^Restored backup (\S+)/.exec(stdout)?.[1] };
      },
      ids: async (): Promise<string[]> =>
        JSON.parse((await synod(`backup list ${place} -w json`)).stdout).backups.map(({ id }: never) => id),
    };
  };
  const put = (path: string, body: Buffer | string) =>
    s3.ok(`PUT /safe${path}`, { 'content-md5': hash('md5', body, 'base64') }, body);
  const harms = {
    deleted: (name: string) => s3.ok(`DELETE /safe/${name}`),
    overwritten: async (name: string) =>
      put(`/${name}`, randomBytes((await s3.ok(`GET /safe/${name}`)).bytes.length)),
    'overwritten, cut and deleted': async (name: string) => {
      for (const body of ['pay us', '']) await put(`/${name}`, body);
      await s3.ok(`DELETE /safe/${name}`);
    },
  };
  return { s3, proxy, variables, synod, at, put, harms };
}

type Bucket = Awaited<ReturnType<typeof bucketAt>>;

async function survivesHarm(t: TestContext, { at, harms, synod }: Bucket): Promise<void> {
  for (const [how, harm] of Object.entries(harms))
    for (const what of ['everything', 'a pack', 'the newest backup', 'repository.json'])
      await t.test(`B10 ${what} is ${how}`, async () => {
        const { place, create, restore, files, ids } = at(randomBytes(4).toString('hex'));
        const first = await create();
        const older = await files();
        const { id } = await create();
        const pattern = { 'a pack': 'packs/', 'the newest backup': id, everything: '.' }[what] ?? what;
        for (const name of await files(new RegExp(pattern)))
          if (what !== 'a pack' || !older.includes(name)) await harm(name);
        const restored = await restore();
        assert.equal(restored.id, id, restored.stderr);
        assert.match(restored.stderr, what === 'repository.json' ? /writes it again/ : KEPT);
        const verified = await synod(`backup verify ${place}`);
        assert.match(verified.stdout, what === 'repository.json' ? /is sound/ : /can be restored, but only/);
        assert.equal(verified.code, what === 'repository.json' ? 0 : 1);
        const next = await create();
        const later = await restore();
        assert.equal(later.id, next.id);
        assert.match(
          later.stderr,
          /^(Warning: .*\/backups\/.*\nWarning: .* overwritten older backups.*\n)?$/,
          'it needs no kept version',
        );
        assert.deepEqual(await ids(), [first.id, id, next.id]);
        assert.equal((await synod(`backup prune ${place} --keep 1`)).code, 0);
        assert.deepEqual(await ids(), [next.id]);
        assert.equal((await synod(`backup verify ${place} --all`)).code, 0);
      });
}

async function tellsPruningFromHarm(t: TestContext, bucket: Bucket): Promise<void> {
  const { at, harms, synod, proxy, variables } = bucket;
  await t.test('B10 a pruned backup stays away, unless the bucket is read as it was', async () => {
    const { place, create, restore, files } = at('pruned');
    const [first, second] = [await create(), await create()];
    const time = new Date().toISOString();
    await until('the store’s clock shows the next second', () => Date.now() > Date.parse(time) + 1000);
    await synod(`backup prune ${place} --backup ${second.id}`);
    for (const name of await files()) await harms.deleted(name);
    assert.equal((await restore()).id, first.id);
    await synod(`backup prune ${place} --backup ${first.id}`);
    assert.match((await restore()).stderr, /has no backups.*add \?at=TIME/);
    const past = at(`pruned?at=${time}`);
    assert.deepEqual(await past.restore(), { code: 0, stderr: '', id: second.id });
    assert.match((await synod(`backup prune ${past.place} --keep 1`)).stderr, /cannot be changed/);
    assert.match((await at('pruned?at=10m').restore()).stderr, /takes a time with a zone/);
  });

  await t.test('B10 what an earlier release has pruned stays away', async () => {
    const { place, create, restore, files, ids } = at('earlier');
    const [first, second] = [await create(), await create()];
    const witness = `/safe/earlier/backups/${second.id}.done`;
    const old = `earlier/backups/${second.id.replace(/^\d{4}/, '2001')}`;
    const log = `${old.replace('backups/', 'logs/')}.log1`;
    assert.equal((await bucket.s3.ok(`GET ${witness}`)).bytes.length, 1);
    for (const name of [old, log]) await bucket.put(`/${name}`, 'of an earlier release');
    await bucket.put(`/${old}.done`, '');
    for (const name of await files(/\/2001/)) await harms.deleted(name);
    assert.deepEqual(await ids(), [first.id, second.id]);
    assert.doesNotMatch((await restore()).stderr, /somebody/);
    assert.equal((await synod(`backup verify ${place} --all`)).code, 0);
    proxy.requests.length = 0;
    assert.equal((await synod(`backup prune ${place} --keep 2`)).stderr, '');
    assert.ok(!proxy.requests.includes(`GET /safe/${log}`));
  });

  await t.test('B10 a deleted backup of an earlier release is named, with the way to it', async () => {
    const source = at('source');
    const [first, second] = [await source.create(), await source.create()];
    // As an earlier release writes them: the witnesses are empty, and come last.
    const copy = (name: string, body: Buffer | string) =>
      bucket.put(name.replace('source', '/doubtful'), body);
    for (const name of await source.files(/(?<!\.done)$/))
      await copy(name, (await bucket.s3.ok(`GET /safe/${name}`)).bytes);
    for (const name of await source.files(/\.done$/)) await copy(name, '');
    const writtenMs = Date.now();
    await until('the store’s clock shows the next second', () => Date.now() > writtenMs + 1000);
    const { place, restore, files } = at('doubtful');
    for (const [pattern, id] of [
      [new RegExp(second.id), first.id],
      [/./, undefined],
    ] as const) {
      for (const name of await files(pattern)) await harms.deleted(name);
      const restored = await restore();
      assert.equal(restored.id, id);
      const [, past] = /give the target as 's3:\/\/safe\/(.*)'/.exec(restored.stderr)!;
      assert.ok((await synod(`backup list ${place}`)).stderr.includes(past!));
      assert.deepEqual(await at(past!).restore(), { code: 0, stderr: '', id: second.id });
    }
  });

  await t.test(
    'a backup lists the versions of a folder once, and again after it has pruned there',
    async () => {
      const { create } = at('listed');
      await create();
      proxy.requests.length = 0;
      await create(' --keep 1');
      const folders = proxy.requests.flatMap((line) =>
        line.includes('versions=') ? /listed%2F(\w+)/.exec(line)![1] : [],
      );
      assert.deepEqual(folders.sort(), ['backups', 'backups', 'logs', 'packs']);
    },
  );

  await t.test('a rehearsal fails if it needs a kept version, but not after a repeated upload', async () => {
    const { place, create, files } = at('rehearsed');
    await create();
    const [pack] = await files(/packs\//);
    const rehearse = () =>
      run(`backup rehearse ${place}`.split(' ').concat(endpointOf(member)), {
        environment: { ...variables, PATH: process.env['PATH']! },
      });
    await bucket.put(`/${pack}`, (await bucket.s3.ok(`GET /safe/${pack}`)).bytes);
    assert.equal((await rehearse()).code, 0);
    await harms.overwritten(pack!);
    const { code, stderr } = await rehearse();
    assert.match(`${code} ${stderr}`, /^1 .*It can be restored, but only while/s);
  });

  await t.test('B12 a target that was emptied begins again with another key', async () => {
    const { create, files } = at('emptied');
    const { id } = await create();
    for (const name of await files()) await harms.deleted(name);
    writeFileSync(join(home, 'other'), 'o'.repeat(32));
    const place = `s3://safe/emptied --backup-key-file ${home}/other`;
    for (const line of [`create ${place}`, `create ${place} --keep 1`, `prune ${place} --keep 1`]) {
      const { code, stdout, stderr } = await synod(`backup ${line}`);
      assert.deepEqual([code, (stdout + stderr).includes(id)], [0, false], line);
    }
    const { code, stderr } = await synod(`backup verify ${place} --all`);
    assert.deepEqual([code, stderr.includes(`Warning: the backup ${id} is left out`)], [0, true]);
  });

  for (const denied of [/versions=/, /versionId=/])
    await t.test(`credentials that lack ${denied} work, and hear what they do not see`, async (t) => {
      const { create, restore, files, ids } = at(randomBytes(4).toString('hex'));
      const hidden = [(await create()).id, (await create()).id];
      for (const name of await files()) await harms.deleted(name);
      proxy.denied = denied;
      t.after(() => (proxy.denied = /^$/));
      assert.match((await restore()).stderr, /has no backups.*s3:ListBucketVersions and s3:GetObjectVersion/);
      const { id } = await create(' --keep 1');
      const blind = await restore();
      assert.equal(blind.id, id);
      assert.match(blind.stderr, /deleted backups are not seen/);
      proxy.denied = /^$/;
      assert.deepEqual(await ids(), [...hidden, id], 'its number was given twice');
    });

  await t.test('the schedule goes on, health warns, and an undo finds the hidden backup', async (t) => {
    const schedule = { ...PLAN, target: 's3://safe/scheduled', variables, keyFile, retention: '100' };
    const cluster = await TestCluster.started(t, { size: 1, backups: { schedule } });
    const own = cluster.members[0]!;
    const { place, files } = at('scheduled');
    const health = async () => (await synod('health', own)).stdout;
    await until('a backup', async () => /last verified backup is/.test(await health()), { everyMs: 100 });
    await synod('put a/1 old', own);
    await synod(`backup create ${place}`, own);
    const time = new Date().toISOString();
    for (const line of ['del a/1', 'compaction now']) await synod(line, own);
    for (const name of await files()) await harms.deleted(name);
    assert.match((await synod(`undo keys a/ --at ${time} --yes`, own)).stderr, KEPT);
    assert.equal((await synod('get a/1', own)).stdout, 'a/1\nold\n');
    await cluster.stop(own);
    schedule.intervalMs = 1_000;
    await (await cluster.start(own)).ready;
    await until('a warning', async () => /overwritten files of 2 backups/.test(await health()), {
      everyMs: 100,
    });
  });
}

test("on Synod's own file store", async (t) => {
  const store = (await TestCluster.started(t, { size: 1, files: SETTINGS })).members[0]!;
  await run([endpointOf(store), 'user', 'add', 'ann:secret']);
  const key = JSON.parse((await run([endpointOf(store), 'access-key', 'add', 'ann', '-w', 'json'])).stdout);
  const bucket = await bucketAt(t, s3At(store).signingWith(key), key);
  await persistently(() => bucket.s3.ok('PUT /safe'));
  await bucket.put('?versioning', VERSIONING);
  await survivesHarm(t, bucket);
  await tellsPruningFromHarm(t, bucket);

  await t.test('B10 a pruning lasts while versioning is suspended', async () => {
    const { create, ids } = bucket.at('suspended');
    await create();
    await bucket.put('?versioning', VERSIONING.replace('Enabled', 'Suspended'));
    const { id } = await create(' --keep 1');
    assert.deepEqual(await ids(), [id]);
  });
});

test('on MinIO', { skip: spawnSync('minio', ['--version']).error && 'it needs minio' }, async (t) => {
  const { client, key, destroy } = await startMinio();
  t.after(destroy);
  const bucket = await bucketAt(t, client, key);
  const lockFor = (days: number, mode = 'COMPLIANCE') =>
    bucket.put(
      '?object-lock',
      `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>${mode}</Mode><Days>${days}</Days></DefaultRetention></Rule></ObjectLockConfiguration>`,
    );
  await client.ok('PUT /safe', { 'x-amz-bucket-object-lock-enabled': 'true' });
  await lockFor(1);
  await survivesHarm(t, bucket);
  await tellsPruningFromHarm(t, bucket);

  await t.test('B11 no pack of a backup loses its lock before the manifest', async () => {
    const { proxy, synod } = bucket;
    const { create, files } = bucket.at('retained');
    const lockOf = async (name: string) =>
      Date.parse((await client.ok(`GET /safe/${name}?retention`)).all('RetainUntilDate')[0]!);
    await synod(`put large ${randomBytes(100_000).toString('hex')}`);
    await create();
    const [shared] = await files(/packs\//);
    /** Resolves to whether the shared pack was extended. */
    async function backUp(): Promise<boolean> {
      proxy.requests.length = 0;
      const { id, stderr, lockedUntilMs } = await create();
      assert.equal(stderr, '');
      const manifestMs = await lockOf(`retained/backups/${id}`);
      assert.ok(manifestMs < lockedUntilMs! && lockedUntilMs! < manifestMs + 8 * DAY_MS);
      assert.ok((await lockOf(shared!)) >= lockedUntilMs!);
      return proxy.requests.includes(`PUT /safe/${shared}?retention=`);
    }
    assert.equal(await backUp(), false);
    await lockFor(30, 'GOVERNANCE');
    assert.equal(await backUp(), true);
    await lockFor(2);
    assert.equal(await backUp(), false);
    proxy.denied = /^PUT .*retention/;
    assert.match((await create()).stderr, /^Warning: The older files .* s3:PutObjectRetention/);
    proxy.denied = /retention/;
    assert.match((await create()).stderr, /^Warning: If the bucket has Object Lock/);
    proxy.denied = /^$/;
    assert.equal(await backUp(), true, 'a longer lock stays');
  });
});
