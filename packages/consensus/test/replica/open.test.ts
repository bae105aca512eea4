/** How a replica starts from any journal, state and snapshot files that a power cut may leave. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DiskCallback, StateRestore } from '../../src/core/ports.ts';
import { DiskFailure, describeJournalError } from '../../src/journal/journal-error.ts';
import { MemoryDisk } from '../../src/journal/memory-disk.ts';
import { logIndex, ticket } from '../../src/vocabulary/numbers.ts';
import { entryRecord, IDENTITY } from '../journal/journal-harness.ts';
import { entries, PEER, putSnapshot, ReplicaBench } from './scripted-core.ts';
import { ToyMachine } from './toy-machine.ts';

const PART = 'snapshot/0000000000000009.snap.received.part';
const FULL = { kind: 'full', path: 'a file', detail: 'ENOSPC' } as const;

/** A member whose log begins after entry 5 while its state is empty, as after a power cut between two steps. */
function stateBehind(): ReplicaBench {
  const bench = ReplicaBench.opened();
  bench.core.answer = (input) =>
    input.kind === 'tick'
      ? [
          {
            kind: 'write',
            ticket: ticket(1),
            records: [{ kind: 'snapshot', meta: bench.core.snapshotMeta(logIndex(5)) }],
          },
        ]
      : [];
  bench.replica.tick();
  bench.settle();
  return bench;
}

test('a state below the log without a snapshot file between is refused, and the error says what to do', () => {
  const bench = stateBehind();
  bench.disk.crash();
  const result = new ReplicaBench(bench.disk).open();
  assert(!result.ok);
  assert.deepEqual(result.error, { kind: 'stateBehindLog', stateIndex: 0, logBeginsAfter: 5 });
  assert.match(describeJournalError(result.error), /log begins after entry 5.*synod rebuild/);
});

test('pitfall 27 after a power cut between the snapshot record and the restore, the start restores the file', () => {
  const bench = stateBehind();
  putSnapshot(bench, 5, ['a', 'b']);
  bench.disk.crash();
  const again = new ReplicaBench(bench.disk);
  assert(again.open().ok);
  assert.equal(again.machine.appliedIndex, 5);
  assert.deepEqual(again.machine.bodies, ['a', 'b']);
});

test('P14 a complete file that the log does not know of is ignored, so that the state stays behind the log', () => {
  const bench = ReplicaBench.opened();
  putSnapshot(bench, 7, ['x']);
  bench.disk.crash();
  const again = new ReplicaBench(bench.disk);
  assert(again.open().ok);
  assert.deepEqual([again.machine.restores, again.machine.appliedIndex], [0, 0]);
});

test('pitfall 22 entries that the state already holds are skipped', () => {
  const bench = stateBehind();
  putSnapshot(bench, 5, ['x']);
  bench.disk.crash();
  const again = new ReplicaBench(bench.disk);
  assert(again.open().ok);
  again.core.answer = (input) => (input.kind === 'tick' ? [{ kind: 'apply', entries: entries(1, 6) }] : []);
  again.replica.tick();
  assert.equal(again.machine.gaps, 0);
  assert.equal(again.machine.appliedIndex, 6);
});

test('a file made for other members is not restored if the log begins below it', () => {
  const bench = ReplicaBench.opened();
  bench.core.answer = (input) =>
    input.kind === 'tick'
      ? [
          {
            kind: 'write',
            ticket: ticket(1),
            records: entries(1, 9).map((entry) => ({ kind: 'entry', entry })),
          },
        ]
      : [];
  bench.replica.tick();
  putSnapshot(bench, 7, ['x']);
  bench.settle();
  bench.disk.crash();
  const again = new ReplicaBench(bench.disk);
  assert(again.open().ok);
  assert.deepEqual([again.machine.restores, again.machine.appliedIndex], [0, 0]);
});

test('a damaged snapshot file does not cost the state, and no file above the beginning of the log replaces it', () => {
  const bench = stateBehind();
  putSnapshot(bench, 9, ['received before the log recorded it']);
  const rotten = putSnapshot(bench, 5, ['rotten']);
  bench.disk.corrupt(rotten, bench.disk.size(rotten)! - 30);
  bench.disk.crash();
  const again = new ReplicaBench(bench.disk);
  const result = again.open();
  assert(!result.ok);
  assert.deepEqual(result.error, { kind: 'stateBehindLog', stateIndex: 0, logBeginsAfter: 5 });
  assert.equal(again.machine.restores, 0);
});

