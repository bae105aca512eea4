/** What a replica tells its core and its owner about durability and delays, and that it does nothing once it has stopped. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Effect } from '../../src/core/effects.ts';
import { SnapshotExchange } from '../../src/replica/snapshot-exchange.ts';
import { logIndex, NO_TICKET, ticket } from '../../src/vocabulary/numbers.ts';
import { entryRecord } from '../journal/journal-harness.ts';
import { entries, PEER, putSnapshot, ReplicaBench, textMessage } from './scripted-core.ts';

const write = (index: number): Effect => ({
  kind: 'write',
  ticket: ticket(index),
  records: [entryRecord(index, 1)],
});
const send = (text: string, after = NO_TICKET): Effect => ({
  kind: 'send',
  to: PEER,
  message: textMessage(text),
  after,
});
const apply = (from: number, to = from): Effect => ({ kind: 'apply', entries: entries(from, to) });
const restore = (bench: ReplicaBench, index: number): Effect => ({
  kind: 'restore',
  meta: bench.core.snapshotMeta(logIndex(index)),
});

test('pitfall 25 a durable frame releases only the messages that waited for it, not those of the next frame', () => {
  const bench = ReplicaBench.opened();
  bench.cause(write(1), send('first', ticket(1)));
  bench.turn();
  bench.cause(write(2), send('second', ticket(2)));
  // The write and the sync of the first frame.
  bench.disk.settleSome(2);
  assert.deepEqual([bench.sentTexts(), bench.replica.status().durableIndex], [['first'], 1]);
  bench.settle();
  assert.deepEqual([bench.sentTexts(), bench.replica.status().durableIndex], [['first', 'second'], 2]);
});

test('a restored snapshot counts as durable', () => {
  const bench = ReplicaBench.opened();
  putSnapshot(bench, 5, []);
  bench.cause(restore(bench, 5));
  bench.settle();
  assert.equal(bench.replica.status().durableIndex, 5);
});

test('W2 the core and the proposals hear of a link that is backlogged', () => {
  const bench = ReplicaBench.opened({
    transport: { send() {}, queuedBytes: () => 0, isBacklogged: () => true },
  });
  bench.cause({ ...bench.core.status(), kind: 'role', leader: PEER });
  bench.replica.tick();
  assert.partialDeepStrictEqual(bench.core.inputs.at(-1), { kind: 'tick', patience: { backlogged: [PEER] } });
  assert.equal(bench.replica.delay, 'link');
});

test('W2 proposals are held up by the log while written entries wait and none is applied', () => {
  const bench = ReplicaBench.opened();
  bench.cause(write(1), write(2), apply(1));
  bench.settle();
  const delays = [1, 2, 3].map(() => {
    bench.replica.tick();
    return bench.replica.delay;
  });
  assert.deepEqual(delays, [undefined, 'log', 'log']);
  assert.equal(bench.replica.syncMs, 0, 'the disk is idle');
});

test('many inputs share one turn, and a follower sets no timer for its rounds', (t) => {
  const thriftyTimer = t.mock.fn();
  const bench = ReplicaBench.opened({ thriftyTimer });
  for (const index of [1, 2, 3]) bench.cause(write(index), apply(index));
  assert.deepEqual([bench.jobs.length, thriftyTimer.mock.callCount()], [1, 0]);
});

test('a state is captured only when it is exactly that of an applied entry', (t) => {
  const captures = (prepare: (bench: ReplicaBench) => void): number => {
    const bench = ReplicaBench.opened();
    const { mock } = t.mock.method(bench.machine, 'capture');
    prepare(bench);
    bench.cause({
      kind: 'sendSnapshot',
      to: PEER,
      atLeast: logIndex(0),
      install: () => textMessage('install'),
    });
    bench.replica.tick();
    bench.turn();
    return mock.callCount();
  };
  const afterOneEntry = (change: (bench: ReplicaBench) => void) =>
    captures((bench) => {
      bench.cause(apply(1));
      change(bench);
    });
  assert.equal(
    afterOneEntry(() => {}),
    1,
  );
  assert.equal(
    captures(() => {}),
    0,
    'nothing is applied',
  );
  assert.equal(
    afterOneEntry(({ machine }) => machine.apply(entries(2, 3))),
    0,
    'the core is behind the state',
  );
  assert.equal(
    afterOneEntry(({ machine }) => Object.assign(machine, { isSettled: false })),
    0,
    'the machine is not settled',
  );
  assert.equal(
    afterOneEntry((bench) => bench.cause(write(2), restore(bench, 5))),
    0,
    'a restore waits',
  );
});

test('R9 a replica that has stopped, or has lost its state, trims nothing for its owner', (t) => {
  const [stopped, stateless] = [ReplicaBench.opened(), ReplicaBench.opened({ awaitsState: true })];
  stopped.replica.stop(() => {});
  for (const { machine, replica } of [stopped, stateless]) {
    const [persist, done] = [t.mock.method(machine, 'persist'), t.mock.fn()];
    replica.trimAll(done);
    assert.deepEqual([persist.mock.callCount(), done.mock.callCount()], [0, 1]);
  }
});

test('a stopped replica takes no input, refuses reads, and does not report a disk that fails while it closes', () => {
  const bench = ReplicaBench.opened({ awaitsState: true });
  const { replica } = bench;
  bench.cause(write(1));
  bench.disk.failOn('sync', 'failed');
  replica.stop(() => {});
  const [inputs, events] = [bench.core.inputs.length, bench.events.length];
  const failures: unknown[] = [];
  replica.read((failure) => failures.push(failure));
  replica.receive(PEER, 'consensus', Uint8Array.of(0));
  replica.peerUnreachable(PEER);
  replica.tick();
  bench.settle();
  assert.deepEqual(
    [bench.core.inputs.length, bench.events.length, bench.sent, failures],
    [inputs, events, [], ['stopped']],
  );
});

test('after a fatal effect, the other effects of the step are dropped', () => {
  const bench = ReplicaBench.opened();
  bench.cause(restore(bench, 5), send('too late'));
  assert.deepEqual([bench.events.at(-1)?.kind, bench.sent], ['fatal', []]);
});

test("a bug is reported neither as a peer's malformed message nor as a failure of the disk", (t) => {
  const { core, replica } = ReplicaBench.opened();
  t.mock.method(core.codec, 'decode', () => assert.fail('a bug'));
  t.mock.method(SnapshotExchange.prototype, 'tick', () => assert.fail('a bug'));
  assert.throws(() => replica.receive(PEER, 'consensus', Uint8Array.of(1)), /a bug/);
  assert.throws(() => replica.tick(), /a bug/);
});
