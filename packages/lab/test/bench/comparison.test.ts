/** How the comparison with etcd reads its load generator, and what it makes of the figures. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { barPicture, Figures, markdownTables } from '../../bench/comparison/figures.ts';
import { readSummary } from '../../bench/keys/etcd-tools/load-generator.ts';

const summary = (perSecond: string): string =>
  `Summary:\n  Total:\t2 secs.\n  Requests/sec:\t${perSecond}\n\n  99% in 0.004 secs.\n  99.9% in 0.5 secs.\n`;

test('the last summary counts, and a run with failed requests does not', () => {
  assert.deepEqual(readSummary(summary('5') + summary('1.5e+06')), {
    count: 3e6,
    perSecond: 1.5e6,
    p99Ms: 4,
  });
  assert.throws(
    () => readSummary(`${summary('5')}Error distribution:\n  [3]\ttoo many requests`),
    /too many requests/,
  );
  assert.throws(() => readSummary(''), /no summary/);
});

test('medians are compared with their goals, which know whether more is better', () => {
  const figures = new Figures();
  for (const [title, unit] of [
    ['puts, 1 client', '/s'],
    ['memory of a member with 100,000 keys', 'MiB'],
  ] as const) {
    const kind = { title, unit, peerName: 'etcd' };
    for (const value of [900, 20, 3]) figures.add('raft', kind, value);
    for (const value of [10, 20]) figures.add('paxos', kind, value);
    figures.add('peer', kind, 10);
  }
  const table = markdownTables(figures.medians());
  assert.ok(table.includes('| /s | 20 | 15 | 10 | 2.00 | 1.50 | 1.4 |'));
  assert.ok(table.includes('| MiB | 20 | 15 | 10 | 2.00 | 1.50 | 1, short |'));
  const [rate, , memory] = [...barPicture(figures.medians()).matchAll(/<rect x="(\d+)"/g)].map((match) =>
    Number(match[1]),
  );
  assert.ok(memory! < rate!, 'twice the memory points left, twice the rate right');
});
