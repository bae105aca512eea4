/** Jobs in the module of queues: ids, stories, backoffs, pauses and rate limits, at their exact times. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { BASE_MODULES, StateModules } from '../../src/machine/registry.ts';
import { assertQueueInvariants } from '../../src/queues/invariants.ts';
import { FAILURES_KEPT, IN_FLIGHT_MAX, JOBS_VERSION, SHARED_ROWS_VERSION } from '../../src/queues/limits.ts';
import type { GateRules, JobFailure, QueueCommand, TakenMessage } from '../../src/queues/queue-commands.ts';
import type { StampTime } from '../../src/queues/queue-part.ts';
import { FACTS_TABLE, JOBS_TABLE, rowsOf, SECTION, STORIES_TABLE } from '../../src/queues/queue-rows.ts';
import { queuesModule } from '../../src/queues/queues-module.ts';
import { ReceiveGate } from '../../src/queues/receive-gate.ts';
import { Stories } from '../../src/queues/stories.ts';
import { MESSAGE, QUEUES, QueueMachine, SETTINGS } from './queue-machine.ts';

const DAY_MS = 86_400_000;

class JobMachine extends QueueMachine {
  constructor({ isOrdered = false, version = SHARED_ROWS_VERSION } = {}) {
    super({ version, isOrdered });
    this.run({ ...QUEUES, queue: 2, kind: 'configure', settings: { ...SETTINGS, isOrdered } });
  }

  get part() {
    return this.store.parts.get(1)!;
  }

  get rows(): number[] {
    return [STORIES_TABLE, JOBS_TABLE].map((table) => [...this.store.backend.scan(table, {})].length);
  }

  sendJob(id: string, keepMs = 5_000, queue = 1): void {
    this.run({ ...QUEUES, queue, kind: 'sendJob', invocation: '', message: MESSAGE, id, keepMs, sentMs: 1 });
  }

  takeOne(): TakenMessage {
    return this.take(1_000)[0]!;
  }

  outcomeOf(command: QueueCommand): string | undefined {
    const [result] = this.run(command);
    return result?.kind === 'queueReceipts' ? result.outcomes[0] : result?.kind;
  }

  fail(receipt: TakenMessage, more: Partial<JobFailure> = {}): string | undefined {
    const failure = { wallMs: 1, error: `error ${receipt.receives}` };
    return this.outcomeOf({
      ...QUEUES,
      kind: 'fail',
      receipt,
      failure,
      backoffMs: 0,
      deadLetters: undefined,
      ...more,
    });
  }

  regulate(gate: Partial<GateRules>): void {
    const settings = { ...SETTINGS, version: this.part.facts.settings.version + 1 };
    this.run({ ...QUEUES, kind: 'regulate', settings, gate: { isPaused: false, limit: undefined, ...gate } });
  }

  restart(): void {
    this.moveByImage(10_000);
    assertQueueInvariants(this.store);
  }
}

/** How many messages a send with a known id makes: while the job waits, just before its end is forgotten, and then. */
function resends(version = SHARED_ROWS_VERSION): number[] {
  const queues = new JobMachine({ version });
  const resend = (): number => {
    const before = queues.ready;
    queues.restart();
    queues.sendJob('a');
    return queues.ready - before;
  };
  queues.sendJob('a');
  const made = [resend()];
  queues.run({ ...QUEUES, kind: 'finish', receipt: queues.takeOne(), result: '7' });
  // This tick tells of a long rest before the end.
  queues.run(queues.tickOf(DAY_MS, { seenAgoMs: 0 }));
  queues.pass(4_999);
  made.push(resend());
  queues.pass(1);
  return [...made, resend()];
}

test('U7 an id makes one message, until its end has been kept for its whole time', () => {
  assert.deepEqual(resends(), [0, 0, 1]);
  assert.deepEqual(resends(JOBS_VERSION), [0, 0, 1]);
});

test('U7 finds a planted bug: the time for an end counts from the tick before it', (context) => {
  const { passTime } = Stories.prototype;
  context.mock.method(
    Stories.prototype,
    'passTime',
    function (this: Stories, time: StampTime, ...rest: [number, number]) {
      return passTime.call(this, { ...time, atMs: 1 }, ...rest);
    },
  );
  assert.deepEqual(resends().slice(0, 2), [0, 1]);
});

