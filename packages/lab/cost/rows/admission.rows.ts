/** What admission costs clients that have done nothing wrong. Time is simulated. */
import assert from 'node:assert/strict';
import { ModelledLog } from '../../../server/test/admission/modelled-log.ts';
import { SteppedAdmission } from '../../../server/test/admission/stepped-admission.ts';
import type { CostRow } from '../row.ts';

const RUN_MS = 5_000;

export const ROWS: readonly CostRow[] = [
  {
    name: 'admission: a busy writer beside a quiet one, while every twentieth sync is slow',
    of: 'writes in flight',
    n: 100,
    async run(n, meter) {
      const log = new ModelledLog({ syncMs: (nth) => (nth % 20 === 0 ? 60 : 10) });
      log.quiet();
      const busy = log.busy(n);
      log.run(RUN_MS);
      meter.note('simulated ms for a write', (RUN_MS * n) / busy.writes);
      await meter.steps(() => log.run(RUN_MS), busy.writes);
    },
  },
  {
    name: 'admission: a quiet writer beside a flood, on a thin link',
    of: 'writes in flight',
    n: 3_000,
    run(n, meter) {
      const log = new ModelledLog({ syncMs: () => 1, writesAMs: 2 });
      const quiet = log.quiet();
      log.busy(n);
      log.run(4 * RUN_MS);
      log.run(RUN_MS);
      meter.note('simulated ms for a write', quiet.slowestMs);
    },
  },
  {
    name: 'admission: one change wakes equal queries with a small answer',
    of: 'queries',
    n: 100,
    run(n, meter) {
      const world = new SteppedAdmission();
      let [builds, answers] = [0, 0];
      function* begin() {
        builds++;
        yield* [];
        return { head: 0, last: new Uint8Array(100) };
      }
      for (let left = n; left > 0; left--) {
        const work = world.begin('a');
        work.later(() => work.build({ key: 'k', version: () => 1, begin }, () => [answers++, work.end()]));
      }
      world.turns(3);
      assert.equal(answers, n);
      meter.note('builds', builds);
    },
  },
];
