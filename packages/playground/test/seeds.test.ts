/** A seed's link opens the worlds of `synod sim`, and watching them changes nothing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { raftUnderTest, replayFragment, runSeed, runSideBySide } from '@synod/simulator';
import { SIDES } from '../src/engine/lineups.ts';
import { SeedTimeline } from '../src/engine/seed-timeline.ts';
import { readSeedLink } from '../src/links/seed-link.ts';

const QUERIES = [
  'protocol=both&seed=14',
  'protocol=raft&seed=3&members=4&timing=asynchronous&faults=crash,cut,wipe&keep=1,2,3',
  'protocol=paxos&seed=2&mutant=two-values-at-one-ballot',
  'protocol=paxos&seed=1&faults=none&mutant=apply-skips-a-slot&keep=none',
];

for (const query of QUERIES)
  test(`${query} ends as in the simulator, although it is watched in pieces`, () => {
    const choice = readSeedLink(query);
    assert.equal(replayFragment(choice), `#/seed?v=1&${query}`);
    const timeline = new SeedTimeline(choice);
    while (!timeline.isOver) {
      timeline.moveTo(timeline.nowMs + 77.7);
      for (const cluster of timeline.clusters)
        for (const { place, lastIndex } of cluster.members) cluster.cell(place, lastIndex);
    }
    const { reports, failure } = runSideBySide(
      choice.seed,
      SIDES[choice.protocol].map(({ protocol }) => protocol),
      choice,
    );
    assert.deepEqual(
      timeline.clusters.map(({ world }) => world.trace.digest()),
      reports.map(({ traceHash }) => traceHash),
    );
    assert.equal(timeline.failure()?.message, failure?.message);
  });

test('printing the trace does not change its hash', () => {
  const options = { protocol: raftUnderTest };
  assert.equal(runSeed(14, { ...options, listener: () => {} }).traceHash, runSeed(14, options).traceHash);
});

test('a wrong link is refused with its cause', () => {
  assert.throws(() => readSeedLink('mutant=apply-skips-a-slot'), /no planted bug .* for raft/);
  assert.throws(() => readSeedLink('faults=crsh'), /Use one of: crash/);
  assert.throws(() => readSeedLink('members=1000'), /from 1 to 9/);
});
