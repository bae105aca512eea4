/** The repository of backups, fed with made-up parts instead of a member's. */
import assert from 'node:assert/strict';
import { createCipheriv, hash } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  existsSync,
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
import { passphrasesIn } from '../../src/base/flags/passphrase-file.ts';
import { TargetRefusal } from '../../src/services/backup/backup-problem.ts';
import type { BackupActions, FeedStep } from '../../src/services/backup/repository/backup-feed.ts';
import { checkTarget, nextTurns } from '../../src/services/backup/repository/check-target.ts';
import { type BackupOrder, createBackup } from '../../src/services/backup/repository/create-backup.ts';
import type { BackupSummary } from '../../src/services/backup/repository/manifest.ts';
import { chooseExpired, listBackups, prune, pruneAfter } from '../../src/services/backup/repository/prune.ts';
import { BackupRepository } from '../../src/services/backup/repository/repository.ts';
import { RepositoryLock } from '../../src/services/backup/repository/repository-lock.ts';
import { expiredOf, parseRetention } from '../../src/services/backup/repository/retention.ts';
import { BackupSeal } from '../../src/services/backup/repository/seal.ts';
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

async function newRepository(
  t: TestContext,
  keys: readonly string[] = [],
  directory = temporaryDirectory(t),
) {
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
  await assert.rejects(open(plain), /is from a later release of Synod, and has format 2/);
});

test('the backups open without repository.json, and the next backup writes it again', async (t) => {
  for (const keys of [[], [KEY]])
    for (const harm of [rmSync, truncateSync]) {
      const { create, directory } = await newRepository(t, keys);
      const first = await create([runOf(noise(1, 9))]);
      const path = join(directory, 'repository.json');
      const text = readFileSync(path, 'utf8');
      harm(path);
      await assert.rejects(newRepository(t, [`${KEY}!`], directory), /is not encrypted|give its key file/);
      const again = await newRepository(t, keys, directory);
      await again.has(first, noise(1, 9));
      await again.create([]);
      assert.equal(readFileSync(path, 'utf8'), text);
    }
});

