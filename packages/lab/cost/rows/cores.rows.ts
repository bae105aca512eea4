/** What an entry costs in three cores of consensus together. */
import assert from 'node:assert/strict';
import { committer } from '../../../consensus/bench/three-cores.ts';
import type { CostRow } from '../row.ts';

const BATCH = 100;

export const ROWS: readonly CostRow[] = (['raft', 'paxos'] as const).map((protocol) => ({
  name: `cores: an entry of ${protocol} in a batch of ${BATCH}`,
  of: 'entries',
  n: 4_000,
  async run(n, meter) {
    const commit = committer(protocol, BATCH, false);
    await meter.steps(() => assert.ok(commit(n) >= n), n);
    meter.note('look-ups in maps', lookUpsOf(() => commit(n)) / n);
  },
}));

/** A look-up is native code, so it takes no step. */
function lookUpsOf(work: () => void): number {
  const { get } = Map.prototype;
  let count = 0;
  Map.prototype.get = function (key) {
    count++;
    return get.call(this, key);
  };
  try {
    work();
  } finally {
    Map.prototype.get = get;
  }
  return count;
}
