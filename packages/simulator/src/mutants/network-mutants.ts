/** Bugs that only a bad network or a slow disk shows. */
import type { CoordinationMember } from '@synod/coordination';
import { METHOD } from '@synod/coordination/service/peer-calls.ts';
import type { Mutant } from '../members/mutant.ts';
import { paxosPatches, raftPatches } from './core-patches.ts';
import { scaleLeaseClock } from './service-mutants.ts';

interface MemberInside {
  readonly calls: { call: (...facts: [unknown, number, unknown, unknown, number | undefined]) => void };
}

const inside = (member: CoordinationMember): MemberInside => member as unknown as MemberInside;

export const NETWORK_MUTANTS: readonly Mutant[] = [
  {
    name: 'heartbeats-wait-behind-data',
    of: 'W2',
    what: 'heartbeats and votes share a connection with entries',
    core: ({ codec }) => {
      codec.isUrgent = () => false;
    },
  },
  {
    name: 'overtaken-appends-sent-again',
    of: 'W2',
    what: 'a leader takes its appends for lost when a heartbeat has overtaken them',
    protocol: 'raft',
    core: raftPatches.insteadOfMessage('heartbeatResponse', ({ state: { role } }, message, from) => {
      const progress = role.kind === 'leader' ? role.progress.get(from) : undefined;
      if (progress?.silent && progress.inflights.count > 0) progress.becomeProbe();
      return message;
    }),
  },
  {
    name: 'probe-overtakes-accepts',
    of: 'W2',
    what: 'a probe overtakes the Accepts that it asks about, so the leader sends them again',
    protocol: 'paxos',
    core: ({ codec }) => {
      const { isUrgent } = codec;
      codec.isUrgent = (message) => message.kind === 'prepare' || isUrgent!(message);
    },
  },
  {
    name: 'slow-disks-depose-the-leader',
    of: 'W2',
    what: 'a leader steps down although all disks are as slow as its own, so its entries are written again',
    protocol: 'paxos',
    core: paxosPatches.afterEachStep(({ state: { timeouts } }) => {
      Object.defineProperty(timeouts, 'diskIsUnfitToLead', { value: timeouts.diskHangs, configurable: true });
    }),
  },
  {
    name: 'forwarded-again-during-a-delay',
    of: 'W2',
    what: 'a follower forwards a command again while its first copy waits for a link or a disk',
    life: ({ replica }) => Object.defineProperty(replica, 'delay', { value: undefined }),
  },
  {
    name: 'late-version-dropped',
    of: 'W3',
    what: 'an answer about a version counts only for half an election timeout',
    life: (life) => {
      const { calls } = inside(life);
      const call = calls.call.bind(calls);
      calls.call = (to, method, payload, done, ticks) =>
        call(to, method, payload, done, method === METHOD.stateVersion ? 5 : ticks);
    },
  },
  {
    name: 'patience-slows-lease-clock',
    of: 'W4',
    what: 'the lease clock runs the slower the longer the election timeout is',
    life: (life) => scaleLeaseClock(life, () => 1 / life.replica.distanceFactor),
  },
];
