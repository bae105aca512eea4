/**
 * Both protocols under partial partitions: if some member has links in both directions with a quorum, commits resume within
 * four election timeouts, for every leader and every stale member. Covers all graphs on three members, and those on five
 * members up to the numbering of the members. `npm run sim -- --connectivity` plays all of them, in minutes.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { paxosUnderTest } from '../../src/checkers/paxos/paxos-under-test.ts';
import type { ProtocolUnderTest } from '../../src/checkers/protocol-under-test.ts';
import { raftUnderTest } from '../../src/checkers/raft/raft-under-test.ts';
import { surveyConnectivity } from '../../src/run/connectivity.ts';
import {
  type ConnectivityCase,
  describeCase,
  everyDirectedCase,
  everyUndirectedCase,
  quorumConnected,
  upToSymmetry,
} from '../../src/run/connectivity-cases.ts';
import { sample } from '../effort.ts';

const THREE = everyDirectedCase(3);
const FIVE = upToSymmetry(everyUndirectedCase(5));
/** Only the stale member has links, to the three others that do not lead. */
function isConstrainedElection({ leader, stale, cut }: ConnectivityCase): boolean {
  return (
    stale !== undefined &&
    cut.length === 2 * 7 &&
    quorumConnected(5, cut).join() === `${stale}` &&
    !cut.some(([from, to]) => to === stale && from !== leader)
  );
}

for (const protocol of [raftUnderTest, paxosUnderTest])
  for (const [title, cases] of [
    ['every directed graph on three members', THREE],
    ['every undirected graph on five members up to their numbering', FIVE],
  ] as const)
    test(`R21 pitfall 10 ${protocol.name}: commits resume in ${title}`, () => {
      const { late } = surveyConnectivity(sample(cases, 47), protocol, 1, () => {});
      const described = late.map(({ of, electionTimeouts }) => `${describeCase(of)}: ${electionTimeouts}`);
      assert.deepEqual(described, [], 'commits resume within four election timeouts');
    });

/** In the world of this seed members trim the log so early that none has the 20 entries that the stale member lacks. */
const SEED_THAT_TRIMS = 36;

test('R21 R17 pitfall 10 raft: constrained elections when the entries that the stale member lacks are trimmed', () => {
  let snapshots = 0;
  const counted: ProtocolUnderTest = {
    ...raftUnderTest,
    createCore: (options) => {
      const core = raftUnderTest.createCore(options);
      const step = core.step.bind(core);
      core.step = (input) => {
        if (input.kind === 'message' && input.message.kind === 'pullSnapshot') snapshots++;
        step(input);
      };
      return core;
    },
  };
  const stars = FIVE.filter(isConstrainedElection);
  const { late } = surveyConnectivity(stars, counted, SEED_THAT_TRIMS, () => {});
  assert.deepEqual(late, []);
  assert.ok(snapshots >= stars.length, `snapshots were pulled: ${snapshots}`);
});

test('a member is quorum-connected if it has links in both directions with a majority, itself included', () => {
  assert.deepEqual(quorumConnected(3, []), [0, 1, 2]);
  assert.deepEqual(quorumConnected(3, [[0, 1]]), [0, 1, 2], 'each has the third member');
  assert.deepEqual(
    quorumConnected(3, [
      [0, 1],
      [2, 0],
    ]),
    [1, 2],
    'links in one direction bring no answer',
  );
});

test('the numbers of cases are as documented', () => {
  assert.equal(THREE.length, 333);
  const all = everyUndirectedCase(5);
  assert.equal(all.length, 24_950);
  assert.equal(all.filter(isConstrainedElection).length, 20);
  assert.equal(
    FIVE.filter(isConstrainedElection).length,
    5,
    'one case up to the numbering, in five numberings',
  );
});
