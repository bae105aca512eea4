/** Work that touches a whole keyspace: a sweep, a hash and a start. */
import assert from 'node:assert/strict';
import { key, MemoryBackend, putCommand, revision, TABLE } from '@synod/coordination';
import { placeOfRowKey } from '@synod/coordination/keyspace/row.ts';
import { IndexSaver } from '@synod/coordination/member/index-saver.ts';
import { SHIPPED_PACES } from '@synod/coordination/member/paces.ts';
import { MachineUnderTest } from '../../../coordination/test/machine/machine-under-test.ts';
import type { CostRow } from '../row.ts';

const STEP_ROWS = 100;
const ROWS_A_PAGE = 10;

/** Updates the keys in a scattered order, one in each revision. */
function updated(keys: number, updates: number, subject = new MachineUnderTest()): MachineUnderTest {
  for (let at = 0; at < updates; at++)
    subject.run(putCommand(key(`key/${(at * 7_919) % keys}`), Uint8Array.of(1)));
  return subject;
}

function compacted(subject: MachineUnderTest): MachineUnderTest {
  subject.run({ module: 'keyspace', kind: 'compact', revision: subject.machine.revision });
  return subject;
}

export const ROWS: readonly CostRow[] = [
  {
    name: 'compaction: a commit after each step',
    of: 'updates of 200 keys',
    n: 1_000,
    run(n, meter) {
      const { machine, backend } = compacted(updated(200, n));
      const pages = new Set<string>();
      let step = 0;
      backend.remove = (_, row) =>
        pages.add(`${step} ${Math.floor(placeOfRowKey(row).revision / ROWS_A_PAGE)}`);
      while (machine.sweep(STEP_ROWS)) step++;
      assert.equal(machine.tally.rowsCompacted, n - 200);
      meter.note('pages written for 100 pages', Math.round((100 * pages.size * ROWS_A_PAGE) / (n - 200)));
    },
  },
  {
    name: 'compaction: the longest step',
    of: 'revisions of one key',
    n: 1_000,
    async run(n, meter) {
      const { machine, backend } = compacted(updated(1, n));
      backend.remove = () => {};
      await meter.longestTurn(() => machine.sweep(STEP_ROWS));
      assert.equal(machine.tally.rowsCompacted, n - 1);
    },
  },
  {
    name: 'hash: the longest step',
    of: 'revisions of one key',
    n: 1_000,
    async run(n, meter) {
      const hash = updated(1, n).machine.beginHash(revision(0));
      assert.ok(!('kind' in hash));
      await meter.longestTurn(() => hash.step(STEP_ROWS) === 'more');
    },
  },
  {
    name: 'start: 50 puts after the index was saved',
    of: 'keys',
    n: 1_000,
    grows: ['steps'],
    async run(n, meter) {
      const subject = updated(n, n, new MachineUnderTest(new MemoryBackend()));
      const paces = { ...SHIPPED_PACES, savedIndexRowsMin: 1 };
      new IndexSaver({ ...subject, clock: { nowMs: () => 0 }, paces }).tick();
      const { backend } = updated(n, 50, subject);
      const pieces = [...backend.cache.read()];
      backend.cache.read = () => pieces;
      subject.machine.persist(assert.ifError);
      const scan = backend.scan.bind(backend);
      let rows = 0;
      backend.scan = function* (table, options) {
        for (const row of scan(table, options)) {
          if (table === TABLE.revisions) rows++;
          yield row;
        }
      };
      await meter.steps(() => subject.reopen());
      assert.equal(subject.machine.keyCount, n);
      meter.note('rows read', rows);
    },
  },
];
