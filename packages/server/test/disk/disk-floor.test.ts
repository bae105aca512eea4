/** The floor of free disk with injected figures: who is refused, what other members hear, the reserve, and shrinking. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { MIB } from '@synod/runtime/volume/limits.ts';
import { RESERVE_FILE, ReserveFile, releaseReserveIfFull } from '@synod/runtime/volume/reserve-file.ts';
import { floorOf } from '@synod/runtime/volume/volume-space.ts';
import { DiskFloor } from '../../src/base/disk/disk-floor.ts';
import { TOLD_LIFE_MS } from '../../src/base/disk/limits.ts';
import { StoreShrinker } from '../../src/base/disk/store-shrinker.ts';
import { diskFindings } from '../../src/member/member-disk.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };

function scratch(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'synod-disk-'));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** A volume of 500 MiB, so the floor is 100 MiB. */
function member(t: TestContext, name = 'm1', tell: (message: Uint8Array) => void = () => {}) {
  const directory = scratch(t);
  const world = { freeBytes: 500 * MIB, measured: 0 };
  const space = () => {
    world.measured++;
    return { totalBytes: 500 * MIB, freeBytes: world.freeBytes };
  };
  const holds = (_member: string, group: string) => group !== 'elsewhere';
  const disk = new DiskFloor({
    name,
    directories: [directory],
    floorBytes: undefined,
    log,
    tell,
    space,
    holds,
  });
  const leave = async (mebibytes: number): Promise<void> => {
    world.freeBytes = mebibytes * MIB;
    await disk.measure();
    await disk.measure();
  };
  return { disk, directory, world, leave };
}

test('the default floor is a fifth of a volume, and at most 1 GiB', () => {
  const floor = (total: number, given?: number) => floorOf({ totalBytes: total * MIB, freeBytes: 0 }, given);
  assert.deepEqual([floor(500), floor(100_000), floor(500, 0), floor(500, 7)], [100 * MIB, 1024 * MIB, 0, 7]);
});

test('large writes stop first, then small ones, and locks last', async (t) => {
  const { disk, leave } = member(t);
  const admitted = () =>
    [
      disk.admit(undefined, 10, true),
      ...[100_000, 4_000, 400].map((n) => disk.admit(undefined, n, false)),
    ].map((refusal) => refusal === undefined);
  const steps = [
    [101, [true, true, true, true]],
    [99, [false, false, true, true]],
    [49, [false, false, false, true]],
    [12, [false, false, false, false]],
    [101, [true, true, true, true]],
  ] as const;
  for (const [free, expected] of steps) {
    await leave(free);
    assert.deepEqual(admitted(), expected, `${free} MiB free`);
  }
});

test('a burst between two measurements cannot pass the floor, and asks the disk nothing', async (t) => {
  const { disk, world, leave } = member(t);
  await leave(130);
  const before = world.measured;
  const refusals = Array.from({ length: 100 }, () => disk.admit('jobs', MIB, true));
  assert.equal(refusals.filter((refusal) => refusal === undefined).length, 10);
  assert.equal(world.measured, before);
});

test('bytes on their way to the disk count as used', async (t) => {
  const { disk, leave } = member(t);
  const release = disk.expect(() => 50 * MIB);
  await leave(130);
  assert.match(disk.shortage('jobs')!, /130 MiB free.*writes under way do not fit/);
  release();
  await leave(130);
  assert.equal(disk.shortage('jobs'), undefined);
});

test("another member's floor counts while that member runs", async (t) => {
  const leader = member(t);
  const follower = member(t, 'm2', (message) => leader.disk.hear('2', message));
  await follower.leave(80);
  const reason = `the disk of member m2 is too full: ${follower.directory} has 80 MiB free, and 100 MiB must`;
  assert.ok(leader.disk.admit('jobs', 1, true)?.startsWith(reason));
  const laterMs = performance.now() + TOLD_LIFE_MS + 1;
  t.mock.method(performance, 'now', () => laterMs);
  for (const text of ['\x01{', '\x01[{}]', '\x01[null]', '\x02[]']) leader.disk.hear('3', Buffer.from(text));
  await leader.disk.measure();
  assert.equal(leader.disk.admit('jobs', 1, true), undefined);
});

test("another member's floor stops only the groups that it holds", async (t) => {
  const leader = member(t);
  await member(t, 'm2', (message) => leader.disk.hear('2', message)).leave(80);
  const isAdmitted = (group: string | undefined) => leader.disk.admit(group, 1, true) === undefined;
  assert.deepEqual([undefined, 'jobs', 'elsewhere'].map(isAdmitted), [false, false, true]);
  assert.equal(leader.disk.shortage('elsewhere'), undefined);
  await leader.leave(80);
  assert.equal(isAdmitted('elsewhere'), false, 'its own disk counts for all that it writes');
});

test("a backup on the member's file system leaves the floor free", async (t) => {
  const { disk, leave } = member(t);
  await leave(130);
  assert.equal(await disk.refusalIn(scratch(t), 29 * MIB), undefined);
  assert.match((await disk.refusalIn(scratch(t), 31 * MIB))!, /31 MiB do not fit/);
});

test('health warns near the floor and fails below it', () => {
  const at = (free: number) =>
    diskFindings([{ directory: '/d', freeBytes: free * MIB, floorBytes: 100 * MIB }]);
  assert.deepEqual(
    [200, 199, 100, 99].map((free) => at(free)[0]?.severity),
    [undefined, 'warning', 'warning', 'failure'],
  );
  assert.match(at(99)[0]!.problem, /\/d has 99 MiB free, and 100 MiB must stay free/);
});

test('a running member gives up half of its reserve on a full disk, and makes it again', async (t) => {
  const directory = scratch(t);
  const reserve = new ReserveFile(directory);
  const after = async (free: number): Promise<number> => {
    await reserve.adjust(free * MIB, 8 * MIB, true);
    return statSync(join(directory, RESERVE_FILE)).size / MIB;
  };
  const sizes: number[] = [];
  for (const free of [50, 50, 50, 0, 0, 0, 11, 50]) sizes.push(await after(free));
  assert.deepEqual(sizes, [4, 4, 4, 4, 2, 2, 2, 4]);
  releaseReserveIfFull(directory);
  assert.ok(existsSync(join(directory, RESERVE_FILE)), 'a start with room keeps it');
});

test('a store is defragmented only near the floor, and if that frees enough', () => {
  const copies = (free: number, used: number): number => {
    let count = 0;
    const sizes = () => ({ totalBytes: 90 * MIB, usedBytes: used * MIB });
    const shrinker = new StoreShrinker({ sizes, defragment: () => void count++ }, log);
    for (let tick = 0; tick < 3; tick++)
      shrinker.tick({ directory: '/d', freeBytes: free * MIB, floorBytes: 100 * MIB });
    return count;
  };
  assert.deepEqual([copies(150, 10), copies(250, 10), copies(150, 80)], [1, 0, 0]);
});
