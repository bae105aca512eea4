/** The module of queues in a machine: exact times, large queues, and the same state after a restart or a snapshot. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { assertQueueInvariants } from '../../src/queues/invariants.ts';
import { MESSAGES_A_TICK_MAX, QUEUES_MAX } from '../../src/queues/limits.ts';
import type { QueueCommand } from '../../src/queues/queue-commands.ts';
import type { QueuePart } from '../../src/queues/queue-part.ts';
import { CONTENTS_TABLE, PAGES_TABLE } from '../../src/queues/queue-rows.ts';
import { MESSAGE, QUEUES, QueueMachine, SETTINGS } from './queue-machine.ts';

test('U4 a delay, a timeout and the retention each end at their millisecond', () => {
  const queues = new QueueMachine();
  const readyAround = (ms: number): number[] =>
    [ms - 1, 1].map((elapsedMs) => {
      queues.pass(elapsedMs);
      return queues.ready;
    });
  queues.send({ delayMs: 5_000_000 });
  assert.deepEqual(readyAround(5_000_000), [0, 1]);
  queues.take(700);
  assert.deepEqual(readyAround(700), [0, 1]);
  assert.deepEqual(readyAround(SETTINGS.retentionMs - 700), [1, 0]);
});

test('U4 a tick does not count for a command that it had not seen, nor a second time', () => {
  const queues = new QueueMachine();
  const tick = queues.tickOf(9_000);
  queues.send({ delayMs: 1_000 });
  queues.run(tick);
  queues.pass(999);
  assert.equal(queues.run(tick)[0]?.kind, 'queueTickVoid');
  assert.equal(queues.ready, 0);
});

test('a tick looks only at the queues that have changed or are due', (t) => {
  const queues = new QueueMachine();
  queues.run({ ...QUEUES, queue: 2, kind: 'configure', settings: SETTINGS });
  queues.pass(1);
  const looks = t.mock.getter(queues.store.parts.get(2)!, 'awaitsTick');
  queues.send({ delayMs: 1_000 });
  queues.pass(1_000);
  assert.deepEqual([queues.ready, looks.mock.callCount()], [1, 0]);
});

test('RC7 the highest id stays known after its queue is dropped', () => {
  const queues = new QueueMachine();
  queues.run({ ...QUEUES, queue: 7, kind: 'drop' });
  assert.equal(queues.store.highestQueue, 7);
  queues.moveByImage(10_000);
  assert.equal(queues.store.highestQueue, 7);
});

for (const isOrdered of [false, true]) {
  const kind = isOrdered ? 'FIFO' : 'standard';

  test(`Q30 in a ${kind} queue, a message that comes back lines up behind those that wait`, () => {
    for (const hiddenMs of [0, 500]) {
      const queues = new QueueMachine({ isOrdered });
      for (const strand of [1, 2, 3, 4]) queues.send({ strand });
      assert.deepEqual(queues.work(5, [1, 2], hiddenMs), [1, 2, 3, 4, 1]);
      queues.send({ strand: 5 });
      assert.deepEqual(queues.work(4, [1, 2], hiddenMs), isOrdered ? [2, 1, 5, 2] : [2, 5, 1, 2]);
    }
  });

  test(`Q30 in a ${kind} queue, a message that failed three times has no priority`, () => {
    const queues = new QueueMachine({ isOrdered });
    queues.send({ strand: 1, priority: 9 });
    queues.send({ strand: 2 });
    assert.deepEqual(queues.work(5, [1]), [1, 1, 1, 2, 1]);
  });

  test(`S9 a ${kind} queue of cluster version 3 keeps its order until the version rises`, () => {
    const queues = new QueueMachine({ isOrdered, version: 3 });
    for (const strand of [1, 2]) queues.send({ strand });
    assert.deepEqual(queues.work(3, [1]), [1, 1, 1]);
    queues.raise(4);
    queues.send({ strand: 3 });
    assert.deepEqual(queues.work(3, [1]), [1, 2, 3]);
  });
}

test('Q30 the failing messages of one tenant take turns with the backlog of another', () => {
  const queues = new QueueMachine();
  queues.send({ strand: 1 }, { count: 3 });
  queues.send({ strand: 2 }, { count: 6 });
  assert.deepEqual(queues.work(12, [1, 2, 3]), [1, 4, 2, 5, 3, 6, 1, 7, 2, 8, 3, 9]);
});

test('Q10 a message that no client got keeps its place', () => {
  const queues = new QueueMachine();
  queues.send({}, { count: 2 });
  queues.run({ ...QUEUES, kind: 'giveBack', receipts: queues.take(500) });
  assert.deepEqual(queues.work(2, []), [1, 2]);
});

test('a group forgets a deleted queue once no member can still believe in it', () => {
  const queues = new QueueMachine();
  const drop = (queue: number) => queues.run({ ...QUEUES, kind: 'drop', queue });
  const remembered = () => [1, 2, 200_000].filter((queue) => queues.store.hasDropped(queue));
  drop(1);
  queues.store.clock.stamp += 2_000_000;
  drop(2);
  assert.deepEqual(remembered(), [1, 2]);
  drop(200_000);
  assert.deepEqual(remembered(), [2, 200_000]);
});

for (const [windowMs, deduplication, invocation, version] of [
  [120_000, '', 'a', 3],
  [900_000, '', 'a', 4],
  [300_000, 'a', '', 4],
] as const)
  test(`U3 an id is remembered for exactly ${windowMs} ms from its first send`, () => {
    const queues = new QueueMachine({ version });
    const counts = [0, windowMs - 1, 1].map((elapsedMs) => {
      queues.pass(elapsedMs);
      queues.send({ deduplication }, { invocation });
      return queues.ready;
    });
    assert.deepEqual(counts, [1, 1, 2]);
  });

test('a purge hides everything at once, and ticks remove the rows in portions, also after a snapshot', () => {
  const queues = new QueueMachine();
  const rows = (table: number): number => [...queues.backend.scan(table, {})].length;
  queues.send({}, { count: MESSAGES_A_TICK_MAX + 7 });
  queues.run({ ...QUEUES, kind: 'purge', invocation: '' });
  assert.deepEqual(queues.take(1), []);
  queues.pass(1);
  assert.equal(rows(CONTENTS_TABLE), 7);
  queues.moveByImage(1000);
  queues.pass(1);
  assert.deepEqual([rows(CONTENTS_TABLE), rows(PAGES_TABLE), queues.store.hasGarbage], [0, 0, false]);
});

test('U1 a member that has not heard of a deletion cannot bring the queue back', () => {
  const queues = new QueueMachine();
  queues.run({ ...QUEUES, kind: 'drop' });
  queues.run({ ...QUEUES, kind: 'configure', settings: SETTINGS });
  assert.equal(
    queues.run({ ...QUEUES, kind: 'send', invocation: '', messages: [MESSAGE] })[0]?.kind,
    'queueGone',
  );
});

test('the directory takes queues up to its limit', () => {
  const definition = {
    module: 'queueDirectory',
    kind: 'defineQueue',
    id: 0,
    version: 0,
    definition: '',
    wallMs: 0,
  } as const;
  const results = new QueueMachine().run(
    ...Array.from({ length: QUEUES_MAX + 1 }, (_, at) => ({ ...definition, name: `q${at}` })),
  );
  assert.deepEqual(
    results.slice(-2).map((result) => result.kind === 'queueDefined' && result.outcome),
    ['done', 'tooManyQueues'],
  );
});

test('U6 any commands give the same results and hash, however often the state is loaded again', () => {
  const queue = fc.integer({ min: 1, max: 3 });
  const ms = fc.constantFrom(0, 10, 500, 200_000);
  const id = fc.constantFrom('', '', 'a', 'b');
  const to = fc.record({ queue, group: fc.constantFrom(undefined, 2) });
  const receipts = fc.array(fc.record({ number: fc.nat(12), fence: fc.nat(30), hiddenMs: ms }));
  const message = fc.record({
    content: fc.uint8Array(),
    strand: fc.nat(2),
    priority: fc.nat(1),
    delayMs: ms,
    deduplication: id,
  });
  const step = fc.record({
    kind: fc.constantFrom(
      'send',
      'send',
      'send',
      'take',
      'take',
      'take',
      'tick',
      'tick',
      'settle',
      'hide',
      'giveBack',
      'configure',
      'move',
      'purge',
    ),
    queue,
    invocation: id,
    attempt: id,
    messages: fc.array(message, { maxLength: 4 }),
    count: fc.nat(5),
    hiddenMs: ms,
    deadLetters: fc.option(fc.record({ receivesMax: fc.nat(2), to }), { nil: undefined }),
    demand: fc.constantFrom('any', 'latest', 'held'),
    receipts,
    moves: fc.array(fc.record({ number: fc.nat(12), to })),
    settings: fc.record({
      version: fc.nat(9),
      isOrdered: fc.boolean(),
      retentionMs: fc.constantFrom(600, 900_000),
      delayMs: ms,
    }),
    reloads: fc.boolean(),
  });
  const property = fc.property(fc.array(step, { minLength: 80, maxLength: 80 }), (steps) => {
    const [steady, reloaded] = [new QueueMachine(), new QueueMachine()];
    for (const one of steps) {
      const command =
        one.kind === 'tick'
          ? steady.tickOf(one.hiddenMs)
          : ({ ...one, module: 'queues', wallMs: 1 } as QueueCommand);
      assert.deepEqual(reloaded.run(command), steady.run(command));
      if (one.reloads) reloaded.moveByImage(10_000);
    }
    assert.equal(reloaded.machine.stateHash(), steady.machine.stateHash());
  });
  fc.assert(property, { seed: 1, numRuns: Number(process.env['SEEDS'] ?? 12) });
});

/** Message 1 is in flight, and message 2 is ready. */
const DAMAGES: Record<string, (part: QueuePart) => void> = {
  'U2: exactly the messages that may be next are offered': ({ order, shelf }) =>
    order.withdraw(shelf.indexed(2)),
  'U4: no timeout is forgotten': ({ shelf }) => shelf.save({ ...shelf.indexed(1), dueMs: 1 }),
  'U5: a fence is the stamp of an applied command': ({ shelf }) =>
    shelf.save({ ...shelf.indexed(1), fence: 1e9 }),
  'the count of ready messages is right': ({ shelf }) => shelf.remove(2),
};

