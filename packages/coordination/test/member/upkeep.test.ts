/** When a member commits its state, and how it removes compacted rows. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logIndex } from '@synod/consensus';
import { KeyspaceTally } from '../../src/keyspace/store.ts';
import { Upkeep } from '../../src/member/upkeep.ts';
import { NOTHING_MEASURED } from '../../src/service/member-measurements.ts';

test('removed rows are committed once, even without new entries', () => {
  const world = { nowMs: 0, pendingRows: 0, sweeps: 0 };
  let commits = 0;
  const upkeep = new Upkeep({
    machine: {
      appliedIndex: logIndex(7),
      durableIndex: logIndex(7),
      whenSettled: (job) => job(),
      backlog: undefined,
      deferRows() {},
      writeRows: () => false,
      prepareCommit: () => 0,
      persist(done) {
        commits++;
        world.pendingRows = 0;
        done(undefined);
      },
      sweep() {
        if (world.sweeps > 0) world.pendingRows = 3;
        return world.sweeps-- > 1;
      },
      tally: new KeyspaceTally(),
    },
    backend: {
      pendingBytes: 0,
      get pendingRows() {
        return world.pendingRows;
      },
    },
    clock: { nowMs: () => world.nowMs, defer: (job) => job() },
    paces: { commitRows: 1_000, commitIntervalMs: 1_000, deletedRowsATurn: 1, sweepRowsATurn: 1 },
    failed: (error) => assert.fail(error),
    measurements: NOTHING_MEASURED,
  });
  const tickAt = (nowMs: number): void => {
    world.nowMs = nowMs;
    upkeep.tick();
  };
  tickAt(5_000);
  assert.equal(commits, 0, 'there is nothing to commit');
  world.sweeps = 2;
  tickAt(5_100);
  tickAt(6_200);
  assert.equal(commits, 1);
  tickAt(9_000);
  assert.equal(commits, 1);
});

test('reclaim calls back once the sweep is complete and committed', () => {
  const jobs: (() => void)[] = [];
  const commits: ((error: Error | undefined) => void)[] = [];
  const told: string[] = [];
  let sweepSteps = 2;
  const upkeep = new Upkeep({
    machine: {
      appliedIndex: logIndex(8),
      durableIndex: logIndex(7),
      whenSettled: (job) => job(),
      backlog: undefined,
      deferRows() {},
      writeRows: () => false,
      prepareCommit: () => 0,
      persist: (done) => void commits.push(done),
      sweep: () => sweepSteps > 0 && --sweepSteps > 0,
      tally: new KeyspaceTally(),
    },
    backend: { pendingBytes: 0, pendingRows: 3_000 },
    clock: { nowMs: () => 0, defer: (job) => void jobs.push(job) },
    paces: { commitRows: 1_000, commitIntervalMs: 1_000, deletedRowsATurn: 1, sweepRowsATurn: 1 },
    failed: () => void told.push('failed'),
    measurements: NOTHING_MEASURED,
  });
  upkeep.tick();
  assert.equal(commits.length, 1, 'a commit of entries, begun amid the sweep');
  upkeep.reclaim(() => void told.push('first'));
  jobs.shift()!();
  upkeep.reclaim(() => void told.push('second'));
  assert.equal(commits.length, 1);
  commits[0]!(undefined);
  assert.equal(told.length, 0, 'what was taken away since is not durable');
  assert.equal(commits.length, 2);
  upkeep.reclaim(() => void told.push('third'));
  commits[1]!(undefined);
  assert.equal(told.join(), 'first,second');
  commits[2]!(new Error('the disk is gone'));
  assert.equal(told.join(), 'first,second,failed');
});

test('a sweep pauses while many removed rows are not committed', () => {
  const jobs: (() => void)[] = [];
  const commits: ((error: Error | undefined) => void)[] = [];
  const world = { pendingRows: 0, steps: 0, nowMs: 0 };
  const upkeep = new Upkeep({
    machine: {
      appliedIndex: logIndex(7),
      durableIndex: logIndex(7),
      whenSettled: (job) => job(),
      backlog: undefined,
      deferRows() {},
      writeRows: () => false,
      prepareCommit: () => 0,
      persist: (done) => void commits.push(done),
      sweep() {
        world.pendingRows += 10;
        return ++world.steps < 20;
      },
      tally: new KeyspaceTally(),
    },
    backend: {
      pendingBytes: 0,
      get pendingRows() {
        return world.pendingRows;
      },
    },
    clock: { nowMs: () => world.nowMs, defer: (job) => void jobs.push(job) },
    paces: { commitRows: 10, commitIntervalMs: 1_000, deletedRowsATurn: 1, sweepRowsATurn: 10 },
    failed: (error) => assert.fail(error),
    measurements: NOTHING_MEASURED,
  });
  for (let held = 4; held < 20; held += 4) {
    upkeep.tick();
    while (jobs.length > 0) jobs.shift()!();
    assert.equal(world.steps, held);
    upkeep.tick();
    world.pendingRows = 0;
    commits.shift()!(undefined);
  }
  while (jobs.length > 0) jobs.shift()!();
  assert.equal(world.steps, 20);
});

test('a sweep makes small commits beside clients, and larger ones if they write much, are gone or wait for it', () => {
  const rowsOfFirstCommit = (
    isQuiet: boolean,
    puts: number,
    isPatient = true,
    areScattered = true,
  ): number => {
    const tally = new KeyspaceTally();
    const jobs: (() => void)[] = [];
    let committed = 0;
    tally.puts = puts;
    new Upkeep({
      machine: {
        appliedIndex: logIndex(7),
        durableIndex: logIndex(7),
        whenSettled: (job) => job(),
        backlog: undefined,
        deferRows() {},
        writeRows: () => false,
        prepareCommit: () => 0,
        persist() {
          committed = tally.rowsCompacted;
        },
        sweep(rows) {
          tally.rowsCompacted += rows;
          if (areScattered) tally.runsCompacted += rows;
          return tally.rowsCompacted < 1_000;
        },
        tally,
      },
      backend: {
        pendingBytes: 0,
        get pendingRows() {
          return tally.rowsCompacted;
        },
      },
      clock: {
        nowMs: () => 0,
        defer: (job) => assert.ok(!isPatient && jobs.push(job)),
        deferBulk: (job) => assert.ok(isPatient && jobs.push(job)),
        isQuiet: () => isQuiet,
      },
      paces: { commitRows: 200, commitIntervalMs: 1_000, deletedRowsATurn: 1, sweepRowsATurn: 25 },
      failed: (error) => assert.fail(error),
      measurements: NOTHING_MEASURED,
    }).reclaim(() => {}, isPatient);
    while (jobs.length > 0) jobs.shift()!();
    return committed;
  };
  assert.deepEqual(
    [
      rowsOfFirstCommit(false, 0),
      rowsOfFirstCommit(false, 50),
      rowsOfFirstCommit(true, 0),
      rowsOfFirstCommit(false, 0, false),
      rowsOfFirstCommit(false, 0, true, false),
    ],
    [5, 105, 800, 800, 20],
  );
});

test('the time of each sweep step and of the whole compaction is measured', () => {
  const tally = new KeyspaceTally();
  const told: string[] = [];
  const jobs: (() => void)[] = [];
  let nowMs = 0;
  let left = 0;
  const upkeep = new Upkeep({
    machine: {
      appliedIndex: logIndex(7),
      durableIndex: logIndex(7),
      whenSettled: (job) => job(),
      backlog: undefined,
      deferRows() {},
      writeRows: () => false,
      prepareCommit: () => 0,
      persist: () => {},
      sweep() {
        if (left === 0) return false;
        nowMs += 2;
        left--;
        if (left === 0) tally.compactions++;
        return left > 0;
      },
      tally,
    },
    backend: { pendingBytes: 0, pendingRows: 0 },
    clock: { nowMs: () => nowMs, defer: (job) => void jobs.push(job) },
    paces: { commitRows: 1_000, commitIntervalMs: 1_000, deletedRowsATurn: 1, sweepRowsATurn: 1 },
    failed: (error) => assert.fail(error),
    measurements: {
      compactionStep: (milliseconds) => void told.push(`step ${milliseconds}`),
      compacted: (milliseconds) => void told.push(`compacted ${milliseconds}`),
    },
  });
  upkeep.tick();
  assert.deepEqual(told, [], 'there was nothing to take away');
  left = 3;
  upkeep.tick();
  while (jobs.length > 0) {
    nowMs += 10;
    jobs.shift()!();
  }
  assert.deepEqual(told, ['step 2', 'step 2', 'step 2', 'compacted 26']);
  upkeep.tick();
  assert.equal(told.length, 4);
});

test('HE1: a commit counts as hung only while the store makes no progress', () => {
  const backend = { pendingBytes: 0, pendingRows: 1, progress: 0 };
  let nowMs = 0;
  const upkeep = new Upkeep({
    machine: {
      appliedIndex: logIndex(7),
      durableIndex: logIndex(7),
      whenSettled() {},
      backlog: undefined,
      deferRows() {},
      writeRows: () => false,
      prepareCommit: () => 0,
      persist() {},
      tally: new KeyspaceTally(),
    } as never,
    backend,
    clock: { nowMs: () => nowMs, defer() {} },
    paces: { commitRows: 1, commitIntervalMs: 1_000, deletedRowsATurn: 1, sweepRowsATurn: 1 },
    failed: (error) => assert.fail(error),
    measurements: NOTHING_MEASURED,
  });
  const hungAfter = [0, 0, 1, 2, 2, 2].map((progress) => {
    nowMs += 20_000;
    backend.progress = progress;
    upkeep.tick();
    return upkeep.committingMs;
  });
  assert.deepEqual(hungAfter, [0, 20_000, 0, 0, 20_000, 40_000]);
});

test('S11 the rows of a large deletion outpace the puts, and leave the memory in parts', () => {
  const jobs: (() => void)[] = [];
  const world = { left: 100, due() {}, wentAhead: [] as number[] };
  const tally = new KeyspaceTally();
  const backend = {
    pendingRows: 0,
    pendingBytes: 0,
    writeAhead(done: () => void) {
      world.wentAhead.push(backend.pendingRows);
      backend.pendingRows = 0;
      done();
    },
  };
  const writeRows = (rows: number): boolean => {
    backend.pendingRows += rows;
    world.left -= rows;
    return world.left > 0;
  };
  new Upkeep({
    machine: { tally, writeRows, deferRows: (due: () => void) => Object.assign(world, { due }) },
    backend,
    clock: { nowMs: () => 0, defer: (job: () => void) => jobs.push(job) },
    paces: { commitRows: 30, deletedRowsATurn: 10 },
  } as never);
  world.due();
  for (let job = jobs.shift(); job !== undefined; job = jobs.shift()) {
    tally.puts += 10;
    job();
  }
  assert.deepEqual([world.left, world.wentAhead], [0, [20, 20, 20, 20]]);
});

test('a commit is prepared over several turns, in more steps if clients outrun it', () => {
  for (const [addedATurn, lastTurn] of [
    [0, 2],
    [2, 5],
  ] as const) {
    let left = 3;
    const jobs: (() => void)[] = [];
    const persistedAt: number[] = [];
    let turn = 0;
    const upkeep = new Upkeep({
      machine: {
        appliedIndex: 1,
        backlog: undefined,
        deferRows() {},
        whenSettled() {},
        prepareCommit: () => --left,
        persist: () => persistedAt.push(turn),
        tally: new KeyspaceTally(),
      },
      backend: { pendingRows: 1, pendingBytes: 0 },
      clock: { nowMs: () => 0, defer: (job: () => void) => jobs.push(job) },
      paces: { commitRows: 1 },
    } as never);
    upkeep.tick();
    for (turn++; jobs.length > 0; turn++) {
      upkeep.tick();
      left += addedATurn;
      jobs.shift()!();
    }
    assert.deepEqual([persistedAt, left], [[lastTurn], 0]);
  }
});
