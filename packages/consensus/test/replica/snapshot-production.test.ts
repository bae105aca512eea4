/** A snapshot file is written in turns, at the disk's pace, and gets its name only after it was verified. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StateImage } from '../../src/core/ports.ts';
import { MemoryDisk } from '../../src/journal/memory-disk.ts';
import {
  BUSY_SNAPSHOT_BYTES_PER_SYNC,
  SNAPSHOT_BYTES_PER_SYNC,
  SNAPSHOT_WRITING_BYTES_MAX,
} from '../../src/replica/limits.ts';
import {
  type ProductionResult,
  readWholeFile,
  SnapshotProduction,
  type SnapshotWritten,
  sealSnapshotFile,
} from '../../src/replica/snapshot-files.ts';
import { AssertionFailure } from '../../src/vocabulary/assert.ts';
import { simpleMembership } from '../../src/vocabulary/membership.ts';
import { epoch, GROUP_ZERO, logIndex, memberId } from '../../src/vocabulary/numbers.ts';
import { AMPLE_ROOM } from './toy-machine.ts';

const PIECE_BYTES = 64 * 1024;

const META = {
  index: logIndex(9),
  epoch: epoch(2),
  membership: simpleMembership({ voters: [memberId('00000000000000a1')], learners: [] }),
};

class Bench {
  readonly disk = new MemoryDisk();
  readonly group = GROUP_ZERO;
  readonly room = AMPLE_ROOM;
  readonly jobs: (() => void)[] = [];
  /** Time passes only when a test advances it. */
  ms = 0;
  readonly clock = { nowMs: () => this.ms, defer: (job: () => void) => this.jobs.push(job) };
  taken = 0;
  closes = 0;
  reports = 0;
  result: ProductionResult | undefined;
  written: SnapshotWritten | undefined;
  /** Duration of reading a piece. */
  pieceMs = 0;

  begin(pieces: number, changes: Partial<StateImage> = {}): SnapshotProduction {
    const image: StateImage = {
      index: META.index,
      next: () => {
        if (this.taken >= pieces) return undefined;
        this.ms += this.pieceMs;
        return new Uint8Array(PIECE_BYTES).fill(++this.taken);
      },
      close: () => {
        this.closes++;
      },
      ...changes,
    };
    return new SnapshotProduction(this, image, META, (result, written) => {
      this.reports++;
      this.result = result;
      this.written = written;
    });
  }

  turn(): void {
    for (const job of this.jobs.splice(0)) job();
  }

  settle(): void {
    while (this.jobs.length > 0 || !this.disk.isIdle) {
      this.disk.settle();
      this.turn();
    }
  }
}

test('a file is written in turns, no faster than the disk accepts it, and synced on the way', () => {
  const bench = new Bench();
  const pieces = (3 * SNAPSHOT_BYTES_PER_SYNC) / PIECE_BYTES;
  bench.begin(pieces);
  bench.disk.settleSome(2);
  for (let i = 0; i < 1_000; i++) bench.turn();
  assert(
    bench.taken * PIECE_BYTES <= SNAPSHOT_WRITING_BYTES_MAX + PIECE_BYTES,
    'the image waits for the disk',
  );
  bench.settle();
  assert.equal(bench.result?.kind, 'sealed');
  assert.equal(bench.disk.syncs, 4);
  assert.equal(bench.closes, 1);
  let bytes = 0;
  readWholeFile(bench, 'snapshot/0000000000000009.snap', {
    piece: (piece) => {
      bytes += piece.length;
    },
    end: (meta) => assert.deepEqual(meta, META),
    failed: (failure) => assert.fail(JSON.stringify(failure)),
  });
  bench.settle();
  assert.equal(bytes, pieces * PIECE_BYTES);
});

test('a file is synced in smaller steps beside clients', () => {
  const syncs = [true, false].map((isQuiet) => {
    const bench = new Bench();
    Object.assign(bench.clock, { isQuiet: () => isQuiet });
    bench.begin((3 * BUSY_SNAPSHOT_BYTES_PER_SYNC) / PIECE_BYTES);
    bench.settle();
    return bench.disk.syncs;
  });
  assert.deepEqual(syncs, [1, 4]);
});

