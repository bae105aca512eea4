/** R21: after the healing there is a leader, and all members reach the same log within a bound. */
import type { MemberId } from '@synod/consensus';
import type { SimulatedMember } from '../members/simulated-member.ts';

/** @returns what keeps the members of the cluster from being equal; undefined if they are */
export function whyNotConverged(members: readonly SimulatedMember[]): string | undefined {
  const leaders = members.filter(({ core }) => core?.status().role === 'leader');
  if (leaders.length === 0) return 'there is no leader';
  const leader = leaders.reduce((a, b) => (a.core!.status().epoch >= b.core!.status().epoch ? a : b));
  const { commitIndex, lastIndex, membership, epoch } = leader.core!.status();
  if (membership.outgoingVoters.length > 0) return 'the membership is joint';
  if (commitIndex !== lastIndex) return `m${leader.place} has committed ${commitIndex} of ${lastIndex}`;
  for (const id of [...membership.voters, ...membership.learners]) {
    const member = memberOf(members, id);
    if (member?.life === undefined) return `m${member?.place} is not up`;
    const status = member.core!.status();
    if (status.epoch !== epoch) return `m${member.place} is in ${status.epoch}, the leader in ${epoch}`;
    if (member.life.machine.appliedIndex !== commitIndex)
      return `m${member.place} has applied ${member.life.machine.appliedIndex} of ${commitIndex}`;
  }
  return undefined;
}

/** @returns an observer that does not serve the log up to `index`, in words */
export function whoLags(observers: readonly SimulatedMember[], index: number): string | undefined {
  for (const { place, life } of observers) {
    if (life === undefined) return `m${place} is not up`;
    if (life.machine.appliedIndex < index)
      return `m${place} has applied ${life.machine.appliedIndex} of ${index}`;
    if (life.knownLeader === undefined) return `m${place} knows no leader`;
    if (!life.observers!.isEnrolled) return `m${place} is not enrolled`;
  }
  return undefined;
}

function memberOf(members: readonly SimulatedMember[], id: MemberId): SimulatedMember | undefined {
  return members.find((member) => member.id === id);
}
