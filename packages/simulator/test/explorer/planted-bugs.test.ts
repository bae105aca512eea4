/** The explorer finds every planted bug of the cores. `npm run explore` shows that the same scenarios are clean without them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replay } from '../../src/explorer/counter-example.ts';
import { CORE_MUTANTS, scenarioThatFinds } from '../../src/explorer/planted-bugs.ts';
import { SCENARIOS } from '../../src/explorer/scenarios.ts';
import { StateSearch } from '../../src/explorer/search.ts';

const ONLY_STOP_PROGRESS = [
  'in-flight-leaks',
  'state-not-counted-on',
  'learner-refuses-to-vote',
  'pre-vote-hides-the-term',
  'duelling-proposers',
  'content-for-ever',
  'lost-accepts-stay-lost',
];

for (const mutant of CORE_MUTANTS)
  test(`${mutant.name} is found, and breaks a rule on fresh cores`, () => {
    const setup = { scenario: scenarioThatFinds(mutant.name), mutant };
    assert.ok(SCENARIOS.includes(setup.scenario));
    const steps = new StateSearch(setup).advance().counterExample ?? [];
    assert.ok(steps.length > 0, 'the search finds it, not the script');
    assert.equal(steps.at(-1)!.endsWith('-heal'), ONLY_STOP_PROGRESS.includes(mutant.name));
    assert.match(replay(setup, steps)[steps.length]!.failure!, /^[RPS]\d|^it must hold/);
  });
