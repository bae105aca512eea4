/** What a follower knows of its peers' versions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memberId } from '@synod/consensus';
import { ObserverRegistrar } from '../../src/service/observers/observer-registrar.ts';
import type { CallOutcome } from '../../src/service/peer-calls.ts';
import { VersionAgreement, type VersionAgreementParts } from '../../src/service/version-agreement.ts';

test('S9 a follower can ask for votes right after the first raise of the cluster version', () => {
  const [self, peer] = [memberId('a'), memberId('b')];
  const machine = { clusterVersion: 1, modules: { version: 3 } };
  const questions: ((outcome: CallOutcome) => void)[] = [];
  const membership = { voters: [self, peer], outgoingVoters: [], learners: [] };
  const agreement = new VersionAgreement({
    self,
    machine,
    replica: { status: () => ({ role: 'follower', membership }) },
    calls: { serve: () => {}, call: (...given: never[]) => questions.push(given[3]!) },
    reaches: () => true,
    roundTicks: 10,
    admitted: () => {},
  } as unknown as VersionAgreementParts);
  agreement.tick();
  for (const answer of questions) answer({ kind: 'answered', payload: Uint8Array.of(3) });
  machine.clusterVersion = 3;
  assert.ok(agreement.admits(peer));
});

test('S9 a group whose hosts are upgraded waits for the version of group 0', () => {
  const self = memberId('a');
  const membership = { voters: [self], outgoingVoters: [], learners: [] };
  const raised: number[] = [];
  let versionMax = 8;
  const agreement = new VersionAgreement({
    self,
    machine: { clusterVersion: 8, modules: { version: 9 } },
    replica: { status: () => ({ role: 'leader', membership }) },
    calls: { serve: () => {} },
    versionMax: () => versionMax,
    roundTicks: 1,
    isInTrial: () => false,
    submit: ({ version }: { version: number }) => raised.push(version),
  } as unknown as VersionAgreementParts);
  agreement.tick();
  assert.equal(raised.length, 0);
  versionMax = 9;
  agreement.tick();
  assert.deepEqual(raised, [9]);
});

/** A leader of release 12, with one peer that gives this answer. */
function leaderInTrial(clusterVersion: number, trialLeftMs: number, answer: number[] | undefined) {
  const [self, peer] = [memberId('a'), memberId('b')];
  const membership = { voters: [self, peer], outgoingVoters: [], learners: [] };
  const raised: number[] = [];
  const call = (...given: ((outcome: CallOutcome) => void)[]) =>
    answer && given[3]!({ kind: 'answered', payload: Uint8Array.from(answer) });
  const agreement = new VersionAgreement({
    self,
    machine: { clusterVersion, modules: { version: 12 } },
    replica: { status: () => ({ role: 'leader', membership }) },
    calls: { serve: () => {}, call },
    reaches: () => true,
    isInTrial: () => trialLeftMs > 0,
    roundTicks: 1,
    admitted: () => {},
    submit: ({ version }: { version: number }) => raised.push(version),
  } as unknown as VersionAgreementParts);
  agreement.tick();
  const byItself = raised[0];
  agreement.finishTrial();
  return { byItself, atFinish: raised[0] };
}

test('S9 version 12 waits for the trial of every member, or for the operator', () => {
  assert.deepEqual(leaderInTrial(11, 0, [12]), { byItself: 12, atFinish: 12 });
  assert.deepEqual(leaderInTrial(11, 1, [12]), { byItself: undefined, atFinish: 12 });
  assert.deepEqual(leaderInTrial(11, 0, [12, 11]), { byItself: undefined, atFinish: 12 });
  assert.equal(leaderInTrial(8, 1, [12, 11]).byItself, 11);
});

test('S9 the operator cannot raise the version past a member that is older or silent', () => {
  assert.equal(leaderInTrial(11, 0, [11]).atFinish, undefined);
  assert.equal(leaderInTrial(11, 0, undefined).atFinish, undefined);
});

test('O8 an observer of an earlier release keeps the trial going while it restarts, but not for ever', () => {
  let nowMs = 0;
  const registrar = new ObserverRegistrar({ nowMs: () => nowMs } as never);
  registrar.saw('a', { version: 11 } as never);
  nowMs = 60_000;
  assert.deepEqual([registrar.hasLatelyHeardBelow(12), registrar.hasLatelyHeardBelow(11)], [true, false]);
  nowMs = 3_600_000;
  assert.equal(registrar.hasLatelyHeardBelow(12), false);
});
