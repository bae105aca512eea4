/** How a member shares its container's memory with PostgreSQL and backups. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bufferFindings } from '../../src/capabilities/postgres/settings/buffer-fit.ts';
import { containerMemory, statisticsPaths, usedBytesIn } from '../../src/host/container-memory.ts';
import { ContainerBudget } from '../../src/member/container-budget.ts';
import { MemoryWatch } from '../../src/member/memory-watch.ts';

const MIB = 2 ** 20;

/** The container has 1,000 MiB. */
function contained() {
  const world = { member: 0, others: 0, nowMs: 0 };
  const watch = new MemoryWatch({
    limitBytes: 1_000 * MIB,
    container: new ContainerBudget({
      limitBytes: 1_000 * MIB,
      usedBytes: () => (world.member + world.others) * MIB,
    }),
    measure: async () => [{ privateBytes: world.member * MIB, liveBytes: world.member * MIB, heapShare: 0 }],
    heldBytes: () => 0,
    collectGarbage: async () => {},
    log: { info() {}, warn() {} },
  });
  const after = async (seconds: number, changes: Partial<typeof world>): Promise<string> => {
    Object.assign(world, changes);
    for (let left = seconds; left > 0; left--) {
      world.nowMs += 1_000;
      await watch.tick(world.nowMs);
    }
    return watch
      .findings()
      .map(({ problem }) => problem)
      .join('\n');
  };
  return { watch, after };
}

test('AD8 data that grows beside PostgreSQL stops the writes before the container is full', async () => {
  const { watch, after } = contained();
  assert.equal(await after(40, { member: 300, others: 350 }), '');
  assert.match(await after(9, { member: 520 }), /nearly full.*because the database.* use 350 MiB/);
  assert.ok(!watch.isFull);
  assert.match(await after(9, { member: 620 }), /^The memory is full/);
  assert.equal(await after(40, { others: 30 }), '');
});

test('AD8 neither a small PostgreSQL nor a short peak costs the member any memory', async () => {
  const { watch, after } = contained();
  await after(40, { member: 790, others: 100 });
  assert.doesNotMatch(await after(25, { others: 200 }), /PostgreSQL/);
  assert.ok(!watch.isFull);
});

test('AD8 a PostgreSQL that fills the container causes a warning, and stops no writes', async () => {
  const { watch, after } = contained();
  assert.match(await after(40, { member: 270, others: 700 }), /^The container's memory is nearly full/);
  assert.ok(!watch.isFull);
});

test('a --memory-limit above the container’s turns the container’s budget off', (t) => {
  t.mock.method(process, 'constrainedMemory', () => 100 * MIB);
  const limits = [0, 100, 101].map((given) => containerMemory(given * MIB)?.limitBytes);
  assert.deepEqual(limits, [100 * MIB, 100 * MIB, undefined]);
});

test('shared memory counts in both versions of control groups, and cached files do not', () => {
  assert.equal(usedBytesIn('anon 100\nfile 9000\nshmem 20\nanon_thp 50\ninactive_anon 70\n'), 120);
  assert.equal(usedBytesIn('cache 9000\nrss 100\nrss_huge 50\nshmem 20\ntotal_rss 100\n'), 120);
  assert.equal(usedBytesIn(''), undefined);
  assert.deepEqual(statisticsPaths('0::/a.service\n'), ['/sys/fs/cgroup/a.service/memory.stat']);
  assert.deepEqual(statisticsPaths('4:memory:/docker/1\n0::/\n'), [
    '/sys/fs/cgroup/memory/docker/1/memory.stat',
    '/sys/fs/cgroup/memory/memory.stat',
  ]);
});

test('health warns of buffers that cannot fit, and not of the size that it advises', () => {
  const findings = (size: string, mebibytes: number) =>
    bufferFindings({ shared_buffers: size }, mebibytes * MIB);
  for (const size of ['4GB', '0.75 GB', '700MB', '131072'])
    assert.match(findings(size, 1_024)[0]!.remedy, /shared_buffers=256MB/, size);
  for (const size of ['256MB', '512MB', '16384', 'many']) assert.deepEqual(findings(size, 1_024), [], size);
  assert.deepEqual(findings('100MB', 400), []);
  assert.deepEqual(bufferFindings({}, 256 * MIB), []);
});