for (const [fact, damage] of Object.entries(DAMAGES))
  test(`${fact}, or the audit fails`, () => {
    const queues = new QueueMachine();
    queues.send({}, { count: 2 });
    queues.take(700);
    queues.pass(1);
    assertQueueInvariants(queues.store);
    damage(queues.store.parts.get(1)!);
    assert.throws(() => assertQueueInvariants(queues.store), { message: `it must hold that ${fact}` });
  });

test('S10 a number that no member would propose is refused, and the state still loads', () => {
  const huge = Number.MAX_SAFE_INTEGER;
  const queues = new QueueMachine();
  queues.send({}, { count: 2 });
  const [taken] = queues.take(700);
  const take = { ...QUEUES, kind: 'take', attempt: '', count: 1, hiddenMs: 1, wallMs: 1 } as const;
  const letter = { ...MESSAGE, queue: 1, receives: 0, firstReceivedMs: 0, ageMs: 0, source: 0 };
  const adopt = (more: object, fromGroup = 1): QueueCommand => ({
    module: 'queues',
    kind: 'adopt',
    fromGroup,
    letters: [{ sequence: 1, letter: { ...letter, ...more } }],
  });
  const commands: QueueCommand[] = [
    queues.tickOf(huge),
    { ...QUEUES, kind: 'send', invocation: '', messages: [{ ...MESSAGE, delayMs: huge }] },
    { ...take, hiddenMs: huge, deadLetters: undefined },
    { ...take, deadLetters: { receivesMax: 0, to: { queue: 1, group: huge } } },
    { ...QUEUES, kind: 'move', moves: [{ number: 2, to: { queue: 1, group: huge } }] },
    { ...QUEUES, kind: 'configure', queue: 2 ** 48, settings: SETTINGS },
    { ...QUEUES, kind: 'drop', queue: 2 ** 48 },
    adopt({ receives: huge }),
    adopt({ ageMs: huge }),
    adopt({}, huge),
  ];
  for (const command of commands) {
    assert.equal(queues.run(command)[0]?.kind, 'queueOutOfRange', command.kind);
    queues.moveByImage(1000);
  }
  queues.pass(1);
  assert.deepEqual([taken?.number, queues.ready], [1, 1]);
});

test('many changed queues are written in pieces before a commit, and later changes are not lost', () => {
  const queues = new QueueMachine();
  const send = (queue: number) =>
    queues.run({ ...QUEUES, queue, kind: 'send', invocation: '', messages: [MESSAGE] });
  for (let queue = 1; queue <= 250; queue++) {
    queues.run({ ...QUEUES, queue, kind: 'configure', settings: SETTINGS });
    send(queue);
  }
  assert.equal(queues.machine.prepareCommit(), 150);
  send(1);
  assert.equal(queues.machine.prepareCommit(), 51);
  queues.moveByImage(10_000);
  assertQueueInvariants(queues.store);
  assert.deepEqual([queues.store.parts.size, queues.ready], [250, 2]);
});
