/** What the world of queues does not reach of cluster version 14: bounds, the ends of rows, and the format. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { EVENTS_KEPT, JOB_RULES_VERSION, MESSAGES_A_TICK_MAX } from '../../src/queues/limits.ts';
import type { NewJob, QueueCommand } from '../../src/queues/queue-commands.ts';
import { FACTS_TABLE, rowsOf, SECTION } from '../../src/queues/queue-rows.ts';
import { QUEUE_TABLES } from '../../src/queues/queues.ts';
import { MESSAGE, QUEUES, QueueMachine, SETTINGS } from './queue-machine.ts';

const JOB: NewJob = { message: MESSAGE, id: 'a', keepMs: 0, sentMs: 1 };
const FAILURE = { kind: 'fail', failure: { wallMs: 1, error: 'failed' }, backoffMs: 900 } as const;
const ELSEWHERE = { queue: 1, group: 1 };

class RulesMachine extends QueueMachine {
  constructor(version = JOB_RULES_VERSION) {
    super({ version });
  }

  replace(job: Partial<NewJob> = {}): void {
    this.run({
      ...QUEUES,
      kind: 'sendJobs',
      invocation: '',
      jobs: [{ job: { ...JOB, ...job }, mode: 'replace' }],
    });
  }

  /** The fields of a command for the next message. */
  next() {
    return { ...QUEUES, receipt: this.take(1_000)[0]! };
  }

  rowsIn(...sections: (keyof typeof SECTION)[]): number[] {
    this.store.store();
    return sections.map((name) => [...this.backend.scan(FACTS_TABLE, rowsOf(SECTION[name]))].length);
  }
}

function setRecurring(id: string, queue = 1): QueueCommand {
  return {
    ...QUEUES,
    queue,
    kind: 'setRecurring',
    recurring: { job: { ...JOB, id }, schedule: '', dueMs: 9 },
  };
}

test('U13 a log of events drops its oldest at its bound, and leaves no row at its end', () => {
  const queues = new RulesMachine();
  queues.run({ ...QUEUES, kind: 'follow', roomBytes: 2 ** 30 });
  queues.send();
  const held = queues.next();
  // Sixteen such events are a little over the bound.
  const progress = '.'.repeat(EVENTS_KEPT.bytes / 16);
  for (let count = 0; count < 17; count++) queues.run({ ...held, kind: 'report', progress });
  queues.pass(EVENTS_KEPT.ms - 1);
  queues.crash();
  const { first, next } = queues.store.events.logs.get(1)!;
  assert.deepEqual([first, next, queues.rowsIn('eventLogs', 'events')], [2, 17, [1, 15]]);
  queues.pass(1);
  assert.deepEqual(queues.rowsIn('eventLogs', 'events'), [0, 0]);
});

test('the recurring jobs of a deleted queue leave no row, and those of another stay', () => {
  const queues = new RulesMachine();
  queues.run({ ...QUEUES, queue: 2, kind: 'configure', settings: SETTINGS }, setRecurring('a', 2));
  for (let at = 0; at <= MESSAGES_A_TICK_MAX; at++) queues.run(setRecurring(`${at}`));
  queues.run({ ...QUEUES, kind: 'drop' });
  const left = [1, 2].map(() => {
    queues.moveByImage(1e6);
    queues.pass(1);
    return [queues.store.hasGarbage, ...queues.rowsIn('recurring', 'dueTimes', 'droppedRecurring')];
  });
  assert.deepEqual(left, [
    [true, 2, 2, 1],
    [false, 1, 1, 0],
  ]);
});

test('a replacement that waits goes with its job, and leaves no row', () => {
  const ways: QueueCommand[] = [
    { ...QUEUES, kind: 'purge', invocation: '' },
    { ...QUEUES, kind: 'remove', numbers: [1], ended: [] },
    { ...QUEUES, kind: 'drop' },
  ];
  for (const way of ways) {
    const queues = new RulesMachine();
    queues.replace();
    queues.next();
    queues.replace();
    assert.deepEqual(queues.rowsIn('successors'), [1]);
    queues.run(way);
    queues.pass(1);
    assert.deepEqual([queues.rowsIn('successors'), queues.store.parts.get(1)?.available ?? 0], [[0], 0]);
  }
});

test('U11 a replaced job whose timeout has ended does not move to another queue', () => {
  const queues = new RulesMachine();
  queues.replace();
  queues.next();
  queues.replace();
  queues.pass(1_000);
  queues.run({ ...QUEUES, kind: 'move', moves: [{ number: 1, to: ELSEWHERE }] });
  assert.deepEqual([queues.store.outbox.targets, queues.next().receipt.number], [[], 2]);
});

