/**
 * Disks that are full, read-only or damaged: the member refuses writes, stops or refuses to start, the other two
 * continue, and no acknowledged write is lost. Tests with small file systems need root, as in CI; otherwise they are
 * reported as skipped.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import {
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { SHIPPED_MODULES } from '@synod/coordination';
import { until } from '@synod/network/test/until.ts';
import { Cluster } from '../../harness/cluster.ts';
import type { MemberProcess } from '../../harness/member-process.ts';
import { target } from '../../harness/target.ts';
import { GRPC, GrpcChannel } from '../keys/grpc/channel.ts';
import { PUT, prefixEnd, putRequest, range, revisionOf } from '../keys/grpc/key-value.ts';

const needsRoot = process.getuid?.() === 0 ? false : 'mounting a small file system needs root';
const EXIT_TIMEOUT_MS = 20_000;
const PUT_ALL_TIMEOUT_MS = 60_000;

/**
 * Puts `count` values at the first of the members, one after the other; returns the revision at which each was
 * acknowledged. What fails while a leader is replaced is put again.
 */
async function putMany(
  members: readonly MemberProcess[],
  prefix: string,
  count: number,
  bytes: number,
): Promise<Map<string, number>> {
  const channel = new GrpcChannel(members[0]!);
  const acknowledged = new Map<string, number>();
  const deadline = performance.now() + PUT_ALL_TIMEOUT_MS;
  for (let at = 0; at < count; ) {
    const key = `${prefix}${String(at).padStart(6, '0')}`;
    const answer = await channel.unary(PUT, putRequest(key, Buffer.alloc(bytes, 'v')));
    if (answer.status !== GRPC.unavailable || performance.now() > deadline) {
      acknowledged.set(key, revisionOf(answer));
      at++;
    }
  }
  channel.close();
  return acknowledged;
}

async function expectAll(
  member: MemberProcess,
  prefix: string,
  acknowledged: ReadonlyMap<string, number>,
): Promise<void> {
  const channel = new GrpcChannel(member);
  for (const [key, revision] of acknowledged) {
    const { values } = await range(channel, { key });
    assert.equal(values[0]?.modRevision, revision, `${member.name} has ${key}`);
  }
  const { count } = await range(channel, { key: prefix, rangeEnd: prefixEnd(prefix), countOnly: true });
  assert.ok(count >= acknowledged.size);
  channel.close();
}

