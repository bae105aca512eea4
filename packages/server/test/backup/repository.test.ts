/** The repository of backups, fed with made-up parts instead of a member's. */
import assert from 'node:assert/strict';
import { createCipheriv, hash } from 'node:crypto';
import {
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { until } from '@synod/network/test/until.ts';
import type { BackupActions, FeedStep } from '../../src/services/backup/repository/backup-feed.ts';
import { type BackupOrder, createBackup } from '../../src/services/backup/repository/create-backup.ts';
import type { BackupSummary } from '../../src/services/backup/repository/manifest.ts';
import { prune } from '../../src/services/backup/repository/prune.ts';
import { BackupRepository } from '../../src/services/backup/repository/repository.ts';
import { RepositoryLock } from '../../src/services/backup/repository/repository-lock.ts';
import { expiredOf, parseRetention } from '../../src/services/backup/repository/retention.ts';
import { verifyBackup } from '../../src/services/backup/repository/verify-backup.ts';
import { DirectoryTarget } from '../../src/services/backup/targets/directory-target.ts';
import { temporaryDirectory } from './test-backups.ts';

const MIB = 2 ** 20;
const PAGE = 8192;
const KEY = 'a key that only the tests use, 32 characters';

function noise(seed: number, bytes: number): Buffer {
  return createCipheriv('aes-256-ctr', hash('sha256', `${seed}`, 'buffer'), Buffer.alloc(16)).update(
    Buffer.alloc(bytes),
  );
}

type Run = { readonly stamp?: string; pieces(): Iterable<Buffer> | AsyncIterable<Buffer> };
const runOf = (...pieces: Buffer[]): Run => ({ pieces: () => pieces });

let clockMs = Date.UTC(2027, 0, 1);

function memberWith(runs: readonly Run[], keptFree = { devices: [] as number[], bytes: 0 }): BackupActions {
  async function* stepsOf(): AsyncGenerator<FeedStep, void, boolean> {
    for (const { stamp, pieces } of runs)
      if (!(yield { kind: 'run', stamp }))
        for await (const piece of pieces()) yield { kind: 'bytes', base64: piece.toString('base64') };
    yield { kind: 'partEnd', gaps: [] };
  }
  const steps = stepsOf();
  const parts = [{ capability: '', name: 'part', estimatedBytes: 1, chunkBytes: PAGE }];
  const facts = { session: '', clusterId: 'c', member: 'm', revision: 1, withoutQuorum: [], parts, keptFree };
  const nothing = async () => ({});
  return {
    prepare: async () => ({ isReady: true }),
    begin: async () => ({ ...facts, takenAtMs: clockMs++ }),
    next: async ({ skips }) => (await steps.next(skips)).value!,
    renew: nothing,
    end: nothing,
    record: nothing,
  };
}

async function newRepository(t: TestContext, keys: readonly string[] = []) {
  const directory = temporaryDirectory(t);
  const repository = await BackupRepository.open(new DirectoryTarget(directory), keys, { creates: true });
  return {
    directory,
    repository,
    files: (folder: string) => readdirSync(join(directory, folder)).map((name) => `${folder}/${name}`),
    create: (runs: readonly Run[], more: Partial<BackupOrder> = {}) =>
      createBackup({
        repository,
        member: memberWith(runs),
        isScheduled: false,
        allowsGaps: false,
        temporaryDirectory: tmpdir(),
        progress: () => {},
        interrupted: new AbortController().signal,
        ...more,
      }),
    async has({ id }: BackupSummary, ...expected: Buffer[]): Promise<void> {
      const pieces: Buffer[] = [];
      for await (const piece of repository.read((await repository.manifest(id)).parts[0]!))
        pieces.push(piece);
      assert.ok(Buffer.concat(pieces).equals(Buffer.concat(expected)), 'the backup has the bytes');
    },
  };
}

test('a backup after a change of each hundredth page, with an insertion, writes under 5 %', async (t) => {
  const { create, has } = await newRepository(t);
  const data = noise(1, 12 * MIB);
  const first = await create([runOf(data)]);
  const changed = Buffer.concat([noise(2, 77), data]);
  for (let at = 0; at < data.length; at += 100 * PAGE) noise(at, PAGE).copy(changed, at);
  const second = await create([runOf(changed)]);
  assert.ok(
    second.writtenBytes < 0.05 * first.writtenBytes,
    `${second.writtenBytes} of ${first.writtenBytes}`,
  );
  assert.equal((await create([runOf(changed)])).writtenBytes, 0);
  await has(first, data);
  await has(second, changed);
});

test('a run with a known stamp is not read, unless its pack is gone', async (t) => {
  const { create, has, files, directory } = await newRepository(t);
  const [a, b] = [noise(1, 100_000), noise(2, 100_000)];
  await create([{ stamp: 'a', ...runOf(a) }]);
  await has(await create([runOf(b), { stamp: 'a', pieces: () => assert.fail('it is read') }]), b, a);
  for (const path of files('packs')) rmSync(join(directory, path));
  await has(await create([runOf(b), { stamp: 'a', ...runOf(a) }]), b, a);
});

test('memory does not grow with the size of a backup', async (t) => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  const used = (): number => {
    // The second collection waits until the buffers of the first are freed.
    collect();
    collect();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  };
  const { create, repository } = await newRepository(t);
  const samples: number[] = [];
  function* pieces(): Generator<Buffer> {
    for (let count = 1; count <= 96; count++) {
      yield noise(count, MIB);
      if (count === 16 || count === 96) samples.push(used());
    }
  }
  const { id } = await create([{ pieces }]);
  let bytes = 0;
  for await (const { length } of repository.read((await repository.manifest(id)).parts[0]!)) {
    bytes += length;
    if (bytes >= (samples.length === 2 ? 16 : 96) * MIB) samples.push(used());
  }
  assert.equal(samples.length, 4);
  for (const at of [0, 2]) assert.ok(samples[at + 1]! - samples[at]! < 24 * MIB, `${samples}`);
});

