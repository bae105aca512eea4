/**
 * Makes the consensus follow the list of members. While this member leads, it compares the core's membership with the
 * list at every tick and asks for the next step. So a new leader finishes what the last one began.
 *
 * A new voter first catches up as a learner. A voter that lags behind would only make quorums harder to reach
 * (Ongaro's thesis, 4.2.1).
 */

import {
  allMembers,
  isJoint,
  type MemberId,
  type MembershipChange,
  majoritySize,
  type ReplicaApi,
  type ReplicaStatus,
  sameIds,
  sortedIds,
  memberId as toMemberId,
} from '@synod/consensus';
import type { Machine } from '../machine/machine-api.ts';
import type { MemberCommand } from '../members/member-commands.ts';
import { replacementIn } from '../members/replacement-id.ts';
import type { MemberFacts } from '../state/values.ts';
import type { OtherGroups } from './member-changes.ts';

export interface MembershipKeeperParts {
  readonly machine: Pick<Machine, 'directory' | 'appliedIndex'>;
  readonly replica: Pick<ReplicaApi, 'status' | 'changeMembership'>;
  readonly electionTimeoutTicks: number;
  readonly otherGroups?: Pick<OtherGroups, 'need'>;
  /** Submits a command of the member itself. `done` is called whatever the result. */
  readonly submit: (command: MemberCommand, done: () => void) => void;
}

export class MembershipKeeper {
  private readonly parts: MembershipKeeperParts;
  private readonly steps: MembershipSteps;
  /** A `retire` command has no result yet. */
  private isAsking = false;

  constructor(parts: MembershipKeeperParts) {
    this.parts = parts;
    this.steps = new MembershipSteps(parts.electionTimeoutTicks);
  }

  tick(): void {
    const { machine, replica } = this.parts;
    if (!machine.directory.isInForce) return;
    const status = replica.status();
    // Only with everything committed applied: an outdated list could undo an acknowledged change.
    if (!this.steps.tick(status) || machine.appliedIndex !== status.commitIndex) return;
    // GR3: a removed member stays a learner while a group needs it. Without the log it could not follow placements, or reopen groups.
    const needed = machine.directory.leaving().filter(({ id }) => this.parts.otherGroups?.need(id));
    const change = this.steps.next(status, machine.directory, needed);
    if (change !== undefined) replica.changeMembership(change);
    else this.retire(status);
  }

  private retire({ membership }: ReplicaStatus): void {
    if (this.isAsking || isJoint(membership)) return;
    const { machine, otherGroups, submit } = this.parts;
    const takesPart = new Set<string>(allMembers(membership));
    const leaver = machine.directory.leaving().find(({ id }) => !takesPart.has(id) && !otherGroups?.need(id));
    if (leaver === undefined) return;
    this.isAsking = true;
    submit({ module: 'members', kind: 'retire', id: leaver.id }, () => {
      this.isAsking = false;
    });
  }
}

type WantedMember = Pick<MemberFacts, 'id' | 'name' | 'isLearner'>;

/** Finds the steps that lead from the membership of one group to a list of members. */
export class MembershipSteps {
  private readonly electionTimeoutTicks: number;
  /** The last log index one or two election timeouts ago. A learner that has the log up to there keeps up. */
  private keepsUpFrom = Number.POSITIVE_INFINITY;
  private lastIndexThen = Number.POSITIVE_INFINITY;
  private ticks = 0;

  constructor(electionTimeoutTicks: number) {
    this.electionTimeoutTicks = electionTimeoutTicks;
  }

  /** @returns whether the replica can take a step now */
  tick(status: ReplicaStatus): boolean {
    if (status.role !== 'leader') {
      this.forgetPace();
      return false;
    }
    this.notePace(status.lastIndex);
    return !status.changingMembership && !status.transferring;
  }

  /** Undefined: nothing can be changed now. */
  next(
    status: ReplicaStatus,
    directory: Machine['directory'],
    moreLearners: readonly MemberFacts[] = [],
  ): MembershipChange | undefined {
    const { voters, learners } = this.wanted(status, directory.list(), this.votersMin(status, directory));
    const more = moreLearners.map(({ id }) => toMemberId(id)).filter((id) => !voters.includes(id));
    const wanted = { voters, learners: sortedIds([...learners, ...more]) };
    return isAsWanted(status, wanted) ? undefined : wanted;
  }