test('B4 a backup that fails leaves the target as it was', async (t) => {
  const { create, has, files } = await newRepository(t);
  const first = await create([runOf(noise(1, 1000))]);
  const all = () => ['packs', 'backups', 'locks'].flatMap(files);
  const before = all();
  function* pieces(): Generator<Buffer> {
    yield noise(2, 9 * MIB);
    // The writer asks one step ahead, and fills a pack while it writes the one before.
    yield noise(3, 9 * MIB);
    yield noise(4, MIB);
    assert.ok(files('packs').length >= 2);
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

test('B8 the backup that was taken last is the newest, whatever the clocks said', async (t) => {
  const { create, repository, files, directory } = await newRepository(t);
  const takenIn = async (year: number) => {
    clockMs = Date.UTC(year, 0);
    return (await create([])).id;
  };
  const ids = [await takenIn(2037), await takenIn(1971), await takenIn(2026)];
  // An earlier release writes no label.
  rmSync(join(directory, files('backups').find((path) => path.includes(`${ids[2]}.label`))!));
  assert.deepEqual(await repository.ids(), ids);
  const last = await create([]);
  assert.equal(await repository.find(''), last.id);
  assert.deepEqual((await pruneAfter(repository, last, parseRetention('1'))).removed, ids);
});

test('after a new key, each backup opens with its own key, and pruning spares those that it cannot read', async (t) => {
  const [data, next] = [noise(1, 1000), `${KEY}!`];
  const old = await newRepository(t, [KEY]);
  const first = await old.create([runOf(data)]);
  const both = await newRepository(t, [next, KEY], old.directory);
  const [second, third] = [await both.create([runOf(data)]), await both.create([runOf(noise(2, 1000))])];
  await assert.rejects(old.repository.manifest(await old.repository.find('')), /has another key/);
  await assert.rejects(old.create([]), /key file is outdated/);
  const { repository, has } = await newRepository(t, [next], old.directory);
  assert.deepEqual((await listBackups(repository)).locked, [first.id]);
  assert.ok((await prune(repository, [third.id])).freedBytes > 1000);
  await has(second, data);
  await old.has(first, data);
  await both.has(first, data);
});

test('B12 retention counts no backup that it cannot read or restore, and says when that matters', async (t) => {
  const { create, repository, directory, files } = await newRepository(t);
  const ids = [(await create([runOf(noise(1, 9))])).id, (await create([runOf(noise(2, 9))])).id];
  const older = files('packs');
  const { id } = await create([runOf(noise(3, 9))]);
  const choice = (text: string) => chooseExpired(repository, parseRetention(text)!);
  assert.deepEqual(await choice('1'), { ids, doubt: undefined });
  rmSync(join(directory, files('packs').find((path) => !older.includes(path))!));
  assert.deepEqual(await choice('1'), { ids: [ids[0]], doubt: undefined });
  truncateSync(join(directory, 'backups', id), 5);
  assert.deepEqual(await choice('3'), { ids: [], doubt: undefined });
  assert.deepEqual((await choice('1')).ids, [ids[0]]);
  assert.match((await choice('2')).doubt!, new RegExp(`${id} is damaged.*prune --backup`));
});

test('B12 pruning spares a log that an unreadable backup needs, and the packs of an unreadable log', async (t) => {
  const old = await newRepository(t, [KEY]);
  await old.create([], { isScheduled: true });
  const both = await newRepository(t, [`${KEY}!`, KEY], old.directory);
  const { id } = await both.create([], { isScheduled: true, member: await memberWithLog(1) });
  await both.create([]);
  await prune(both.repository, [id]);
  const kept = () => ['logs', 'packs'].flatMap(both.files);
  const before = kept();
  assert.equal(before.length, 2);
  await prune((await newRepository(t, [`${KEY}!`], old.directory)).repository, []);
  assert.deepEqual(kept(), before);
  truncateSync(join(old.directory, before[0]!), 5);
  assert.match((await prune(both.repository, [])).hindrance!, /log1 is damaged/);
  assert.deepEqual(kept(), before);
});

test('a line that anybody knows opens old backups with a warning, and encrypts no new ones', async (t) => {
  const armour = '-----BEGIN OPENSSH PRIVATE KEY-----';
  const read = (...lines: string[]) =>
    passphrasesIn(
      { text: 'file', origin: '' },
      { readFile: () => lines.join('\r\n'), workingDirectory: '/' },
    );
  const sshKey = (secret: string) =>
    read(armour, 'header'.repeat(9), secret.repeat(70), armour.replace('BEGIN', 'END'));
  const directory = temporaryDirectory(t);
  const { keyCheck } = new BackupSeal(armour);
  writeFileSync(
    join(directory, 'repository.json'),
    JSON.stringify({ format: 'synod backups', version: 1, keyCheck }),
  );
  const first = await (await newRepository(t, [armour], directory)).create([runOf(noise(1, 9))]);
  const { repository, create, has } = await newRepository(t, sshKey('a'), directory);
  await has(first, noise(1, 9));
  const second = await create([]);
  assert.match(
    (await repository.keyWarning())!,
    new RegExp(`Anybody can decrypt the backups up to ${first.id}`),
  );
  await assert.rejects((await newRepository(t, sshKey('b'), directory)).has(second), /has another key/);
  await prune(repository, [first.id]);
  assert.equal(await repository.keyWarning(), undefined);

  assert.equal(read('The backup key of the production cluster:', KEY)[0], KEY);
  for (const lines of [
    [`ssh-ed25519 ${'A'.repeat(68)} root@db1`],
    ['-----BEGIN PGP PUBLIC KEY BLOCK-----', KEY],
  ])
    await assert.rejects(newRepository(t, read(...lines)), /is public/);
  const keys = [...read('-----BEGIN PGP PUBLIC KEY BLOCK-----'), ...sshKey('a')];
  await assert.rejects((await newRepository(t, keys, directory)).create([]), /begins with a public key/);
});

test('B4 a target that retains its files takes backups, and its locks are renewed and released', async (t) => {
  const { create, repository, directory, files } = await newRepository(t);
  const { target } = repository;
  const write = target.write.bind(target);
  const refuse = () => Promise.reject(new TargetRefusal('retained'));
  const removal = t.mock.method(target, 'remove', refuse);
  target.write = (path, bytes) => (existsSync(join(directory, path)) ? refuse() : write(path, bytes));
  const first = await create([runOf(noise(1, 1000))]);
  assert.equal((await prune(repository, [])).hindrance, undefined);
  await create([runOf(noise(2, 1000))]);
  assert.match((await prune(repository, [first.id])).hindrance!, /does not allow deleting/);

  t.mock.timers.enable({ apis: ['setInterval'] });
  const lock = await RepositoryLock.take(target, 'create');
  for (const path of files('locks')) utimesSync(join(directory, path), 0, 0);
  t.mock.timers.tick(60_000);
  await until(() => files('locks').some((path) => path.endsWith('.1')));
  assert.match((await prune(repository, [])).hindrance!, /another backup is being taken/);
  await lock.release();
  removal.mock.restore();
  assert.ok((await prune(repository, [first.id])).freedBytes > 1000);
});

test('B11 each pack is locked as long as the newest manifest that needs it, and is seldom extended', async (t) => {
  const { create, repository } = await newRepository(t);
  const locks = new Map<string, number>();
  let [untilMs, extensions] = [0, 0];
  repository.target.retentionOf = async () => ({ mode: 'COMPLIANCE', untilMs });
  repository.target.retain = async (path, retention) => {
    extensions++;
    locks.set(path, retention.untilMs);
  };
  for (let day = 0; day < 9; day++) {
    untilMs = Date.now() + (30 + day) * 86_400_000;
    const { packs } = await repository.manifest((await create([runOf(noise(1, 1000))])).id);
    for (const pack of Object.keys(packs)) assert.ok(locks.get(`packs/${pack}`)! > untilMs, `day ${day}`);
  }
  assert.equal(extensions, 2);
});

test('a check finds rot in an older pack, and the next backup writes that data again', async (t) => {
  const { create, has, repository, directory, files } = await newRepository(t);
  const data = noise(1, 100_000);
  const next = async (last: Awaited<ReturnType<typeof checkTarget>>) =>
    checkTarget(repository, { id: (await create([runOf(data)], last)).id, share: 0, last });
  const sound = await next({ damaged: [] });
  HARMS['flipped at 0.5']!(join(directory, files('packs')[0]!));
  const rotten = await next(sound);
  assert.deepEqual([rotten.verifiedId, rotten.damaged], [sound.verifiedId, files('packs')]);
  const healed = await next(rotten);
  assert.deepEqual([healed.verifiedId, healed.unrestorable?.count], [await repository.find(''), 2]);
  await has(await repository.manifest(healed.verifiedId!), data);
  await prune(repository, (await repository.ids()).slice(0, 2));
  const { damaged, unrestorable } = await next(healed);
  assert.deepEqual([damaged, unrestorable], [[], undefined]);
});

test('checks read their share of the older packs in turn', () => {
  const turns = [...'abcde'].map((pack) => ({ pack, id: '', bytes: 100 * MIB }));
  assert.deepEqual(
    ['', 'b', 'd'].map((cursor) =>
      nextTurns(turns, cursor, 0.4)
        .map(({ pack }) => pack)
        .join(''),
    ),
    ['ab', 'cd', 'ea'],
  );
});

test('what root writes belongs to the owner of the target', {
  skip: process.getuid?.() !== 0 && 'it needs root',
}, async (t) => {
  for (const mode of [0o755, 0o770]) {
    const directory = temporaryDirectory(t);
    chownSync(directory, 1234, 2345);
    chmodSync(directory, mode);
    await (await newRepository(t, [], directory)).create([runOf(noise(1, 9))]);
    for (const path of readdirSync(directory, { recursive: true })) {
      const found = statSync(join(directory, `${path}`));
      assert.deepEqual([found.uid, found.gid, found.mode & 0o067], [1234, 2345, mode === 0o770 ? 0o060 : 0]);
    }
  }
});

/** A member whose only part is a log. */
async function memberWithLog(seed: number): Promise<BackupActions> {
  const member = memberWith([runOf(noise(seed, 1000))]);
  const begun = await member.begin({ allowsGaps: false });
  const parts = [{ ...begun.parts[0]!, span: { log: 'wal', branch: 0, from: 0, to: 9 } }];
  return { ...member, begin: async () => ({ ...begun, parts }) };
}

test('B9 a kept log and its packs go with the last older backup, and no earlier', async (t) => {
  const { create, repository, files, has } = await newRepository(t);
  const oldest = await create([], { isScheduled: true });
  const middle = await create([], { isScheduled: true, member: await memberWithLog(1) });
  const newest = await create([runOf(noise(2, 1000))], { isScheduled: true });
  const counts = () => [files('logs').length, files('packs').length];
  await prune(repository, [middle.id]);
  assert.deepEqual(counts(), [1, 2]);
  await prune(repository, [oldest.id]);
  assert.deepEqual(counts(), [0, 1]);
  await has(newest, noise(2, 1000));
});

test('B9 a backup whose log is damaged can be pruned, but one whose log cannot be kept stays', async (t) => {
  const { create, repository, directory, files } = await newRepository(t);
  await create([], { isScheduled: true });
  const { id } = await create([], { isScheduled: true, member: await memberWithLog(1) });
  const failing = t.mock.method(repository, 'page', () => Promise.reject(new Error('no answer')));
  await assert.rejects(prune(repository, [id]), /no answer/);
  assert.ok((await repository.ids()).includes(id));
  failing.mock.restore();
  truncateSync(join(directory, files('packs')[0]!), 5);
  const again = await newRepository(t, [], directory);
  assert.deepEqual((await prune(again.repository, [id])).removed, [id]);
});

test('B11 packs whose lock was not extended give a warning, and the next backup extends them', async (t) => {
  const { create, repository } = await newRepository(t);
  const untilMs = Date.now() + 30 * 86_400_000;
  repository.target.retentionOf = async () => ({ mode: 'COMPLIANCE', untilMs });
  repository.target.retain = () => Promise.reject(new TargetRefusal('denied'));
  const warn = t.mock.fn<NonNullable<BackupOrder['warn']>>();
  await create([runOf(noise(1, 1000))], { warn });
  const [text, fault] = warn.mock.calls[0]!.arguments;
  assert.match(text, /^The older files .* lose their lock.*s3:PutObjectRetention/);
  assert.deepEqual(fault, { isCertain: true });
  const extended: string[] = [];
  repository.target.retain = async (path) => void extended.push(path);
  const { packs } = await repository.manifest((await create([runOf(noise(1, 1000))])).id);
  assert.deepEqual(
    extended,
    Object.keys(packs).map((pack) => `packs/${pack}`),
  );
});

test('a repository.json of another program is not overwritten', async (t) => {
  const directory = temporaryDirectory(t);
  const path = join(directory, 'repository.json');
  writeFileSync(path, 'not ours');
  await assert.rejects(newRepository(t, [], directory), /is not a file of Synod/);
  assert.equal(readFileSync(path, 'utf8'), 'not ours');
});

test('B4 no pack is removed while the target refuses to give a manifest', async (t) => {
  const { create, directory, has } = await newRepository(t);
  const backup = await create([runOf(noise(1, 1000))]);
  const { repository } = await newRepository(t, [], directory);
  const read = repository.target.read.bind(repository.target);
  repository.target.read = (path, ...more) =>
    path.includes(backup.id) ? Promise.reject(new TargetRefusal('denied')) : read(path, ...more);
  assert.match((await prune(repository, [])).hindrance!, /cannot be read \(denied\), so nobody knows/);
  await has(backup, noise(1, 1000));
});
