/** No reduction changes what a search reaches. Each is switched off in turn, and all are compared with a plain search on fresh cores. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Fingerprints } from '../../src/explorer/fingerprint.ts';
import { type ExploredMember, type ExplorerSetup, isLinkCut } from '../../src/explorer/model.ts';
import { mutantNamed, scenarioThatFinds } from '../../src/explorer/planted-bugs.ts';
import { ExplorerRun, offersOf, stepName } from '../../src/explorer/run.ts';
import { scenarioNamed } from '../../src/explorer/scenarios.ts';
import { explore, REDUCTIONS, StateSearch } from '../../src/explorer/search.ts';
import { Numbering } from '../../src/explorer/tables.ts';

/** Gives equal members one number. */
function numbering(isReduced: boolean): (member: ExploredMember) => number {
  const fingerprints = new Fingerprints({ skipCaches: isReduced, relativeTickets: isReduced });
  const numbers = new Numbering();
  return (member) => numbers.numberOf(fingerprints.of(member), () => {});
}
const reduced = numbering(true);
const whole = numbering(false);

function search(setup: ExplorerSetup, reductions = REDUCTIONS) {
  const search = new StateSearch(setup, reductions);
  const { states, counterExample } = search.advance();
  assert.equal(counterExample, undefined);
  return {
    states,
    situations: new Set(search.situationsFound(reduced).map((situation) => JSON.stringify(situation))),
  };
}

/** Replays every run from its start. It has no cache of steps, and merges only states that are equal in every field. */
function plainSearch(setup: ExplorerSetup) {
  const { scenario } = setup;
  const situations = new Set<string>();
  const seen = new Set<string>();
  const queue = [{ steps: [] as string[], left: Object.values(scenario.budgets) }];
  for (const { steps, left } of queue) {
    const run = new ExplorerRun(setup);
    run.playScript();
    try {
      for (const step of steps) run.take(step);
    } catch {
      return { shortest: steps.length };
    }
    const { members, history, network } = run;
    const messages = [
      ...new Set(network.filter((sent) => !isLinkCut(scenario, sent)).map((sent) => stepName(sent.to, sent))),
    ].sort();
    const state = JSON.stringify([members.map(whole), history, left, messages]);
    if (seen.has(state)) continue;
    seen.add(state);
    situations.add(JSON.stringify({ history, members: members.map(reduced) }));
    for (const message of messages) queue.push({ steps: [...steps, message], left });
    for (const [place, member] of members.entries())
      for (const { move, budget } of offersOf(scenario, member, place)) {
        const rest = left.map((count, at) => (at === budget ? count - 1 : count));
        if (!rest.includes(-1)) queue.push({ steps: [...steps, stepName(place, move)], left: rest });
      }
  }
  return { situations };
}

const PROTOCOLS = ['raft', 'paxos'] as const;

test('without one reduction after the other, a search has ever more states and the same situations', () => {
  const scenarios = PROTOCOLS.flatMap((protocol) =>
    ['unsynced-conflict', 'repeated-read', 'second-voter'].map((name) => ({
      ...scenarioNamed(`${protocol}/${name}`)!,
      heals: [],
    })),
  );
  const reductions = { ...REDUCTIONS };
  const searchAll = () => scenarios.map((scenario) => search({ scenario }, reductions));
  let before = searchAll();
  for (const reduction of Object.keys(REDUCTIONS).reverse()) {
    Object.assign(reductions, { [reduction]: false });
    const without = searchAll();
    for (const [at, { name }] of scenarios.entries())
      assert.deepEqual(without[at]!.situations, before[at]!.situations, `${name} without ${reduction}`);
    assert.ok(
      without.some(({ states }, at) => states > before[at]!.states),
      reduction,
    );
    before = without;
  }
});

for (const protocol of PROTOCOLS) {
  test(`${protocol}: a plain search reaches the same situations`, () => {
    const scenario = {
      name: 'pair',
      protocol,
      members: 2,
      reaches: [],
      slowDisks: '1',
      budgets: { '0-campaign': 1, '0-propose': 1, '1-crash': 1 },
    };
    const { situations } = search({ scenario });
    assert.ok(situations.size > 20);
    assert.deepEqual(plainSearch({ scenario }).situations, situations);
  });
}

for (const name of ['older-terms-counted', 'pulled-not-written', 'own-value-first'])
  test(`a plain search finds no shorter run for ${name}`, () => {
    const setup = { scenario: scenarioThatFinds(name), mutant: mutantNamed(name) };
    assert.equal([...explore(setup, Infinity)].at(-1)!.counterExample!.length, plainSearch(setup).shortest);
  });
