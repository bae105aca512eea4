/** The file store in real processes that are killed, paused, wiped and replaced, with full disks and without a quorum. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { hash, randomBytes } from 'node:crypto';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { until, untilOutcome } from '../test/protocols/doors/served-doors.ts';
import type { Cluster } from './cluster/cluster.ts';
import type { MemberProcess } from './cluster/member-process.ts';
import {
  addMember,
  blobDirectory,
  blobFiles,
  doorOf,
  removeMember,
  startFileCluster,
  synodAt,
  untilHealthy,
} from './file-store/file-cluster.ts';
import { FileUsers } from './file-store/file-users.ts';

type Three = [MemberProcess, MemberProcess, MemberProcess];

const MIB = 1024 * 1024;
const isOnce = process.env['SYNOD_INTEROP_ONCE'] === 'true';
const FILES_A_STEP = isOnce ? 16 : 100;
const needsRoot = process.getuid?.() === 0 ? false : 'mounting a small file system needs root';

/** Compares the time with what docs/files.md states for a member that lacks everything. */
async function copiesReturn(t: TestContext, member: MemberProcess, after: string): Promise<void> {
  const startedMs = performance.now();
  const { blobs, heldBytes: bytes } = (await untilHealthy(member)).members.toSorted(
    (a, b) => b.blobs - a.blobs,
  )[0]!;
  const seconds = (performance.now() - startedMs) / 1000;
  t.diagnostic(
    `${after}: ${blobs} blobs, ${Math.round(bytes / MIB)} MiB, have their copies after ${seconds.toFixed(1)} s`,
  );
  assert.ok(seconds < 30 + bytes / (10 * MIB) + blobs / 20);
}

/** Looks at the disks themselves: all three have the same files, and none that the state does not count (F10). */
async function untilDisksAgree({ members }: Cluster): Promise<void> {
  await until('no disk has a file too many or too few', async () => {
    const blobs = (await untilHealthy(members[0]!)).copies.reduce((sum, count) => sum + count.blobs, 0);
    return members.every((member) => blobFiles(member).length === blobs);
  });
  const contents = members.map((member) =>
    blobFiles(member)
      .map((path) => basename(path) + hash('sha1', readFileSync(path)))
      .sort(),
  );
  for (const content of contents) assert.deepEqual(content, contents[0]);
}

async function underFaults(t: TestContext): Promise<void> {
  const cluster = await startFileCluster(t);
  const [first, second, third] = cluster.members as Three;
  let paused: MemberProcess | undefined;
  const users = new FileUsers(() => cluster.members.filter((member) => member !== paused).map(doorOf));
  const work = () => users.untilWritten(FILES_A_STEP);
  t.after(() => users.stop());
  users.start();
  await work();

  await cluster.killAll();
  await Promise.all([first.start(), second.start()]);
  await work();
  await third.start();
  await copiesReturn(t, third, 'all killed');

  paused = second;
  process.kill(second.processId, 'SIGSTOP');
  await work();
  process.kill(second.processId, 'SIGCONT');
  paused = undefined;

  renameSync(blobDirectory(first), join(cluster.directory, 'pulled-disk'));
  await until('the loss is noticed', async () =>
    /m1 +down/.test((await synodAt(third, 'files health')).stdout),
  );
  await first.kill();
  await work();
  await first.start();
  await copiesReturn(t, first, 'blobs wiped');

  await third.kill();
  rmSync(third.options.dataDir, { recursive: true });
  await removeMember(cluster, third);
  await work();
  const fourth = await addMember(cluster, 'm4');
  await copiesReturn(t, fourth, 'member replaced');

  await users.stop();
  await untilDisksAgree(cluster);
  await users.readAll(doorOf(fourth));
  t.diagnostic(JSON.stringify(users.totals));
}

