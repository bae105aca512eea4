/** How the comparison with etcd reads its load generator, and what it makes of the figures. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { barPicture, Figures, markdownTable } from '../../bench/keys/etcd-tools/figures.ts';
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

test('medians are compared, and the picture knows whether more is better', () => {
  const figures = new Figures();
  for (const unit of ['/s', 'MiB'] as const) {
    const kind = { title: `in ${unit}`, unit, isInPicture: true };
    for (const value of [900, 20, 3]) figures.add('synod', kind, value);
    for (const value of [10, 20]) figures.add('synod-paxos', kind, value);
    figures.add('etcd', kind, 10);
  }
  assert.ok(markdownTable(figures.medians()).includes('| in /s | /s | 20 | 15 | 10 | 2.00 | 1.50 |'));
  const [rate, memory] = [...barPicture(figures.medians()).matchAll(/<rect x="(\d+)"/g)].map((match) =>
    Number(match[1]),
  );
  assert.ok(memory! < rate!, 'twice the memory points left, twice the rate right');
});