test('a state without a journal is refused, and no new journal is created', () => {
  const bench = stateBehind();
  putSnapshot(bench, 5, ['a', 'b']);
  bench.disk.crash();
  const again = new ReplicaBench(bench.disk);
  assert(again.open().ok);
  const bare = new ReplicaBench(new MemoryDisk(), again.machine);
  for (let attempt = 1; attempt <= 2; attempt++) {
    const result = bare.open();
    assert(!result.ok);
    assert.deepEqual(result.error, { kind: 'journalMissing', stateIndex: 5 });
    assert.match(describeJournalError(result.error), /its journal is gone.*Put the journal's files back/);
  }
  assert.deepEqual(bare.disk.list('journal'), []);
});

test('K9 a member without a state does not restore its own file, which may be as wrong as the lost state', () => {
  const bench = stateBehind();
  putSnapshot(bench, 5, ['a', 'b']);
  bench.disk.crash();
  const again = new ReplicaBench(bench.disk);
  assert(again.open({ awaitsState: true }).ok);
  assert.deepEqual([again.machine.restores, again.machine.appliedIndex], [0, 0]);
});

test('unfinished files of an earlier start are removed', () => {
  const bench = ReplicaBench.opened();
  bench.disk.create(PART, 10, () => {});
  bench.disk.settle();
  bench.disk.crash();
  assert(new ReplicaBench(bench.disk).open().ok);
  assert.deepEqual(bench.disk.list('snapshot'), []);
});

test('recovery reports entries, torn bytes and time', () => {
  const bench = ReplicaBench.opened();
  assert.deepEqual(bench.events, [
    { kind: 'recovered', entries: 0, lastIndex: 0, tornBytes: 0, milliseconds: 0 },
  ]);
});

test('the recovered last index is the highest, in whatever order Paxos wrote its slots', () => {
  const identity = { ...IDENTITY, protocol: 'paxos' as const };
  const bench = ReplicaBench.opened({ identity });
  bench.cause({ kind: 'write', ticket: ticket(1), records: [entryRecord(9, 1), entryRecord(2, 1)] });
  bench.settle();
  const again = new ReplicaBench(bench.disk);
  again.open({ identity });
  assert.partialDeepStrictEqual(again.events, [{ kind: 'recovered', lastIndex: 9 }]);
});

test('a state that has reached the beginning of the log is not restored again, from a file or from a kept store', (t) => {
  ToyMachine.hasStreams = true;
  t.after(() => Object.assign(ToyMachine, { hasStreams: false }));
  const bench = stateBehind();
  putSnapshot(bench, 5, ['a']);
  const again = new ReplicaBench(bench.disk);
  again.machine.apply(entries(1, 5));
  again.machine.kept.set(5, []);
  assert(again.open().ok);
  assert.deepEqual([again.machine.restores, again.machine.kept.size], [0, 0]);
});

test('a restore that fails at the start is reported as a failure of the disk, or as damage', (t) => {
  const errorOf = (beginRestore: () => StateRestore) => {
    const bench = stateBehind();
    putSnapshot(bench, 5, ['a']);
    const again = new ReplicaBench(bench.disk);
    t.mock.method(again.machine, 'beginRestore', beginRestore);
    const result = again.open();
    return result.ok ? undefined : result.error.kind;
  };
  const fullDisk = (): never => {
    throw new DiskFailure(FULL);
  };
  assert.equal(errorOf(fullDisk), 'disk');
  assert.equal(
    errorOf(() => ({ write() {}, finish: (done) => done(new Error('bad')), abort() {} })),
    'damaged',
  );
});

test("another member's journal, and an unfinished file that cannot be removed, keep a replica from opening", (t) => {
  const bench = ReplicaBench.opened();
  const identity = { ...IDENTITY, memberId: PEER };
  assert.partialDeepStrictEqual(new ReplicaBench(bench.disk).open({ identity }), {
    error: { kind: 'wrongMember' },
  });
  bench.disk.create(PART, 0, () => {});
  bench.disk.settle();
  const remove = bench.disk.remove.bind(bench.disk);
  t.mock.method(bench.disk, 'remove', (path: string, done: DiskCallback) =>
    path === PART ? done(FULL) : remove(path, done),
  );
  assert.deepEqual(new ReplicaBench(bench.disk).open(), { ok: false, error: { kind: 'disk', error: FULL } });
});

test('a bug at the start is not reported as a failure of the disk', (t) => {
  ToyMachine.hasStreams = true;
  t.after(() => Object.assign(ToyMachine, { hasStreams: false }));
  const [listing, discarding] = [new ReplicaBench(), new ReplicaBench()];
  listing.machine.apply(entries(1, 1));
  t.mock.method(listing.disk, 'list', () => assert.fail('a bug'));
  t.mock.method(discarding.machine.streams!, 'discard', () => assert.fail('a bug'));
  for (const bench of [listing, discarding]) assert.throws(() => bench.open(), /a bug/);
});

test('a journal directory that cannot be listed is a failure of the disk, and not a lost journal', (t) => {
  const bench = ReplicaBench.opened();
  bench.machine.apply(entries(1, 2));
  t.mock.method(bench.disk, 'list', () => {
    throw new DiskFailure(FULL);
  });
  assert.deepEqual(new ReplicaBench(bench.disk, bench.machine).open(), {
    ok: false,
    error: { kind: 'disk', error: FULL },
  });
});

test('a kept store that cannot be read is a failure of the disk, and not a state behind the log', (t) => {
  ToyMachine.hasStreams = true;
  t.after(() => Object.assign(ToyMachine, { hasStreams: false }));
  const again = new ReplicaBench(stateBehind().disk);
  t.mock.method(again.machine.kept, 'get', () => {
    throw new DiskFailure(FULL);
  });
  assert.deepEqual(again.open(), { ok: false, error: { kind: 'disk', error: FULL } });
});