/** A separate file system, removed after the test. */
function mountSmallDisk(directory: string, mebibytes: number): () => void {
  mkdirSync(directory);
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${mebibytes}m`, 'tmpfs', directory]);
  return () => execFileSync('umount', ['--lazy', directory]);
}

describe('a full disk', { skip: needsRoot }, () => {
  const DISK_MIB = 200;
  const VALUE_BYTES = 512 * 1024;
  const PATIENCE = { withinMs: 60_000 };
  const MAIN = join(import.meta.dirname, '../../../server/src/main.ts');

  test('stops bulk writes everywhere, and a member starts on it far enough to free it', async () => {
    const place = mkdtempSync(join(tmpdir(), 'full-disk-'));
    const disk = join(place, 'disk');
    const unmount = mountSmallDisk(disk, DISK_MIB);
    const cluster = await Cluster.prepare({ dataDirectories: { m3: join(disk, 'data') } });
    const [first, , onSmallDisk] = cluster.members as [MemberProcess, MemberProcess, MemberProcess];
    const freeMebibytes = (): number => (statfsSync(disk).bavail * statfsSync(disk).bsize) / 2 ** 20;
    const synod = (...words: string[]): string =>
      execFileSync(process.execPath, [MAIN, `--endpoints=${first.clientUrl}`, ...words], {
        encoding: 'utf8',
      });
    try {
      await cluster.startAll();
      const before = await putMany([onSmallDisk], 'before/', 20, 1_000);
      const reserve = join(disk, 'data', 'synod.reserve');
      await until(
        () => statSync(reserve, { throwIfNoEntry: false })?.size === (DISK_MIB / 10) * 2 ** 20,
        PATIENCE,
      );

      const channel = new GrpcChannel(first);
      const putLarge = () => channel.unary(PUT, putRequest('large', Buffer.alloc(VALUE_BYTES)));
      await until(async () => (await putLarge()).status === GRPC.resourceExhausted, PATIENCE);
      const during = await putMany([first], 'during/', 20, 100);
      await expectAll(onSmallDisk, 'during/', during);

      await onSmallDisk.kill();
      spawnSync('dd', ['if=/dev/zero', `of=${join(disk, 'filler')}`, 'bs=1M']);
      assert.equal(freeMebibytes(), 0);
      await onSmallDisk.start();
      await expectAll(onSmallDisk, 'before/', before);
      const { revision } = JSON.parse(synod('del', 'large', '-w', 'json')).header;
      synod('compaction', '--physical', String(revision));
      await until(() => freeMebibytes() > DISK_MIB / 4, PATIENCE);
      await until(async () => (await putLarge()).status === GRPC.ok, PATIENCE);
      channel.close();
      await expectAll(onSmallDisk, 'during/', during);
    } finally {
      await cluster.destroy();
      unmount();
      rmSync(place, { recursive: true, force: true });
    }
  });
});

describe('a data directory that cannot be written', { skip: needsRoot }, () => {
  test('prevents the start, with a clear message and an exit code', async () => {
    const place = mkdtempSync(join(tmpdir(), 'read-only-'));
    const disk = join(place, 'disk');
    const unmount = mountSmallDisk(disk, 1);
    execFileSync('mount', ['-o', 'remount,ro', disk]);
    const cluster = await Cluster.prepare({ memberCount: 1, dataDirectories: { m1: join(disk, 'data') } });
    try {
      const member = cluster.members[0]!;
      member.spawn();
      const { code } = await member.untilExit(EXIT_TIMEOUT_MS);
      assert.notEqual(code, 0);
      assert.match(member.logTail(), target.refusal.unwritableDirectory);
    } finally {
      await cluster.destroy();
      unmount();
      rmSync(place, { recursive: true, force: true });
    }
  });
});

describe('a damaged journal', () => {
  let cluster: Cluster;
  after(() => cluster?.destroy());

  test('is never served from: Synod repairs it, etcd refuses to start; the others continue', async () => {
    cluster = await Cluster.start();
    const acknowledged = await putMany(cluster.members, 'kept/', 300, 1_000);
    if (target.name !== 'etcd') await cluster.untilVersion(SHIPPED_MODULES.version);
    const damaged = await cluster.follower();
    const others = cluster.members.filter((member) => member !== damaged);
    await damaged.stop();
    const { file, offset } = flipByteInTheMiddle(damaged.options.dataDir);

    damaged.spawn();
    if (target.name === 'etcd') assert.notEqual((await damaged.untilExit(EXIT_TIMEOUT_MS)).code, 0);
    else {
      await damaged.untilServing();
      await expectAll(damaged, 'kept/', acknowledged);
    }
    assert.match(damaged.log(), target.refusal.damagedJournal, `byte ${offset} of ${file} was flipped`);
    for (const member of others) await expectAll(member, 'kept/', acknowledged);
    await putMany(others, 'later/', 20, 100);
  });

  /** In the middle of what was written; behind it the segment holds only the zeros of its preallocation. */
  function flipByteInTheMiddle(dataDir: string): { file: string; offset: number } {
    const files = globSync(target.journalGlob, { cwd: dataDir }).map((name) => join(dataDir, name));
    const file = files.sort((left, right) => writtenBytes(right) - writtenBytes(left))[0];
    assert.ok(file, `no journal file matches ${target.journalGlob} in ${dataDir}`);
    const bytes = readFileSync(file);
    const offset = Math.floor(writtenBytes(file) / 2);
    bytes[offset]! ^= 0xff;
    writeFileSync(file, bytes);
    return { file, offset };
  }

  function writtenBytes(file: string): number {
    const bytes = readFileSync(file);
    let end = statSync(file).size;
    while (end > 0 && bytes[end - 1] === 0) end--;
    return end;
  }
});
