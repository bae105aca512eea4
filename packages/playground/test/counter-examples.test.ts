/** The lessons of "Why this rule?", and the links of counter-examples. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runFragment } from '@synod/simulator/explorer/counter-example.ts';
import { StateSearch } from '@synod/simulator/explorer/search.ts';
import { readRunLink } from '../src/links/run-link.ts';
import { setupOf } from '../src/stories/lesson-setup.ts';
import { RULE_LESSONS } from '../src/stories/rule-lessons.ts';

for (const lesson of RULE_LESSONS)
  test(`a write is lost without the rule "${lesson.rule}", and a link replays the loss`, () => {
    const setup = setupOf(lesson, false);
    const steps = new StateSearch(setup).advance().counterExample!;
    const { frames } = readRunLink(runFragment(setup, steps).replace('#/run', ''));
    assert.match(frames[steps.length]!.failure!, /^A write is lost/);
  });

test('a wrong link says what is wrong', () => {
  assert.throws(() => readRunLink('?scenario=raft'), /no scenario “raft”/);
  assert.throws(
    () => readRunLink('?scenario=raft/rivals&mutant=own-value-first'),
    /no planted bug “own-value-first” for raft/,
  );
  assert.throws(
    () => readRunLink(`?scenario=raft/rivals&steps=${'0-campaign.'.repeat(201)}`),
    /at most 200 steps/,
  );
  for (const step of [
    '0-append-1',
    '0-voteRequest-1-zzz',
    '2-campaign',
    '9-crash',
    '0-constructor',
    '012-settle',
    '0-heal',
    '-',
  ])
    assert.throws(
      () => readRunLink(`?scenario=raft/rivals&steps=0-campaign.${step}`),
      /cannot happen at this point/,
      step,
    );
});
