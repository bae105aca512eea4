/** When stored data counts as having filled the memory. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryWatch } from '../../src/member/memory-watch.ts';

function watched() {
  const world = {
    privateBytes: 0,
    liveBytes: 0,
    heapShare: 0,
    held: 0,
    isRestoring: false,
    garbage: 0,
    nowMs: 0,
    /** What a quick collection leaves. */
    floating: 0,
    collections: { early: 0, quick: 0, thorough: 0 },
  };
  const watch = new MemoryWatch({
    limitBytes: 1_000,
    // The member, and a worker.
    measure: async () => [
      { ...world, liveBytes: world.liveBytes + world.garbage },
      { privateBytes: 100, liveBytes: 50, heapShare: 0 },
    ],
    heldBytes: () => world.held,
    collectGarbage: async (collection) => {
      world.garbage = collection === 'thorough' ? 0 : world.floating;
      world.collections[collection]++;
    },
    log: { info() {}, warn() {} },
  });
  const after = async (seconds: number, changes: Partial<typeof world>): Promise<string> => {
    Object.assign(world, changes);
    for (let left = seconds; left > 0; left--) {
      world.nowMs += 1_000;
      await watch.tick(world.nowMs);
    }
    const [finding] = watch.findings();
    assert.equal(finding?.severity === 'failure', watch.isFull);
    return finding?.severity ?? 'fine';
  };
  return { watch, after, world };
}

test('AD8 it warns, then refuses, and takes writes again once data is deleted', async () => {
  const { after } = watched();
  assert.equal(await after(9, { privateBytes: 500, liveBytes: 400 }), 'fine');
  assert.equal(await after(9, { privateBytes: 600, liveBytes: 450 }), 'warning');
  assert.equal(await after(9, { privateBytes: 720, liveBytes: 550 }), 'failure');
  // The allocator keeps its pages, and nothing has collected the garbage yet.
  assert.equal(await after(3, { liveBytes: 100, garbage: 450 }), 'failure');
  assert.equal(await after(30, {}), 'fine');
});

test('AD8 the load of a snapshot stops no writes, but the data that it leaves does', async () => {
  const { after } = watched();
  await after(9, { privateBytes: 500, liveBytes: 400 });
  assert.equal(await after(9, { privateBytes: 720, liveBytes: 600, isRestoring: true }), 'warning');
  assert.equal(await after(6, { isRestoring: false }), 'failure');
});

test('AD8 a writer is refused below the limit also while a snapshot is loaded', async () => {
  const { after } = watched();
  await after(9, { privateBytes: 500, liveBytes: 400 });
  assert.equal(await after(1, { privateBytes: 860, liveBytes: 750, isRestoring: true }), 'failure');
});

test('AD8 a full member stays full while a restore has dropped its state', async () => {
  const { after } = watched();
  await after(9, { privateBytes: 500, liveBytes: 400 });
  assert.equal(await after(9, { privateBytes: 720, liveBytes: 600 }), 'failure');
  assert.equal(await after(9, { liveBytes: 100, isRestoring: true }), 'failure');
  assert.equal(await after(9, { isRestoring: false }), 'fine');
});

test('AD8 a fast writer is refused at the first sample that finds the memory full', async () => {
  const { after } = watched();
  await after(9, { privateBytes: 300, liveBytes: 200 });
  assert.equal(await after(1, { privateBytes: 720, liveBytes: 600 }), 'failure');
});

test('AD8 writes resume within seconds after a peak', async () => {
  const { after } = watched();
  assert.equal(await after(1, { privateBytes: 850, liveBytes: 700 }), 'failure');
  assert.equal(await after(1, { liveBytes: 200, garbage: 500 }), 'fine');
});

test('a member near its limit forces few collections, whether it is full or not', async () => {
  const { after, world } = watched();
  await after(1, { privateBytes: 750, liveBytes: 420, garbage: 20 });
  assert.equal(await after(20, { garbage: 20 }), 'warning');
  assert.deepEqual(world.collections, { early: 0, quick: 2, thorough: 0 });
  assert.equal(await after(120, { liveBytes: 600 }), 'failure');
  assert.deepEqual(world.collections, { early: 0, quick: 10, thorough: 8 });
});

test('the garbage of large answers is collected long before the limit, and quickly', async () => {
  const { after, world } = watched();
  await after(1, { privateBytes: 600, liveBytes: 300, held: 100, garbage: 200 });
  assert.deepEqual(world.collections, { early: 1, quick: 0, thorough: 0 });
});

test('a full member still collects the garbage of reads and refused writes, at every sample', async () => {
  const { watch, after, world } = watched();
  assert.equal(await after(120, { privateBytes: 720, liveBytes: 600 }), 'failure');
  const { quick, thorough } = world.collections;
  for (const laterMs of [1_000, 1_100, 1_200]) {
    world.garbage = 100;
    await watch.tick(world.nowMs + laterMs);
  }
  assert.deepEqual(world.collections, { early: 0, quick: quick + 3, thorough });
  assert.ok(watch.isFull);
});

test('answers under way raise no alarm while the allocator keeps freed memory', async () => {
  const { after } = watched();
  assert.equal(await after(9, { privateBytes: 850, liveBytes: 520, held: 120 }), 'warning');
});

test('memory that reads have freed stops no write until the data grows, but makes the memory scarce', async () => {
  const { watch, after } = watched();
  assert.equal(await after(9, { privateBytes: 620, liveBytes: 500 }), 'warning');
  assert.ok(!watch.isScarce);
  assert.equal(await after(60, { privateBytes: 830, liveBytes: 510 }), 'warning');
  assert.ok(watch.isScarce);
  assert.equal(await after(6, { liveBytes: 540 }), 'failure');
  assert.equal(await after(30, { liveBytes: 500 }), 'warning');
});

test('garbage that a quick collection leaves raises no alarm', async () => {
  const { after } = watched();
  assert.equal(await after(1, { privateBytes: 800, liveBytes: 250, garbage: 400, floating: 300 }), 'fine');
});

test('the garbage of a load that has ended leaves no warning', async () => {
  const { after } = watched();
  await after(1, { privateBytes: 900, liveBytes: 500, held: 190, garbage: 200 });
  assert.equal(await after(6, { liveBytes: 200, garbage: 300, held: 0 }), 'fine');
});

test('freed memory that takes the member above its limit is a warning, and stops no write', async () => {
  const { watch, after } = watched();
  assert.equal(await after(9, { privateBytes: 1_000, liveBytes: 100 }), 'warning');
  assert.match(JSON.stringify(watch.findings()), /above its memory limit.*Restart the member/);
});

test('data that fills the memory just after a collection is noticed at once', async () => {
  const { after } = watched();
  assert.equal(await after(6, { privateBytes: 750, liveBytes: 400, garbage: 200 }), 'warning');
  assert.equal(await after(1, { liveBytes: 600 }), 'failure');
});

test('garbage and answers under way are not stored data', async () => {
  const { after } = watched();
  await after(9, { privateBytes: 300, liveBytes: 200 });
  assert.equal(await after(9, { privateBytes: 850, liveBytes: 700, held: 400 }), 'fine');
  assert.equal(await after(9, { held: 0, liveBytes: 200, garbage: 500 }), 'fine');
});

test("a heap near V8's limit is full too, and the finding names that limit", async () => {
  const { watch, after } = watched();
  assert.equal(await after(9, { privateBytes: 100, liveBytes: 100, heapShare: 0.85 }), 'failure');
  assert.match(watch.findings()[0]!.problem, /--max-old-space-size/);
});
