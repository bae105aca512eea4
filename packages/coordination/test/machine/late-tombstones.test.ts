/** S11: a machine that writes the rows of large deletions late cannot be told from one that writes them at once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ALL_AFTER,
  APPLY_LIMITS,
  type Command,
  key,
  leaseId,
  MemoryBackend,
  NO_LEASE,
  putCommand,
  revision,
  TABLE,
} from '@synod/coordination';
import fc from 'fast-check';
import { WatchHub } from '../../src/watches/watch-hub.ts';
import { EVERYTHING } from '../keys/keyspace/everything.ts';
import { MachineUnderTest } from './machine-under-test.ts';

/** Enough for several blocks of the index. */
const KEYS = 400;
const LEASE = leaseId('0000000000000001');
const NO_LIMITS = { rowsMax: 10_000, bytesMax: 1_000_000, changesMax: 10_000 };

const keyAt = (place: number) => key(`k${`${place}`.padStart(3, '0')}`);
const put = (place: number, lease = NO_LEASE) => putCommand(keyAt(place), Uint8Array.of(place), { lease });
const spanOf = (from: number, count: number) => ({
  from: keyAt(from),
  to: from + count > KEYS ? ALL_AFTER : keyAt(from + count),
});
const deletion = (span: ReturnType<typeof spanOf>) =>
  ({ module: 'keyspace', kind: 'deleteRange', span, previous: false }) as const;
const transaction = (success: unknown[]) =>
  ({ module: 'keyspace', kind: 'transaction', compares: [], success, failure: [] }) as Command;
const fill = (from: number, count: number, step = 1, lease = NO_LEASE) =>
  transaction(Array.from({ length: count }, (_, at) => put(from + step * at, lease)));
const GRANT = { module: 'leases', kind: 'grant', id: LEASE, ttlSeconds: 10 } as Command;
const REVOKE = { module: 'leases', kind: 'revoke', id: LEASE, cause: 'asked' } as Command;

function filled(isLate: boolean): MachineUnderTest {
  const subject = new MachineUnderTest(new MemoryBackend(), { ...APPLY_LIMITS, keysATurn: 20 });
  if (isLate) subject.machine.deferRows(() => {});
  subject.run(GRANT);
  subject.run(fill(0, KEYS / 2, 2));
  return subject;
}

test('reads, results, history and rows are the same whenever the rows are written', () => {
  const place = fc.nat(KEYS);
  const span = fc.tuple(place, place).map(([from, count]) => spanOf(from, count));
  const command = fc.oneof(
    fc.tuple(place, fc.constantFrom(NO_LEASE, LEASE)).map(([at, lease]) => put(at, lease)),
    fc.tuple(place, fc.nat(150)).map(([from, count]) => fill(from, count)),
    fc.tuple(place, fc.nat(190), fc.nat(2)).map(([from, count, gap]) => fill(from, count, gap + 1, LEASE)),
    fc.constant(REVOKE),
    span.map(deletion),
    fc
      .tuple(place, span, place, span)
      .map(([a, b, c, d]) => transaction([put(a), deletion(b), put(c), deletion(d)])),
  );
  const step = fc.record({ command, span, back: fc.nat(3), rows: fc.constantFrom(0, 0, 1, 200) });
  fc.assert(
    fc.property(fc.array(step, { minLength: 4, maxLength: 12 }), (steps) => {
      const [late, early] = [filled(true), filled(false)];
      const same = (read: (subject: MachineUnderTest) => unknown) =>
        assert.deepEqual(read(late), read(early));
      for (const { command, span, back, rows } of steps) {
        same((subject) => [subject.run(command), subject.run(GRANT)]);
        same(({ machine }) => [machine.keyCount, machine.leaseKeys(LEASE)]);
        const at = revision(Math.max(1, early.machine.revision - back));
        same(({ machine }) => machine.range({ ...EVERYTHING, span, revision: at, limit: 3 }));
        const { events, nextSub } = late.machine.history.changesOf(at, 0, NO_LIMITS);
        assert.deepEqual(events, early.machine.history.changesOf(at, 0, NO_LIMITS).events.slice(0, nextSub));
        const { revisions, nextRevision, isLargeNext } = late.machine.history.eventsFrom(at, NO_LIMITS);
        const all = early.machine.history.eventsFrom(at, NO_LIMITS).revisions;
        assert.deepEqual(revisions, all.slice(0, nextRevision - Math.max(at, 2)));
        assert.equal(isLargeNext, nextRevision <= early.machine.revision);
        late.machine.writeRows(rows);
      }
      late.machine.writeRows(Number.POSITIVE_INFINITY);
      same(({ backend }) => [...backend.scan(TABLE.revisions, {})]);
      same((subject) => {
        subject.run({ module: 'keyspace', kind: 'compact', revision: subject.machine.revision });
        while (subject.machine.sweep(1_000));
        return [subject.revisionRows(), subject.machine.stateHash()];
      });
    }),
    { numRuns: 40 },
  );
});

test('a large deletion takes one turn, and commits and hashes wait for its rows', () => {
  const subject = filled(true);
  const { machine } = subject;
  const rows = subject.revisionRows();
  subject.runInTurns(deletion(spanOf(0, KEYS)), () => assert.fail('it has taken a second turn'));
  subject.run(put(0));
  const hash = machine.beginHash(revision(0));
  assert.ok(!('kind' in hash));
  machine.persist(() => {});
  assert.deepEqual(
    [subject.revisionRows(), machine.durableIndex, hash.step(10_000)],
    [rows + 1, 0, 'awaitsRows'],
  );
  while (machine.writeRows(1));
  assert.deepEqual([machine.durableIndex, hash.step(10_000)], [machine.appliedIndex, 'whole']);
  subject.crash();
  assert.equal(subject.machine.keyCount, 1);
});

test('the end of a large lease leaves its rows for later, and the keys between its own', () => {
  const subject = filled(true);
  const before = subject.machine.range(EVERYTHING);
  subject.run(fill(1, KEYS / 2, 2, LEASE));
  const rows = subject.revisionRows();
  subject.run(REVOKE);
  assert.equal(subject.revisionRows(), rows);
  assert.deepEqual(subject.machine.range(EVERYTHING), { ...before, revision: subject.machine.revision });
  while (subject.machine.writeRows(1));
  assert.equal(subject.revisionRows(), rows + KEYS / 2);
});

test('the watchers of a large deletion spend no turns while its rows wait for the disk', () => {
  const subject = filled(true);
  const { machine } = subject;
  const span = spanOf(0, KEYS);
  subject.run(deletion(span));
  const hub = new WatchHub(machine.history);
  const told: number[] = [];
  hub
    .openStream({ events: (_id, _at, { length }) => told.push(length), compacted() {}, progress() {} })
    .create({ id: 0, span, startRevision: machine.revision, puts: true, deletes: true, previous: false });
  hub.catchUp(10_000);
  assert.equal(hub.hasWork, false);
  machine.writeRows(Number.POSITIVE_INFINITY);
  hub.rowsWritten();
  hub.catchUp(10_000);
  assert.deepEqual(told, [KEYS / 2]);
});
