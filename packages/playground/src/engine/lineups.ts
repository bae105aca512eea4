/** The clusters that run beside each other, for each choice of protocol. */
import { paxosUnderTest } from '@synod/simulator/checkers/paxos/paxos-under-test.ts';
import { raftUnderTest } from '@synod/simulator/checkers/raft/raft-under-test.ts';
import type { Mutant } from '@synod/simulator/members/mutant.ts';
import { raftPatches } from '@synod/simulator/mutants/core-patches.ts';
import type { WorldOptions } from '@synod/simulator/run/world.ts';
import type { HandScript } from './action.ts';

export type LineupSide = Pick<WorldOptions, 'protocol' | 'mutant'>;

const OLD_ANSWER_CONFIRMS: Mutant = {
  name: 'old-answer-confirms-read',
  of: 'pitfall 20',
  what: 'the answer to any earlier heartbeat confirms the newest read',
  protocol: 'raft',
  core: raftPatches.insteadOfMessage('heartbeatResponse', ({ state }, message) => ({
    ...message,
    readRound: state.readRound,
  })),
};

const RAFT = { protocol: raftUnderTest };
const PAXOS = { protocol: paxosUnderTest };

export const SIDES: Readonly<Record<HandScript['protocol'], readonly LineupSide[]>> = {
  raft: [RAFT],
  paxos: [PAXOS],
  both: [RAFT, PAXOS],
  'stale-read': [{ ...RAFT, mutant: OLD_ANSWER_CONFIRMS }, RAFT],
};
