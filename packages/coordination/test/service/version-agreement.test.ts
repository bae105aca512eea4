/** What a follower knows of its peers' versions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memberId } from '@synod/consensus';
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
    trialLeftMs: () => 0,
    submit: ({ version }: { version: number }) => raised.push(version),
  } as unknown as VersionAgreementParts);
  agreement.tick();
  assert.equal(raised.length, 0);
  versionMax = 9;
  agreement.tick();
  assert.deepEqual(raised, [9]);
});
