/** Autopilot's commands on the list of members, and how a group's consensus follows them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReplicaStatus } from '@synod/consensus';
import {
  BASE_MODULES,
  isSpare,
  MembershipSteps,
  MemoryBackend,
  REPAIR_VERSION,
  StateModules,
} from '@synod/coordination';
import { type AutopilotStep, RoleAssignments } from '../../src/autopilot/autopilot-module.ts';
import type { MemberDirectory } from '../../src/members/member-directory.ts';
import { decodeDirectoryEntry, directoryRowKey, encodeDirectoryEntry } from '../../src/members/member-row.ts';
import { openDirectory } from '../members/open-directory.ts';

const idOf = (letter: string): string => letter.padStart(16, '0');
const idsOf = (letters: string): string[] => [...letters].map(idOf);
const FOUNDERS = idsOf('abc').map((id) => ({
  id,
  name: id,
  peerUrls: [id],
  clientUrls: [],
  isLearner: false,
}));

/** a, b and c have founded it, and d and e have joined. */
function cluster(votersWanted = 3) {
  const backend = new MemoryBackend();
  const directory = openDirectory(FOUNDERS, backend);
  const roles = new RoleAssignments(directory);
  for (const id of idsOf('de')) {
    directory.change({ module: 'members', kind: 'add', id, peerUrls: [id], isLearner: true, learnersMax: 1 });
    directory.change({ module: 'members', kind: 'publish', id, name: id, peerUrls: [], clientUrls: [] });
    roles.apply({} as never, { module: 'autopilot', kind: 'enlist', id, votersWanted });
  }
  const step = (action: AutopilotStep['action'], spare: string, voter: string): boolean =>
    roles.apply({} as never, {
      module: 'autopilot',
      kind: 'step',
      action,
      spare: idOf(spare),
      voter: idOf(voter),
      voters: idsOf('abc'),
    }).isDone;
  return { backend, directory, step };
}

/** The voters that a group's leader asks for next. */
function nextVoters(directory: MemberDirectory, group: { voters: string; keepingUp: string }): string {
  const status = {
    role: 'leader',
    lastIndex: 1,
    membership: { voters: idsOf(group.voters), outgoingVoters: [], learners: [] },
    progress: idsOf(group.keepingUp).map((id) => ({ id, recentlyActive: true, matchIndex: 1 })),
  } as unknown as ReplicaStatus;
  const steps = new MembershipSteps(1);
  steps.tick(status);
  steps.tick(status);
  return steps.next(status, directory)!.voters.join('').replaceAll('0', '');
}

test('machines that join vote until the number is reached, and a spare stays one after a restart', () => {
  const spares = openDirectory(FOUNDERS, cluster(4).backend).list().filter(isSpare);
  assert.deepEqual(
    spares.map(({ id }) => id),
    idsOf('e'),
  );
});

test('a learner’s row of an earlier release is no spare, and keeps its bytes', () => {
  const row = Uint8Array.of(1, 3, 0, 0, 0);
  const entry = decodeDirectoryEntry(directoryRowKey(idOf('d')), row);
  assert.deepEqual(entry.facts, { id: idOf('d'), name: '', peerUrls: [], clientUrls: [], isLearner: true });
  assert.deepEqual([...encodeDirectoryEntry(entry)], [...row]);
});

test('autopilot does not raise the version of other groups, which would shut out members during an upgrade', () => {
  assert.equal(new StateModules(BASE_MODULES as never).versionAt(12), REPAIR_VERSION);
});

test('O10: of the steps that two leaders have planned, only the first counts', () => {
  const { step } = cluster();
  assert.deepEqual(
    [step('replace', 'd', 'c'), step('replace', 'e', 'a'), step('drop', 'd', '')],
    [true, false, false],
  );
});

test('O10: a swap passes through neither two voters nor four (raft-autopilot#55)', () => {
  for (const action of ['replace', 'exchange'] as const) {
    const { directory, step } = cluster();
    step(action, 'd', 'c');
    assert.equal(nextVoters(directory, { voters: 'abc', keepingUp: 'b' }), 'abc');
    assert.equal(nextVoters(directory, { voters: 'abc', keepingUp: 'bd' }), 'abd');
  }
});

test('O10: a group’s leader whose list is from before a swap takes no vote away', () => {
  for (const directory of [cluster().directory, openDirectory(FOUNDERS)])
    assert.equal(nextVoters(directory, { voters: 'abd', keepingUp: 'bd' }), 'abd');
});
