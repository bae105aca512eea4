/**
 * What an entry costs in the cores alone: three of them in one process, everything delivered, durable and applied at
 * once. `node packages/consensus/bench/entry-cost.ts` prints a row for each batch size. Measures no disk and no network.
 */
import { committer } from './three-cores.ts';

const BATCHES = [1, 10, 100];
const ENTRIES_A_RUN = 2_000;
/** The best of so many runs is printed: the others were disturbed. */
const RUNS = 60;

/** Microseconds an entry, all three cores' work together. */
function measure(protocol: 'raft' | 'paxos', batch: number, encoded: boolean): number {
  const commit = committer(protocol, batch, encoded);
  let best = Number.POSITIVE_INFINITY;
  for (let run = 0; run < RUNS; run++) {
    const started = performance.now();
    commit(ENTRIES_A_RUN);
    best = Math.min(best, ((performance.now() - started) * 1000) / ENTRIES_A_RUN);
  }
  return best;
}

process.stdout.write(
  '| proposals a batch | Paxos, µs an entry | through the codec | Raft, µs an entry | through the codec |\n',
);
process.stdout.write('|---|---|---|---|---|\n');
for (const batch of BATCHES) {
  const figures = (['paxos', 'raft'] as const).flatMap((protocol) =>
    [false, true].map((encoded) => measure(protocol, batch, encoded).toFixed(2)),
  );
  process.stdout.write(`| ${[batch, ...figures].join(' | ')} |\n`);
}