test('U9 at the limit, a job that backs off can be made ready but not held', () => {
  const queues = new RulesMachine();
  const gate = { isPaused: false, limit: undefined, runningMax: 1 };
  queues.run({ ...QUEUES, kind: 'regulateRunning', settings: { ...SETTINGS, version: 2 }, gate });
  queues.send({}, { count: 2 });
  const failed = queues.next();
  queues.run({ ...failed, ...FAILURE, deadLetters: undefined });
  queues.next();
  const receipts = [900, 0].map((hiddenMs) => ({ ...failed.receipt, hiddenMs }));
  const [result] = queues.run({ ...QUEUES, kind: 'hide', demand: 'latest', receipts });
  assert.deepEqual(
    [result?.kind === 'queueReceipts' && result.outcomes, queues.ready],
    [['stale', 'done'], 1],
  );
});

test('the rules of a job outlast a snapshot, a failure, and a letter to another group', () => {
  const rules = { attempts: 1, timeoutMs: 900, backoffsMs: [1, 2] };
  const [sender, receiver] = [new RulesMachine(), new RulesMachine()];
  sender.replace({ rules });
  sender.moveByImage(100);
  sender.run({ ...sender.next(), ...FAILURE, deadLetters: { receivesMax: 5, to: ELSEWHERE } });
  sender.moveByImage(100);
  const letters = sender.store.outbox.lettersTo(ELSEWHERE.group, 0);
  receiver.run({ module: 'queues', kind: 'adoptStories', fromGroup: 0, letters });
  receiver.moveByImage(100);
  const part = receiver.store.parts.get(1)!;
  const story = part.storyOf(part.shelf.get(1));
  assert.deepEqual([story?.id, story?.failures.length, story?.rules], ['a', 1, rules]);
});

test('below cluster version 14, its commands are refused', () => {
  const queues = new RulesMachine(JOB_RULES_VERSION - 1);
  const gate = { isPaused: false, limit: undefined, runningMax: 1 };
  const commands: QueueCommand[] = [
    { ...QUEUES, kind: 'sendJobs', invocation: '', jobs: [] },
    { ...QUEUES, kind: 'postpone', receipt: { number: 1, fence: 1 }, delayMs: 0 },
    { ...QUEUES, kind: 'regulateRunning', settings: SETTINGS, gate },
    { ...QUEUES, kind: 'follow', roomBytes: 2 ** 30 },
    setRecurring('a'),
    { ...QUEUES, kind: 'removeRecurring', id: 'a' },
    { module: 'queues', kind: 'recur', runs: [] },
  ];
  for (const command of commands) {
    const [result] = queues.run(command);
    assert.equal(result?.kind === 'failure' && result.reason.code, 'clusterVersionTooLow', command.kind);
  }
});

test('rows without the features of cluster version 14 have the bytes of release 0.13', () => {
  for (const version of [JOB_RULES_VERSION - 1, JOB_RULES_VERSION]) {
    const queues = new RulesMachine(version);
    const gate = { isPaused: false, limit: { count: 9, perMs: 1_000 } };
    queues.run({ ...QUEUES, kind: 'regulate', settings: { ...SETTINGS, version: 2 }, gate });
    for (const id of 'abcde')
      queues.run({ ...QUEUES, ...JOB, kind: 'sendJob', invocation: id, id, keepMs: 9_000 });
    queues.send({ deduplication: 'a', delayMs: 900 });
    queues.run({ ...queues.next(), kind: 'finish', result: '7' });
    queues.run({ ...queues.next(), kind: 'report', progress: '1' });
    for (const deadLetters of [undefined, { receivesMax: 1, to: { queue: 2, group: 1 } }])
      queues.run({ ...queues.next(), ...FAILURE, deadLetters });
    queues.pass(100);
    queues.store.store();
    const hash = createHash('sha256');
    for (const { number } of QUEUE_TABLES)
      for (const { key, value } of queues.backend.scan(number, {})) hash.update(key).update(value);
    assert.equal(hash.digest('hex').slice(0, 16), 'cdba3f769e7ea4ae');
  }
});

test('a full window of deduplication ids holds up only FIFO queues', (context) => {
  const queues = new RulesMachine();
  queues.run({ ...QUEUES, queue: 2, kind: 'configure', settings: { ...SETTINGS, isOrdered: true } });
  context.mock.getter(queues.store.deduplications, 'isFull', () => true);
  const send = (queue: number) =>
    queues.run({ ...QUEUES, queue, kind: 'sendJobs', invocation: '', jobs: [{ job: JOB, mode: 'add' }] })[0]!
      .kind;
  assert.deepEqual([send(1), send(2)], ['queueJobsSent', 'queueBusy']);
});