  /** As `next`, for a placement. An outgoing voter stays until another one may vote in its place. */
  towards(
    status: ReplicaStatus,
    voters: readonly string[],
    learners: readonly string[],
  ): MembershipChange | undefined {
    const members = [...voters, ...learners].map((id) => ({
      id,
      name: id,
      isLearner: learners.includes(id),
    }));
    const wanted = this.wanted(status, members, voters.length);
    return isAsWanted(status, wanted) ? undefined : wanted;
  }

  /**
   * O10: with autopilot, an outgoing voter stays until another one may vote in its place. That also holds for the leader of another
   * group whose list is so old that it does not know of a voter's promotion.
   */
  private votersMin({ membership }: ReplicaStatus, directory: Machine['directory']): number {
    const members = directory.list();
    const isOld = membership.voters.some(
      (id) => directory.standing(id) === undefined || directory.member(id)?.isLearner,
    );
    if (!isOld && !members.some(({ isEnlisted }) => isEnlisted)) return 0;
    return members.filter(({ isLearner }) => !isLearner).length;
  }

  /** The membership to ask for: voters that keep up may vote, all others are learners. */
  private wanted(
    { membership, progress, commitIndex }: ReplicaStatus,
    members: readonly WantedMember[],
    votersMin: number,
  ): { voters: MemberId[]; learners: MemberId[] } {
    const mayVote = ({ id, name, isLearner }: WantedMember): boolean => {
      if (isLearner) return false;
      if (membership.voters.some((voter) => voter === id)) return true;
      const follower = progress.find((one) => one.id === id);
      // A member publishes its name when it starts. From then on the cluster would notice if it came back without its data.
      return name !== '' && follower?.recentlyActive === true && follower.matchIndex >= this.keepsUpFrom;
    };
    const ids = (which: (member: WantedMember) => boolean): MemberId[] =>
      members.filter(which).map(({ id }) => toMemberId(id));
    const voters = ids(mayVote);
    const learners = ids((member) => !mayVote(member));
    // A new leader takes everybody for active, but knows the log only of those that have answered.
    const answers = (id: MemberId): boolean =>
      progress.every(
        (one) => one.id !== id || (one.recentlyActive && (one.matchIndex > 0 || commitIndex === 0)),
      );
    // H11: as long as too few of the wanted voters answer for a quorum, all current voters stay.
    const isEnough = voters.filter(answers).length >= majoritySize(ids(({ isLearner }) => !isLearner).length);
    // A replaced voter stays until its replacement may vote. Otherwise quorums would shrink meanwhile: of two voters,
    // Multi-Paxos needs only one to accept a write.
    const awaitsReplacement = (id: MemberId): boolean => {
      const replacement = voters.includes(id) ? undefined : replacementIn(members, id);
      return replacement !== undefined && !mayVote(replacement);
    };
    const staying = membership.voters.filter((id) => !isEnough || awaitsReplacement(id));
    const next = new Set([...voters, ...staying]);
    for (const id of membership.voters) if (next.size < votersMin) next.add(id);
    return { voters: sortedIds([...next]), learners: learners.filter((id) => !next.has(id)) };
  }

  private notePace(lastIndex: number): void {
    if (this.ticks++ % this.electionTimeoutTicks !== 0) return;
    this.keepsUpFrom = this.lastIndexThen;
    this.lastIndexThen = lastIndex;
  }

  private forgetPace(): void {
    this.keepsUpFrom = Number.POSITIVE_INFINITY;
    this.lastIndexThen = Number.POSITIVE_INFINITY;
    this.ticks = 0;
  }
}

function isAsWanted(
  { membership }: ReplicaStatus,
  wanted: { readonly voters: readonly MemberId[]; readonly learners: readonly MemberId[] },
): boolean {
  return (
    !isJoint(membership) &&
    sameIds(membership.voters, wanted.voters) &&
    sameIds(membership.learners, wanted.learners)
  );
}
