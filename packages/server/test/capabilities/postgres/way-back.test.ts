/** Which base copy and WAL lead to an earlier moment, and which WAL is kept for that. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SEGMENT_BYTES } from '@synod/coordination/postgres/log/positions.ts';
import { affordableLsn, unsavedLsn } from '../../../src/capabilities/postgres/backup/wal-hold.ts';
import { reachOf, type WalStretch, wayBackTo } from '../../../src/capabilities/postgres/undo/way-back.ts';
import { gapsAfter, isLogNeeded } from '../../../src/services/backup/repository/kept-logs.ts';

const timelinesAt = (...starts: number[]) =>
  [0, ...starts].map((start, at) => ({ id: at + 1, startLsn: start * SEGMENT_BYTES }));

/** One segment is written in each millisecond. */
function stretch(
  [from, to]: [number, number],
  copiedAt?: number,
  more: Partial<WalStretch> = {},
): WalStretch {
  const lsn = (copiedAt ?? 0) * SEGMENT_BYTES;
  const base =
    copiedAt === undefined
      ? undefined
      : { bytes: 1, timeline: 1, startLsn: lsn, endLsn: lsn, takenAtMs: copiedAt };
  return {
    log: 'a',
    timelines: timelinesAt(),
    fromLsn: from * SEGMENT_BYTES,
    endLsn: to * SEGMENT_BYTES,
    untilMs: to,
    base,
    ...more,
  };
}

const wayIn = (all: WalStretch[], timeMs: number) => wayBackTo(all, timeMs)?.map((one) => all.indexOf(one));

test('PG16 a way begins at the last base copy before the moment, and passes removed backups', () => {
  const all = [stretch([5, 10], 5), stretch([10, 20]), stretch([20, 30], 28)];
  assert.deepEqual(
    [4, 5, 15, 27, 28, 31].map((timeMs) => wayIn(all, timeMs)),
    [undefined, [0], [0, 1], [0, 1, 2], [2], undefined],
  );
  assert.deepEqual(reachOf(all), [[5, 30]]);
});

for (const [what, later] of Object.entries({
  'a gap': stretch([11, 30], 28),
  'an upgrade': stretch([10, 30], 28, { log: 'b' }),
  'WAL that a fail-over has replaced': stretch([10, 30], 28, { timelines: timelinesAt(9) }),
}))
  test(`PG16 no way leads across ${what}`, () => {
    const all = [stretch([5, 10], 5), later];
    assert.equal(wayIn(all, 20), undefined);
    assert.deepEqual(reachOf(all), [
      [5, 10],
      [28, 30],
    ]);
  });

test('PG16 a base copy from a history that a recovery has given up is not used', () => {
  const all = [
    stretch([5, 10], 5),
    stretch([10, 20], 19, { timelines: timelinesAt(12) }),
    stretch([10, 30], 28, { timelines: timelinesAt(11) }),
  ];
  assert.deepEqual(wayIn(all, 25), [0, 2]);
});

test('PG16 members hold the WAL from where the last backup has left their history', () => {
  const saved = [{ log: '7/1', from: 0, to: 10.5 * SEGMENT_BYTES, branch: 1 }];
  const database = { systemId: '7', founding: 1, timelines: timelinesAt(12) };
  assert.equal(unsavedLsn(database, saved), 10 * SEGMENT_BYTES);
  assert.equal(unsavedLsn({ ...database, timelines: timelinesAt(9.9) }, saved), 9 * SEGMENT_BYTES);
  assert.equal(unsavedLsn({ ...database, systemId: '8' }, saved), undefined);
});

test('PG16 held WAL takes a quarter of the room, and none near the floor', () => {
  let firstLsn = 0;
  for (let endLsn = 0; endLsn <= 5_300; endLsn += 10)
    firstLsn = Math.max(
      firstLsn,
      affordableLsn({ firstLsn, endLsn }, { freeBytes: 1_000 - endLsn + firstLsn, floorBytes: 100 }),
    );
  assert.equal(firstLsn, 5_100);
  assert.equal(affordableLsn({ firstLsn, endLsn: 5_300 }, { freeBytes: 200, floorBytes: 100 }), 5_300);
});

test('B9 a log is kept only after an older scheduled backup of its cluster', () => {
  const log = { number: 5, clusterId: 'c', isScheduled: true };
  const backups = [
    { number: 4 },
    { number: 6 },
    { number: 4, clusterId: 'd' },
    { number: 4, isScheduled: false },
  ];
  assert.deepEqual(
    backups.map((one) => isLogNeeded(log, [{ ...log, ...one }])),
    [true, false, false, false],
  );
});

test('B9 a backup that does not continue the log reports the gap', () => {
  const span = (from: number, to: number) => ({ log: 'a', from, to, branch: 1 });
  const parts = [span(20, 30), span(10, 20)].map((one) => ({
    capability: '',
    name: 'WAL',
    bytes: 1,
    recipe: [],
    span: one,
  }));
  assert.deepEqual(gapsAfter([span(0, 10)], { id: 'x', parts }), []);
  assert.match(gapsAfter([span(0, 9)], { id: 'x', parts }).join(), /WAL has a gap before the backup x/);
});