async function withBadDisks(t: TestContext): Promise<void> {
  const cluster = await startFileCluster(t);
  const [first, second, third] = cluster.members as Three;
  await Promise.all([second.kill(), third.kill()]);
  const door = doorOf(first);
  const bytes = randomBytes(3 * MIB);
  const answers = await Promise.all([door.send('PUT /team/alone', {}, bytes), door.send('GET /team/alone')]);
  assert.deepEqual(
    answers.map(({ status }) => status),
    [503, 503],
  );

  for (const member of [second, third]) {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=32m', 'tmpfs', blobDirectory(member)]);
    member.spawn();
  }
  try {
    await untilHealthy(first);
    await untilOutcome(door, 'GET /team/alone', '404 NoSuchKey');
    await door.ok('PUT /team/a', {}, bytes);
    await untilDisksAgree(cluster);
    const fillers = [second, third].map((member) => join(blobDirectory(member), 'filler'));
    const fill = (path: string) =>
      assert.throws(() => writeFileSync(path, Buffer.alloc(32 * MIB)), { code: 'ENOSPC' });
    fill(fillers[0]!);
    await door.ok('PUT /team/b', {}, bytes);
    assert.match(
      (await synodAt(first, 'files health --without m3')).stdout,
      /^No, .*\n +members with room: 1/m,
    );
    fill(fillers[1]!);
    assert.equal((await door.send('PUT /team/c', {}, bytes)).status, 507);
    await door.play([
      ['GET /team/c', '404 NoSuchKey'],
      ['DELETE /team/a', 204],
    ]);
    assert.ok((await doorOf(second).ok('GET /team/b')).bytes.equals(bytes));
    assert.equal((await synodAt(first, 'files empty-trash team')).code, 0);
    for (const path of fillers) rmSync(path);
    await untilDisksAgree(cluster);
    assert.equal(blobFiles(first).length, 1);
  } finally {
    for (const member of [second, third]) execFileSync('umount', ['--lazy', blobDirectory(member)]);
  }
}

async function withLastCopies(t: TestContext): Promise<void> {
  const cluster = await startFileCluster(t);
  const [first, second, third] = cluster.members as Three;
  const bytes = randomBytes(3 * MIB);
  await doorOf(first).ok('PUT /team/a', {}, bytes);
  await untilDisksAgree(cluster);
  assert.match((await synodAt(first, 'files health --without m2')).stdout, /^Yes, you may switch off m2/m);
  assert.match((await synodAt(first, 'files health --without m2,m3')).stdout, /^No, .*\n.*no majority/m);

  // Every copy is damaged, each in another block.
  const paths = cluster.members.map((member) => blobFiles(member)[0]!);
  const good = readFileSync(paths[0]!);
  for (const [block, path] of paths.entries())
    writeFileSync(path, Buffer.from(good).fill(0, block * MIB + 100, block * MIB + 200));
  for (const member of cluster.members)
    assert.ok((await doorOf(member).ok('GET /team/a')).bytes.equals(bytes));
  await until('all copies are repaired', () => paths.every((path) => readFileSync(path).equals(good)));

  // The second member cannot take blobs, so the third must stay although it is removed.
  const incoming = join(blobDirectory(second), 'incoming');
  rmSync(incoming, { recursive: true });
  writeFileSync(incoming, '');
  await doorOf(first).ok('PUT /team/b', {}, bytes);
  const removal = removeMember(cluster, third);
  await until('it holds only the blob that counts', async () =>
    /leaving +1 /.test((await synodAt(first, 'files health')).stdout),
  );
  assert.equal(await Promise.race([removal, delay(3000, 'still needed')]), 'still needed');
  assert.ok(third.isRunning);
  rmSync(incoming);
  await removal;
  assert.equal(blobFiles(second).length, 2);
}

describe('the file store', { concurrency: 2 }, () => {
  test('keeps every acknowledged file while members are killed, paused, wiped and replaced', underFaults);
  test('leaves nothing half there without a quorum or with full disks', { skip: needsRoot }, withBadDisks);
  test(
    'F9: heals damaged copies from each other, and keeps a removed member while it counts',
    withLastCopies,
  );
});