const HARMS: Readonly<Record<string, (path: string) => void>> = {
  cut: (path) => truncateSync(path, statSync(path).size - 1),
  missing: (path) => rmSync(path),
  ...Object.fromEntries(
    [0, 0.5, 1].map((share) => [
      `flipped at ${share}`,
      (path: string) => {
        const bytes = readFileSync(path);
        bytes[Math.floor(share * (bytes.length - 1))]! ^= 1;
        writeFileSync(path, bytes);
      },
    ]),
  ),
};

for (const keys of [[], [KEY]])
  test(`B5 ${keys.length === 0 ? 'without' : 'with'} a key, each harm to a file is named and fails the reading`, async (t) => {
    const { create, has, files, directory, repository } = await newRepository(t, keys);
    const [old, text] = [noise(1, 100_000), Buffer.from('a secret text '.repeat(5_000))];
    await create([runOf(old)]);
    const oldRecipeEnd = files('packs')[0];
    const backup = await create([runOf(old), runOf(text)]);
    const verify = async () => (await verifyBackup(repository, backup.id, () => {})).map(({ path }) => path);
    assert.deepEqual(await verify(), []);
    for (const path of [...files('packs'), `backups/${backup.id}`])
      for (const [name, harm] of Object.entries(HARMS)) {
        // The end of the first pack is the recipe of the first backup.
        if (path === oldRecipeEnd && !['missing', 'flipped at 0', 'flipped at 0.5'].includes(name)) continue;
        const bytes = readFileSync(join(directory, path));
        harm(join(directory, path));
        assert.deepEqual(await verify(), [path], name);
        await assert.rejects(has(backup, old, text), new RegExp(path));
        assert.equal(await repository.find(''), backup.id);
        writeFileSync(join(directory, path), bytes);
      }
    const isInClear = files('packs').some((path) =>
      readFileSync(join(directory, path)).includes(old.subarray(0, 32)),
    );
    assert.equal(isInClear, keys.length === 0);
  });

test('a target opens only with its own key, or with none if it has none', async (t) => {
  const [plain, secret] = [await newRepository(t), await newRepository(t, [KEY])];
  const open = ({ directory }: typeof plain, ...keys: string[]) =>
    BackupRepository.open(new DirectoryTarget(directory), keys);
  await assert.rejects(open(plain, KEY), /is not encrypted/);
  await assert.rejects(open(secret), /is encrypted. Give its key file/);
  await assert.rejects(open(secret, `${KEY}!`), /does not fit/);
  await open(secret, `${KEY}!`, KEY);
  await plain.create([]);
  const description = join(plain.directory, 'repository.json');
  writeFileSync(description, readFileSync(description, 'utf8').replace('"version":1', '"version":2'));
  await assert.rejects(open(plain), /version 2, which needs a newer Synod/);
  truncateSync(description, 9);
  await assert.rejects(open(plain), /repository.json is damaged/);
  rmSync(description);
  await assert.rejects(open(plain), /repository.json is missing/);
});

