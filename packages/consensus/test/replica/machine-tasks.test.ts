/** The driver alone: batches for a machine that takes its time, restores, and the requests of a member that has lost its state. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CoreStatus } from '../../src/core/core.ts';
import type { AnyStateMachine, AsyncStateMachine } from '../../src/core/ports.ts';
import { APPLY_ENTRIES_PER_TURN } from '../../src/replica/limits.ts';
import { AwaitedState, MachineDriver } from '../../src/replica/machine-driver.ts';
import { GROUP_ZERO, logIndex, NO_INDEX, NO_TICKET, ticket } from '../../src/vocabulary/numbers.ts';
import { entries, PEER, putSnapshot, ReplicaBench, SELF } from './scripted-core.ts';

function driverOf(bench: ReplicaBench, machine: AnyStateMachine, afterApplied = () => {}) {
  const reports: string[] = [];
  const driver = new MachineDriver(
    {
      machine,
      disk: bench.disk,
      clock: { nowMs: () => 0, defer: (job) => bench.jobs.push(job) },
      group: GROUP_ZERO,
      durableTicket: () => NO_TICKET,
      applied(index) {
        reports.push(`applied ${index}`);
        afterApplied();
      },
      restored: ({ index }) => reports.push(`restored ${index}`),
      regained: (index) => reports.push(`regained ${index}`),
      failed: () => reports.push('failed'),
    },
    { awaitsState: false, appliedIndex: NO_INDEX },
  );
  return { driver, reports };
}

/** Its machine holds entry 1 already, and finishes a batch when the test says so. */
function slowDriver(afterApplied?: () => void) {
  const bench = ReplicaBench.opened();
  const batches: string[] = [];
  const running: (() => void)[] = [];
  const machine: AsyncStateMachine = {
    appliedIndex: logIndex(1),
    durableIndex: NO_INDEX,
    applyAll(batch, done) {
      assert.equal(running.push(done), 1, 'one batch runs at a time');
      batches.push(`${batch[0]?.index}..${batch.at(-1)?.index}`);
    },
    persist: () => assert.fail(),
    capture: () => assert.fail(),
    restoreFrom: () => assert.fail(),
  };
  return { bench, batches, finish: () => running.shift()!(), ...driverOf(bench, machine, afterApplied) };
}

test('what is committed during one batch becomes the next, and the state can be captured between the two', () => {
  const wasIdle: boolean[] = [];
  const { bench, batches, finish, driver, reports } = slowDriver(() => wasIdle.push(driver.isIdle));
  for (const [from, to] of [
    [1, 2],
    [3, 3],
    [4, 5],
  ] as const)
    driver.apply(entries(from, to));
  assert.equal(driver.isIdle, false);
  finish();
  bench.turn();
  driver.restore(bench.core.snapshotMeta(logIndex(9)), ticket(1));
  finish();
  assert.deepEqual(
    [batches, reports],
    [
      ['2..2', '3..5'],
      ['applied 2', 'applied 5'],
    ],
  );
  assert.deepEqual(wasIdle, [true, false], 'not while a restore waits');
});

test('a long run of entries comes in several batches, one at a time, also if it arrives as a batch ends', () => {
  const last = 2 + 1.5 * APPLY_ENTRIES_PER_TURN;
  const { bench, batches, finish, driver } = slowDriver(
    () => batches.length === 1 && driver.apply(entries(3, last)),
  );
  driver.apply(entries(2, 2));
  for (let batch = 0; batch < 3; batch++) {
    finish();
    bench.turn();
  }
  assert.deepEqual(batches, [
    '2..2',
    `3..${2 + APPLY_ENTRIES_PER_TURN}`,
    `${3 + APPLY_ENTRIES_PER_TURN}..${last}`,
  ]);
});

test('a batch or a restore that ends after the stop is not reported', () => {
  const slow = slowDriver();
  slow.driver.apply(entries(2, 2));
  slow.driver.stop();
  slow.finish();
  assert.deepEqual(slow.reports, []);
  for (const hasLostState of [false, true]) {
    const bench = ReplicaBench.opened();
    const { driver, reports } = driverOf(bench, bench.machine);
    putSnapshot(bench, 5, []);
    if (hasLostState) regain(driver, 5);
    else driver.restore(bench.core.snapshotMeta(logIndex(5)), NO_TICKET);
    assert.equal(driver.isRestoring, true);
    driver.stop();
    bench.settle();
    assert.deepEqual(reports, []);
  }
});

function regain(driver: MachineDriver, index: number): void {
  driver.awaitState();
  driver.apply(entries(1, index));
  driver.stateArrived(logIndex(index));
}

test('K10 a member whose received state cannot be restored fails, and applies nothing', () => {
  const bench = ReplicaBench.opened();
  const { driver, reports } = driverOf(bench, bench.machine);
  regain(driver, 5);
  assert.deepEqual(reports, ['failed']);
});

test('a member that has its state ignores one that arrives, and needs no file for a snapshot that it has reached', () => {
  const bench = ReplicaBench.opened();
  const { driver, reports } = driverOf(bench, bench.machine);
  driver.apply(entries(1, 5));
  driver.stateArrived(logIndex(5));
  driver.restore(bench.core.snapshotMeta(logIndex(5)), NO_TICKET);
  assert.deepEqual(reports, ['applied 5', 'restored 5', 'applied 5']);
});

/** What a member without a state does in 25 ticks, with an election timeout of 10. */
function whileAwaiting(
  status: Partial<CoreStatus>,
  arrivedBytes: (tick: number) => number | undefined,
): string[] {
  const { core } = ReplicaBench.opened();
  const done: string[] = [];
  let tick = 0;
  const awaited = new AwaitedState({
    self: SELF,
    patience: { electionTimeoutTicks: 10 },
    status: () => ({ ...core.status(), ...status }),
    arrivedBytes: () => arrivedBytes(tick),
    ask: () => done.push('ask'),
    transferLeadership: () => done.push('transfer'),
  });
  for (; tick < 25; tick++) awaited.tick();
  return done;
}

test('K9 a member asks for a state once an election timeout, unless one is arriving or it is alone', () => {
  assert.deepEqual(
    whileAwaiting({}, () => undefined),
    ['ask', 'ask', 'ask'],
  );
  assert.deepEqual(
    whileAwaiting({}, (tick) => tick),
    [],
  );
  assert.deepEqual(
    whileAwaiting({}, () => 100),
    ['ask', 'ask'],
    'the transfer stands still',
  );
  const membership = { voters: [SELF], outgoingVoters: [], learners: [], learnersNext: [] };
  assert.deepEqual(
    whileAwaiting({ membership }, () => undefined),
    [],
  );
});

test('K10 a leader without a state hands over, and does not begin again while that is under way', () => {
  const progress = [
    { id: PEER, recentlyActive: true, matchIndex: NO_INDEX } as CoreStatus['progress'][number],
  ];
  assert.equal(whileAwaiting({ role: 'leader', progress }, (tick) => tick)[0], 'transfer');
  assert.deepEqual(
    whileAwaiting({ role: 'leader', progress, transferring: true }, (tick) => tick),
    [],
  );
});