test('a job leaves no row behind, however it goes', () => {
  const ways: Record<string, (queues: JobMachine) => void> = {
    finish: (queues) => queues.run({ ...QUEUES, kind: 'settle', demand: 'any', receipts: queues.take(1) }),
    remove: (queues) => queues.run({ ...QUEUES, kind: 'remove', numbers: [1], ended: [] }),
    purge: (queues) => queues.run({ ...QUEUES, kind: 'purge', invocation: '' }),
    drop: (queues) => queues.run({ ...QUEUES, kind: 'drop' }),
    expire: (queues) => queues.pass(SETTINGS.retentionMs),
  };
  for (const [name, go] of Object.entries(ways)) {
    const queues = new JobMachine();
    queues.sendJob('a');
    assert.deepEqual(queues.rows, [0, 1]);
    go(queues);
    queues.pass(5_000);
    assert.deepEqual([name, queues.rows, queues.store.stories.timers.nextExpiryMs], [name, [0, 0], Infinity]);
  }
});

test('S7 jobs that expire in several queues at one tick leave the same rows, with a restart or without', () => {
  const [steady, restarted] = [false, true].map((restarts) => {
    const queues = new JobMachine();
    for (const queue of [2, 1]) {
      queues.sendJob('a', 5_000, queue);
      queues.pass(0);
    }
    if (restarts) queues.restart();
    queues.pass(SETTINGS.retentionMs);
    assert.equal(queues.part.facts.expired, 1);
    return queues.machine.stateHash();
  });
  assert.equal(restarted, steady);
});

test('S9 a group of queues takes only the versions that the earlier releases understand for it', () => {
  const modules = new StateModules([...BASE_MODULES, queuesModule]);
  assert.deepEqual(
    [3, 4, 5, 6, 10, 11].map((version) => modules.versionAt(version)),
    [3, 4, 5, 5, 5, 11],
  );
});

test('jobs share rows from their cluster version on, and those from before it end as they would have', () => {
  const queues = new JobMachine({ version: SHARED_ROWS_VERSION - 1 });
  const timerRows = () => [...queues.store.backend.scan(FACTS_TABLE, rowsOf(SECTION.keptEnds))].length;
  const finish = (count: number): void => {
    while (count-- > 0) queues.run({ ...QUEUES, kind: 'finish', receipt: queues.takeOne(), result: '7' });
  };
  for (let at = 0; at < 6; at++) queues.sendJob(`old ${at}`);
  finish(2);
  queues.pass(0);
  finish(2);
  assert.deepEqual([queues.rows, timerRows()], [[2, 6], 2]);
  queues.raise(SHARED_ROWS_VERSION);
  for (let at = 0; at < 70; at++) queues.sendJob(`new ${at}`, at === 0 ? 9_000 : 5_000);
  queues.restart();
  assert.deepEqual(queues.rows, [2, 76]);
  finish(72);
  queues.restart();
  queues.pass(4_999);
  assert.deepEqual([queues.rows, timerRows()], [[0, 76], 4 + 4]);
  queues.pass(1);
  assert.deepEqual([queues.rows, queues.part.job('new 0')?.end?.result], [[0, 1], '7']);
  queues.pass(4_000);
  assert.deepEqual([queues.rows, timerRows()], [[0, 0], 0]);
});

test('a message keeps its first and its latest failures, and a repeated call adds none', () => {
  const queues = new JobMachine();
  queues.send();
  for (let attempt = 1; attempt <= 30; attempt++) {
    const receipt = queues.takeOne();
    assert.deepEqual([queues.fail(receipt), queues.fail(receipt)], ['done', 'done']);
  }
  queues.restart();
  const latest = Array.from({ length: FAILURES_KEPT - 1 }, (_, at) => 22 + at);
  assert.deepEqual(
    queues.part.storyOf(queues.part.shelf.get(1))!.failures.map(({ attempt }) => attempt),
    [1, ...latest],
  );
});

test('the last failure makes a dead letter at once, with its story, also in another group', () => {
  for (const group of [undefined, 3]) {
    const queues = new JobMachine();
    queues.sendJob('a');
    const deadLetters = { receivesMax: 2, to: { queue: 2, group } };
    queues.fail(queues.takeOne(), { deadLetters });
    queues.fail(queues.takeOne(), { deadLetters, backoffMs: DAY_MS });
    queues.restart();
    if (group !== undefined)
      queues.run({
        module: 'queues',
        kind: 'adoptStories',
        fromGroup: 1,
        letters: queues.store.outbox.lettersTo(3, 0),
      });
    const dead = queues.store.parts.get(2)!;
    const { failures } = dead.storyOf(dead.shelf.get(dead.job('a', 1)!.number))!;
    assert.deepEqual(
      [failures.map(({ error }) => error), queues.part.job('a')!.end!.outcome, [...dead.deadLetters]],
      [['error 1', 'error 2'], 'failed', [[1, 1]]],
    );
  }
});

