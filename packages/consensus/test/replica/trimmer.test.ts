/** When the trimmer persists and how far it then trims, with a machine whose persists the test ends. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskRoom } from '../../src/replica/disk-room.ts';
import { LogTrimmer, type LogTrimmerPorts, type TrimmingOptions } from '../../src/replica/trimming.ts';
import { type MemberId, memberId } from '../../src/vocabulary/numbers.ts';
import { AMPLE_ROOM } from './toy-machine.ts';

const [A, B] = [memberId('000000000000000a'), memberId('000000000000000b')] as const;

/** A leader that has applied 100 entries of 10 bytes. */
function trimmerWith(options: Partial<TrimmingOptions> = {}) {
  const log = { applied: 100, durable: 100, trimmed: 0, progress: [] as object[] };
  const snapshots = { neededAfter: undefined as number | undefined, served: new Map<MemberId, number>() };
  const persists: ((error?: Error) => void)[] = [];
  const trims: number[] = [];
  const trimmer = new LogTrimmer({
    core: {
      status: () => ({ lastIndex: log.applied, trimmedIndex: log.trimmed, progress: log.progress }),
      logBytes: () => 10 * (log.applied - log.trimmed),
      snapshotMeta: () => undefined,
    },
    journal: { sizeBytes: 0, trim() {} },
    machine: {
      persist: (done: () => void) => persists.push(done),
      get durableIndex() {
        return log.durable;
      },
    },
    options: { snapshotCount: 50, catchUpEntries: 0, logBytesMax: 1e6, ...options },
    clock: { nowMs: () => 0 },
    appliedIndex: () => log.applied,
    snapshots,
    room: AMPLE_ROOM,
    trimmed: (index: number) => trims.push(index),
    failed() {},
  } as unknown as LogTrimmerPorts);
  /** Ends the persists that have begun. Returns the trims that follow. */
  const finish = (error?: Error): number[] => {
    for (const done of persists.splice(0)) done(error);
    return trims.splice(0);
  };
  return { trimmer, log, snapshots, persists, finish };
}

for (const [name, begin] of [
  ['a usual trim', (trimmer: LogTrimmer) => trimmer.consider()],
  ['a trim of everything', (trimmer: LogTrimmer) => trimmer.trimAll(() => {})],
] as const)
  test(`R9 ${name} ends at the durable state, and is left out after a failure, after the stop, or if it frees nothing`, () => {
    const trimsIf = (meanwhile: (bench: ReturnType<typeof trimmerWith>) => void, error?: Error) => {
      const bench = trimmerWith();
      begin(bench.trimmer);
      meanwhile(bench);
      return bench.finish(error);
    };
    assert.deepEqual(
      trimsIf(({ log }) => Object.assign(log, { applied: 120 })),
      [100],
    );
    assert.deepEqual(
      trimsIf(() => {}, new Error('failed')),
      [],
    );
    assert.deepEqual(
      trimsIf(({ trimmer }) => trimmer.stop()),
      [],
    );
    assert.deepEqual(
      trimsIf(({ log }) => Object.assign(log, { trimmed: 100 })),
      [],
    );
  });

test('one persist runs at a time', () => {
  const { trimmer, log, persists } = trimmerWith();
  for (log.applied of [100, 200]) trimmer.consider();
  assert.equal(persists.length, 1);
});

test('a log that is too large is persisted early, but only if that lets it be trimmed', () => {
  const { trimmer, snapshots, persists } = trimmerWith({ snapshotCount: 1000, logBytesMax: 900 });
  snapshots.neededAfter = 0;
  trimmer.consider();
  assert.equal(persists.length, 0);
  snapshots.neededAfter = undefined;
  trimmer.consider();
  assert.equal(persists.length, 1);
});

test('nothing is trimmed while a snapshot is sent, also if the transfer begins during the persist', () => {
  const { trimmer, snapshots, finish } = trimmerWith({ laggardLogBytesMax: 1e6 });
  trimmer.consider();
  snapshots.neededAfter = 80;
  assert.deepEqual(finish(), []);
});

test('the log stays from the oldest snapshot that a member has just got, unless that part is gone already', () => {
  const trimsAfter = (served: Record<MemberId, number>) => {
    const { trimmer, log, snapshots, finish } = trimmerWith();
    log.trimmed = 10;
    log.progress = [A, B].map((id) => ({ id, matchIndex: 0 }));
    snapshots.served = new Map(Object.entries(served) as [MemberId, number][]);
    trimmer.consider();
    return finish();
  };
  assert.deepEqual(trimsAfter({ [A]: 60, [B]: 40 }), [40]);
  assert.deepEqual(trimsAfter({ [A]: 5 }), [100]);
});

test('D14 snapshot files give way only to a persist that needs room and lacks it', () => {
  const roomWith = (freeBytes: number, persistBytes: number) =>
    new DiskRoom(
      { disk: { freeBytes: () => freeBytes }, machine: { persistBytes }, floorBytes: () => 100 },
      { growthBytes: 100 },
    );
  assert.deepEqual(
    [roomWith(50, 100), roomWith(50, 0), roomWith(900, 100)].map((room) => room.reserve()),
    [true, false, false],
  );
  assert.deepEqual(
    [roomWith(110, 0), roomWith(900, 0)].map((room) => room.isNearFloor),
    [true, false],
  );
});
