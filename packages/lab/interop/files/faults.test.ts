/** The file store in real processes that are killed, paused, wiped and replaced, with full disks and without a quorum. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { hash, randomBytes } from 'node:crypto';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { until } from '@synod/network/test/until.ts';
import type { Answer } from '../../../server/test/capabilities/files/door-client.ts';
import type { Cluster } from '../../harness/cluster.ts';
import type { MemberProcess } from '../../harness/member-process.ts';
import { isOnce } from '../../harness/target.ts';
import {
  addMember,
  blobDirectory,
  blobFiles,
  doorOf,
  removeMember,
  startFileCluster,
  synodAt,
  untilHealthy,
} from './cluster.ts';
import { FileUsers } from './users.ts';

type Three = [MemberProcess, MemberProcess, MemberProcess];

const MIB = 1024 * 1024;
const CONTENT = randomBytes(3 * MIB);
const FILES_A_STEP = isOnce ? 8 : 32;
const needsRoot = process.getuid?.() === 0 ? false : 'mounting a small file system needs root';

/** Compares the time with what docs/reference/file-store.md states for a member that lacks everything. */
async function copiesReturn(t: TestContext, member: MemberProcess, after: string): Promise<void> {
  await until('its store is open', () => member.log().includes('the file store is open'));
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

/** Repeats a request while the answer is 503, as clients do. */
async function send(member: MemberProcess, line: string): Promise<Answer> {
  let answer: Answer | undefined;
  await until(`${line} is answered`, async () => {
    answer = await doorOf(member).send(line, {}, line.startsWith('PUT') ? CONTENT : '');
    return answer.status !== 503;
  });
  return answer!;
}

async function expectStatus(member: MemberProcess, line: string, status: number): Promise<void> {
  const answer = await send(member, line);
  assert.equal(answer.status, status, line);
  if (status === 200 && line.startsWith('GET')) assert.ok(answer.bytes.equals(CONTENT), line);
}

function untilHealthSays(member: MemberProcess, without: string, text: RegExp): Promise<true> {
  return until(`health says ${text}`, async () =>
    text.test((await synodAt(member, `files health --without=${without}`)).stdout),
  );
}

/** Leaves the file `b`. */
async function withFullDisks(cluster: Cluster): Promise<void> {
  const [first, second, third] = cluster.members as Three;
  const filler = (member: MemberProcess) => join(blobDirectory(member), 'filler');
  const fill = (member: MemberProcess) =>
    assert.throws(() => writeFileSync(filler(member), Buffer.alloc(32 * MIB)), { code: 'ENOSPC' });
  await expectStatus(first, 'PUT /team/a', 200);
  await untilDisksAgree(cluster);
  await untilHealthSays(first, 'm3', /^Yes, you may switch off m3/m);
  await untilHealthSays(first, 'm2,m3', /^No, .*\n.*no majority/m);
  fill(second);
  await expectStatus(first, 'PUT /team/b', 200);
  await untilHealthSays(first, 'm3', /^No, .*\n +members with room: 1/m);
  fill(third);
  await expectStatus(first, 'PUT /team/c', 507);
  await expectStatus(first, 'GET /team/c', 404);
  await expectStatus(second, 'GET /team/b', 200);
  await expectStatus(third, 'DELETE /team/a', 204);
  await until(
    'the trash is emptied',
    async () => (await synodAt(first, 'files empty-trash team')).code === 0,
  );
  for (const member of [second, third]) rmSync(filler(member));
  await untilDisksAgree(cluster);
  assert.equal(blobFiles(first).length, 1);
}

async function withDamagedCopies({ members }: Cluster): Promise<void> {
  const paths = members.map((member) => blobFiles(member)[0]!);
  const good = readFileSync(paths[0]!);
  for (const [block, path] of paths.entries())
    writeFileSync(path, Buffer.from(good).fill(0, block * MIB + 100, block * MIB + 200));
  for (const member of members) await expectStatus(member, 'GET /team/b', 200);
  await until('all copies are repaired', () => paths.every((path) => readFileSync(path).equals(good)));
  await untilHealthy(members[0]!);
}

/** The second member cannot take blobs, so the third must stay although it is removed. */
async function withRemovedHolder(cluster: Cluster): Promise<void> {
  const [first, second, third] = cluster.members as Three;
  const incoming = join(blobDirectory(second), 'incoming');
  rmSync(incoming, { recursive: true });
  writeFileSync(incoming, '');
  await expectStatus(first, 'PUT /team/d', 200);
  const removal = removeMember(cluster, third);
  await untilHealthSays(first, '', /leaving +[1-9]/);
  assert.equal(await Promise.race([removal, delay(3000, 'still needed')]), 'still needed');
  assert.ok(third.isRunning);
  rmSync(incoming);
  await removal;
  assert.ok(blobFiles(second).length >= 2);
}

async function withBadDisks(t: TestContext): Promise<void> {
  const cluster = await startFileCluster(t);
  const [first, ...others] = cluster.members as Three;
  await Promise.all(others.map((member) => member.kill()));
  const door = doorOf(first);
  for (const { status } of await Promise.all([
    door.send('PUT /team/alone', {}, CONTENT),
    door.send('GET /team/alone'),
  ]))
    assert.equal(status, 503);
  for (const member of others)
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=32m', 'tmpfs', blobDirectory(member)]);
  try {
    await Promise.all(others.map((member) => member.start()));
    await untilHealthy(first);
    await t.test('a write without a quorum leaves nothing', () =>
      expectStatus(first, 'GET /team/alone', 404),
    );
    await t.test('one full disk stops nothing, and two stop only writes', () => withFullDisks(cluster));
    await t.test('F9: copies with damage in different blocks heal each other', () =>
      withDamagedCopies(cluster),
    );
    await t.test('a removed member runs while it holds a copy that counts', () => withRemovedHolder(cluster));
  } finally {
    for (const member of others) execFileSync('umount', ['--lazy', blobDirectory(member)]);
  }
}

describe('the file store', { concurrency: true }, () => {
  test('keeps every acknowledged file while members are killed, paused, wiped and replaced', underFaults);
  test('without a quorum, and with bad disks', { skip: needsRoot }, withBadDisks);
});
