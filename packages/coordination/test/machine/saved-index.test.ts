/** S13: a start from the saved index gives the same machine as a start from all rows. */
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
} from '@synod/coordination';
import fc from 'fast-check';
import { keyspaceModule } from '../../src/keyspace/keyspace-module.ts';
import { IndexSaver } from '../../src/member/index-saver.ts';
import { EVERYTHING } from '../keys/keyspace/everything.ts';
import { MachineUnderTest } from './machine-under-test.ts';

const LEASE = leaseId('0000000000000001');
const GRANT = { module: 'leases', kind: 'grant', id: LEASE, ttlSeconds: 10 } as Command;
const REVOKE = { module: 'leases', kind: 'revoke', id: LEASE, cause: 'asked' } as Command;
const put = (place: number, lease = NO_LEASE) =>
  putCommand(key(`k${place}`), Uint8Array.of(place), { lease });
const deletion = (from: string, to?: string) =>
  ({ module: 'keyspace', kind: 'deleteRange', span: { from, to }, previous: false }) as Command;

/** Commits and the steps of a save run only when `work` says so. */
class Saving {
  private readonly jobs: (() => void)[] = [];
  readonly subject = new MachineUnderTest(new MemoryBackend((job) => this.jobs.push(job)), {
    ...APPLY_LIMITS,
    keysATurn: 3,
  });
  private saver = this.newSaver();
  private nowMs = 0;

  work(jobs: number, afterMs = 60_000): void {
    this.nowMs += afterMs;
    this.saver.tick();
    for (let job = 0; job < jobs; job++) this.jobs.shift()?.();
  }

  compact(back: number, rows: number): void {
    const { machine } = this.subject;
    this.subject.run({
      module: 'keyspace',
      kind: 'compact',
      revision: revision(Math.max(0, machine.revision - back)),
    });
    machine.sweep(rows);
  }

  /** @returns whether the start has used the saved index */
  restartAndCompare(): boolean {
    const { subject } = this;
    subject.backend.crash();
    subject.reopen();
    const plain = subject.backend.copy();
    plain.cache.discard();
    assert.deepEqual(factsOf(subject), factsOf(new MachineUnderTest(plain)));
    assert.equal(subject.machine.indexSaving.rowCount, subject.revisionRows());
    const isUsed = subject.machine.indexSaving.savedRowCount > 0;
    subject.crash();
    this.saver = this.newSaver();
    return isUsed;
  }

  private newSaver(): IndexSaver {
    const paces = { savedIndexBackOffMs: 60_000, savedIndexRowsMin: 1, sweepRowsATurn: 1 };
    return new IndexSaver({ ...this.subject, clock: { nowMs: () => this.nowMs }, paces });
  }
}

function factsOf({ machine }: MachineUnderTest) {
  const { index } = machine.state(keyspaceModule)['store'];
  const entries = Array.from(index.entries({ from: key(''), to: ALL_AFTER }), (entry) => [
    entry.key,
    entry.createRevision,
    Array.from({ length: entry.changeCount }, (_, at) => entry.changeNumbered(at)),
  ]);
  return [
    entries,
    index.withHistoryCount,
    machine.range(EVERYTHING),
    machine.leaseKeys(LEASE),
    machine.stateHash(),
  ];
}

test('keys change, are compacted and lose their power while the index is saved', () => {
  const place = fc.nat(14);
  const step = fc.oneof(
    {
      weight: 8,
      arbitrary: fc.tuple(place, fc.constantFrom(NO_LEASE, LEASE)).map(([at, lease]) => put(at, lease)),
    },
    { weight: 2, arbitrary: place.map((at) => deletion(`k${at}`)) },
    fc.constantFrom(REVOKE, deletion('k1', 'k7'), 'restart' as const),
    fc.tuple(fc.nat(5), fc.constantFrom(0, 5, 1_000, 1_000)),
  );
  let uses = 0;
  fc.assert(
    fc.property(fc.array(fc.tuple(step, fc.nat(3)), { minLength: 80, maxLength: 80 }), (steps) => {
      const saving = new Saving();
      for (const [what, jobs] of steps) {
        saving.subject.run(GRANT);
        if (what === 'restart') uses += Number(saving.restartAndCompare());
        else if (Array.isArray(what)) saving.compact(...what);
        else saving.subject.runInTurns(what, () => saving.work(1));
        saving.subject.machine.sweep(3);
        saving.work(jobs);
      }
      uses += Number(saving.restartAndCompare());
    }),
    { seed: 1, numRuns: 100 },
  );
  assert.ok(uses > 40, `${uses}`);
});

test('a compaction removes the saved index, and the next one is saved after its sweep', () => {
  const saving = new Saving();
  const isSaved = () => [...saving.subject.backend.cache.read()].length > 0;
  for (let at = 0; at < 20; at++) saving.subject.run(put(at % 5));
  saving.work(100);
  assert.ok(isSaved());
  saving.compact(0, 20);
  saving.work(100);
  assert.ok(!isSaved());
  saving.subject.machine.sweep(100);
  saving.work(100);
  assert.ok(saving.restartAndCompare());
});

test('no index is saved between frequent compactions', (t) => {
  const saving = new Saving();
  const saves = t.mock.method(saving.subject.backend.cache, 'save');
  const savesIn = (seconds: number, compactsEvery: number): number => {
    saves.mock.resetCalls();
    for (let second = 0; second < seconds; second++) {
      saving.subject.run(put(1));
      if (second % compactsEvery === 0) saving.compact(0, 1_000);
      saving.work(1_000, 1_000);
    }
    return saves.mock.callCount();
  };
  for (let at = 0; at < 1_000; at++) saving.subject.run(put(at));
  assert.deepEqual([savesIn(600, 5), savesIn(600, 120)], [1, 5]);
});