test('B4 a backup that fails leaves the target as it was', async (t) => {
  const { create, has, files } = await newRepository(t);
  const first = await create([runOf(noise(1, 1000))]);
  const all = () => ['packs', 'backups', 'locks'].flatMap(files);
  const before = all();
  function* pieces(): Generator<Buffer> {
    yield noise(2, 9 * MIB);
    assert.equal(files('packs').length, 2);
    throw new Error('the member is gone');
  }
  await assert.rejects(create([{ pieces }]), /the member is gone/);
  assert.deepEqual(all(), before);
  await has(first, noise(1, 1000));
});

test("a backup stops before it fills a member's disk", async (t) => {
  const { create, directory } = await newRepository(t);
  const member = memberWith([runOf(noise(1, 1000))], { devices: [statSync(directory).dev], bytes: 2 ** 52 });
  await assert.rejects(create([], { member }), /on the member's own disk/);
  assert.deepEqual(readdirSync(join(directory, 'locks')), []);
});

test('B4 pruning leaves the packs that a running backup counts on, and frees the rest later', async (t) => {
  const { create, has, files, repository, directory } = await newRepository(t);
  const data = noise(1, 100_000);
  const old = await create([runOf(data)]);
  async function* pieces(): AsyncGenerator<Buffer> {
    yield data;
    assert.match((await prune(repository, [old.id])).hindrance ?? '', /another backup is being taken/);
  }
  const second = await create([{ pieces }]);
  await has(second, data);
  // What a killed backup leaves, and a file that is not ours.
  for (const path of [`packs/${'0'.repeat(32)}`, 'packs/notes.txt', 'locks/create-1'])
    writeFileSync(join(directory, path), 'x');
  utimesSync(join(directory, 'locks/create-1'), 0, 0);
  assert.equal((await prune(repository, [])).freedBytes, 1);
  await has(second, data);
  await prune(repository, [second.id]);
  assert.deepEqual(['packs', 'backups', 'locks'].flatMap(files), ['packs/notes.txt']);
});

test('B4 a backup waits for a pruning, and no pack is removed while a manifest is damaged', async (t) => {
  const { create, repository, directory, files } = await newRepository(t);
  const lock = await RepositoryLock.take(repository.target, 'prune');
  const doings = new Set<string>();
  const creating = create([runOf(noise(1, 1000))], { progress: ({ doing }) => doings.add(doing) });
  await until(() => doings.size > 0);
  assert.deepEqual([...doings], ['waiting for a pruning']);
  await lock.release();
  truncateSync(join(directory, 'backups', (await creating).id), 5);
  assert.match((await prune(repository, [])).hindrance ?? '', /is damaged/);
  assert.equal(files('packs').length, 1);
});

test('a pack of which little is still needed expires', async (t) => {
  const { create, has, repository } = await newRepository(t);
  const small = noise(1, 10_000);
  const ids = [await create([runOf(small), runOf(noise(2, MIB))]), await create([runOf(small)])].map(
    ({ id }) => id,
  );
  const last = await create([runOf(small)]);
  assert.ok((await prune(repository, ids)).freedBytes > MIB);
  await has(last, small);
});

test('retention keeps the newest of each period, for each cluster, and whole backups beside others', () => {
  const backups = ['01-30T08', '01-31T08', '02-01T08', '02-01T20', '02-02T08', '02-02T20'].map(
    (id) =>
      ({
        id,
        takenAtMs: Date.parse(`2027-${id}:00Z`),
        clusterId: 'a',
        gaps: [],
        withoutQuorum: [],
      }) as unknown as BackupSummary,
  );
  const kept = (text: string, all = backups) => {
    const expired = expiredOf(all, parseRetention(text)!);
    return all.flatMap(({ id }) => (expired.includes(id) ? [] : id)).join(' ');
  };
  assert.equal(kept('2'), '02-02T08 02-02T20');
  assert.equal(kept('daily=3'), '01-31T08 02-01T20 02-02T20');
  // The first of February is a Monday.
  assert.equal(kept('weekly=5'), '01-31T08 02-02T20');
  assert.equal(kept('last=2, monthly=2'), '01-31T08 02-02T08 02-02T20');
  for (const change of [{ clusterId: 'b' }, { gaps: ['files'] }, { withoutQuorum: ['group 0'] }])
    assert.equal(kept('1', backups.with(5, { ...backups[5]!, ...change })), '02-02T08 02-02T20');
  for (const text of ['', '0', 'daily', 'daily=0', 'constructor=1', '7d', '1,'])
    assert.equal(parseRetention(text), undefined, text);
});