test('U4 a backoff may outlast the retention, and no late heartbeat shortens it', () => {
  for (const ticksBefore of [0, 1]) {
    const queues = new JobMachine();
    queues.send();
    const receipt = queues.takeOne();
    if (ticksBefore > 0) queues.pass(1);
    queues.fail(receipt, { backoffMs: 30 * DAY_MS });
    const beat = queues.outcomeOf({
      ...QUEUES,
      kind: 'hide',
      demand: 'held',
      receipts: [{ ...receipt, hiddenMs: 1 }],
    });
    queues.pass(30 * DAY_MS - 1);
    queues.restart();
    const before = [queues.ready, queues.part.room];
    queues.pass(1);
    assert.deepEqual([beat, before, queues.ready], ['stale', [0, IN_FLIGHT_MAX], 1]);
  }
});

test('a message that always fails after short backoffs still expires', () => {
  const queues = new JobMachine();
  queues.send();
  for (let round = 0; round < 10; round++) {
    queues.fail(queues.takeOne(), { backoffMs: SETTINGS.retentionMs / 10 });
    queues.pass(SETTINGS.retentionMs / 10);
  }
  assert.deepEqual([queues.ready, queues.part.facts.expired], [0, 1]);
});

test('U2 a message that backs off holds its FIFO group until it is hastened', () => {
  const queues = new JobMachine({ isOrdered: true });
  queues.send({}, { count: 2 });
  queues.fail(queues.takeOne(), { backoffMs: DAY_MS });
  assert.deepEqual(queues.take(1_000), []);
  queues.run({ ...QUEUES, kind: 'hasten', number: 1 });
  assert.equal(queues.takeOne().number, 1);
});

test('the attempt of a stopped worker does not count', () => {
  const queues = new JobMachine();
  queues.send({}, { count: 2 });
  const receipt = queues.takeOne();
  for (const _ of 'ab') queues.fail(receipt, { failure: undefined });
  const { number, receives } = queues.takeOne();
  assert.deepEqual([number, receives, queues.rows], [1, 1, [0, 0]]);
});

test('U8 a pause outlasts a restart and a purge, and newer settings without it end it', () => {
  const queues = new JobMachine();
  queues.regulate({ isPaused: true });
  queues.run({ ...QUEUES, kind: 'purge', invocation: '' });
  queues.run({ ...QUEUES, kind: 'configure', settings: SETTINGS });
  queues.send();
  queues.restart();
  assert.deepEqual([queues.part.available, queues.take(1_000)], [0, []]);
  queues.run({ ...QUEUES, kind: 'configure', settings: { ...SETTINGS, version: 9 } });
  assert.equal(queues.take(1_000).length, 1);
});

/** Takes as much as it can after each step of time. Ticks see the takes late, as on a slow network. */
function checkRateLimit(): void {
  const step = fc.record({
    ms: fc.integer({ min: 1, max: 700 }),
    isSeen: fc.boolean(),
    restarts: fc.boolean(),
  });
  const property = fc.property(
    fc.integer({ min: 1, max: 4 }),
    fc.array(step, { minLength: 12, maxLength: 30 }),
    (count, steps) => {
      const queues = new JobMachine();
      queues.regulate({ limit: { count, perMs: 1_000 } });
      queues.send({}, { count: 130 });
      const times: number[] = [];
      for (const { ms, isSeen, restarts } of [
        ...steps,
        ...[1, 1_100].map((ms) => ({ ms, isSeen: true, restarts: false })),
      ]) {
        queues.run(queues.tickOf(ms, isSeen ? {} : { seen: 0 }));
        if (restarts) queues.restart();
        while (queues.take(DAY_MS / 4).length > 0) times.push(queues.store.clock.nowMs);
      }
      for (const [at, ms] of times.slice(count).entries())
        assert.ok(ms - times[at]! >= 1_000, 'too many in a period');
      assert.deepEqual(times.slice(-count), new Array(count).fill(queues.store.clock.nowMs));
    },
  );
  fc.assert(property, { numRuns: 15, seed: 1, endOnFailure: true });
}

test('U8 no period has more receives than the limit, and a quiet one frees all of it', checkRateLimit);

test('U8 finds a planted bug: receives count for half a period', (context) => {
  const { passTime } = ReceiveGate.prototype;
  context.mock.method(
    ReceiveGate.prototype,
    'passTime',
    function (this: ReceiveGate, time: StampTime, nowMs: number) {
      passTime.call(this, time, nowMs + 500);
    },
  );
  assert.throws(checkRateLimit, ({ cause }: Error) => /too many in a period/.test(String(cause)));
});

test('below cluster version 5, jobs are refused', () => {
  const queues = new QueueMachine();
  const [result] = queues.run({ ...QUEUES, kind: 'hasten', number: 1 });
  assert.equal(result?.kind === 'failure' && result.reason.code, 'clusterVersionTooLow');
});