test('small syncs do not queue up on a slow disk', () => {
  const bench = new Bench();
  Object.assign(bench.clock, { isQuiet: () => false });
  bench.begin((4 * SNAPSHOT_BYTES_PER_SYNC) / PIECE_BYTES);
  while (bench.result === undefined) {
    while (bench.jobs.length > 0) bench.turn();
    bench.disk.settleSome(1);
  }
  assert(bench.disk.syncs <= 8, `${bench.disk.syncs} syncs`);
});

test('a full disk ends the production with that reason, and the image is closed', () => {
  const bench = new Bench();
  bench.disk.capacityBytes = 5 * PIECE_BYTES;
  bench.begin(20);
  bench.settle();
  assert(bench.result?.kind === 'disk' && bench.result.error.kind === 'full');
  assert.equal(bench.closes, 1);
});

test('a file that fails verification does not get its name', () => {
  const bench = new Bench();
  const part = 'snapshot/0000000000000009.snap.received.part';
  bench.disk.create(part, 100, () => {});
  bench.disk.settle();
  sealSnapshotFile(bench, part, (result) => {
    bench.result = result;
  });
  bench.settle();
  assert.deepEqual(bench.result, { kind: 'malformed', detail: 'not a snapshot file' });
  assert.deepEqual(bench.disk.list('snapshot'), ['0000000000000009.snap.received.part']);
});

test('the reported times are those of encoding and of the last sync', () => {
  const bench = new Bench();
  bench.pieceMs = 3;
  bench.begin(4);
  while (bench.written === undefined) {
    // Every disk operation takes time, but only the last sync is reported.
    bench.ms += 10;
    bench.disk.settleSome(1);
    bench.turn();
  }
  assert.equal(bench.written.encodingMs, 12);
  assert(bench.result?.kind === 'sealed');
  assert.equal(bench.result.syncMs, 10);
  assert.equal(bench.written.bytes, bench.disk.size(bench.result.path));
});

test('a file is written in spare time, and its writes do not wait for the syncs on the way', (t) => {
  const bench = new Bench();
  const defer = t.mock.method(bench.clock, 'defer');
  const beginSync = t.mock.fn();
  Object.assign(bench.clock, {
    isQuiet: () => false,
    deferBulk: (step: () => void) => bench.jobs.push(step),
  });
  Object.assign(bench.disk, { beginSync });
  bench.begin((2 * BUSY_SNAPSHOT_BYTES_PER_SYNC) / PIECE_BYTES);
  bench.settle();
  assert.deepEqual(
    [bench.result?.kind, defer.mock.callCount(), beginSync.mock.callCount()],
    ['sealed', 0, 1],
  );
});

test('a failure of any call to the disk ends the production', () => {
  for (const operation of ['remove', 'create', 'write', 'sync', 'rename'] as const) {
    const bench = new Bench();
    bench.disk.failOn(operation, 'failed');
    bench.begin(1);
    bench.settle();
    assert.deepEqual([bench.result?.kind, bench.closes, bench.disk.paths()], ['disk', 1, []], operation);
  }
});

test('a production that is given up at any step leaves its image alone, reports once, and removes its part', () => {
  for (let steps = 0; ; steps++) {
    const bench = new Bench();
    const production = bench.begin(10);
    for (let step = 0; step < steps; step++)
      if (step % 2 === 0) bench.disk.settleSome(1);
      else bench.turn();
    if (production.ended) break;
    const { taken } = bench;
    const failure = { kind: 'image', detail: 'given up' } as const;
    production.end(failure);
    bench.settle();
    assert.deepEqual([bench.result, bench.reports, bench.closes, bench.taken], [failure, 1, 1, taken]);
    assert.deepEqual([production.readableBytes, bench.disk.size(production.path)], [0, undefined]);
  }
});

test('a failed assertion in an image is not taken for a failed transfer', () => {
  const bench = new Bench();
  bench.begin(1, {
    next: () => {
      throw new AssertionFailure('a bug');
    },
  });
  assert.throws(() => bench.settle(), AssertionFailure);
});
