/** A few small scenarios, and the verdicts of a search. `npm run explore` exhausts the whole table. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SynodAcceptor, type SynodPrepare } from '@synod/consensus/paxos/synod.ts';
import { replay, transcriptOf } from '../../src/explorer/counter-example.ts';
import type { ExplorerSetup } from '../../src/explorer/model.ts';
import { mutantNamed, scenarioThatFinds } from '../../src/explorer/planted-bugs.ts';
import { DEEP_SCENARIOS, SCENARIOS, scenarioNamed } from '../../src/explorer/scenarios.ts';
import { explore, StateSearch } from '../../src/explorer/search.ts';

const resultOf = (setup: ExplorerSetup) => [...explore(setup, Infinity)].at(-1)!;
const planted = (name: string) => ({ scenario: scenarioThatFinds(name), mutant: mutantNamed(name) });

for (const name of ['raft/pull-conflict', 'raft/unaware-voter', 'paxos/two-voters', 'paxos/conflicts'])
  test(`every state of ${name} keeps the rules`, () => {
    assert.equal(
      resultOf({ scenario: scenarioNamed(name)! }).verdict,
      'exhausted',
      `see npm run explore -- ${name}`,
    );
  });

test('every scenario starts, and is unfinished while states wait', () => {
  for (const scenario of [...SCENARIOS, ...DEEP_SCENARIOS]) {
    assert.ok(scenario.reaches.length > 0, scenario.name);
    assert.equal(new StateSearch({ scenario }).advance(1).verdict, 'unfinished', scenario.name);
  }
});

test('a search is empty if a cap keeps it from what it must reach', () => {
  const { verdict, unreached, cut } = resultOf({
    scenario: { ...scenarioNamed('raft/hand-over')!, caps: { round: 1 }, heals: [] },
  });
  assert.equal(verdict, 'empty');
  assert.deepEqual(unreached, ['m1 acts on timeoutNow', 'm0 applies b1']);
  assert.ok(cut['round']! > 0);
});

test('a budget that is mistyped or never used is no pass', () => {
  const withBudget = (name: string, times = 1) =>
    resultOf({ scenario: { ...scenarioNamed('raft/takeover')!, budgets: { [name]: times }, reaches: [] } });
  for (const name of ['crash', '3-crash', '0-campain', '0-transfer-7'])
    assert.throws(() => withBudget(name), /must name members/);
  assert.throws(() => withBudget('0-tick', 8), /at most 7 each/);
  assert.deepEqual(withBudget('1-propose').unreached, ['1-propose']);
});

test('a counter-example reads as a story', () => {
  const setup = { ...planted('half-for-a-majority'), seeksLostWrite: true };
  assert.deepEqual(transcriptOf(replay(setup, resultOf(setup).counterExample!)), [
    ' 0  m0 leads, and all members follow it.',
    ' 1  m0 gets a write from a client.',
    '      m0 proposes a1',
    '      m0 has a1 on disk',
    '      m0 applies a1 and acknowledges it',
    '      m0 sends accept',
    ' 2  m1 times out and campaigns.',
    '      m1 is candidate in ballot 2.1',
    '      m1 is leader in ballot 2.1',
    '      m1 sends prepare and heartbeat',
    ' 3  m1 gets a write from a client.',
    '      m1 proposes b1',
    '      m1 has b1 on disk',
    '      m1 applies b1 and acknowledges it',
    '      m1 sends accept',
    'Broken: A write is lost: a1 was applied at index 1 and acknowledged. Now b1 is applied in its place',
  ]);
});

test('the first search writes out the replies that its run needs, in case the second one does not finish', () => {
  const setup = planted('pulled-not-written');
  const steps = new StateSearch(setup).advance().counterExample!;
  assert.ok(steps.some((step) => step.includes('pullRequest')));
  assert.match(replay(setup, steps).at(-1)!.failure!, /the log equals the disk/);
});

test('an acceptor of single-decree Paxos that hides its value is found', ({ mock }) => {
  const { receivePrepare } = SynodAcceptor.prototype;
  mock.method(
    SynodAcceptor.prototype,
    'receivePrepare',
    function (this: SynodAcceptor, prepare: SynodPrepare) {
      const promise = receivePrepare.call(this, prepare);
      return promise && { ...promise, accepted: undefined };
    },
  );
  const setup = { scenario: scenarioNamed('single-decree/crash')! };
  assert.match(
    replay(setup, resultOf(setup).counterExample!).at(-1)!.failure!,
    /a1 is committed at index 1, but/,
  );
});
