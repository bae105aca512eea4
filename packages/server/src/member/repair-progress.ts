/** Shows repairs in the metrics, and logs when the cluster can afford its next failure again. */

import { isJoint, type Replica, type ReplicaStatus, memberId as toMemberId } from '@synod/consensus';
import type { CopyFacts } from '@synod/coordination/control/copy-facts.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import type { Damage } from '@synod/runtime/start/damage.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import type { MemberMetrics } from '../base/metrics/member-metrics.ts';
import type { ServingMember } from './serving-member.ts';

export class RepairProgress {
  private readonly identity: MemberIdentity;
  private readonly repaired: readonly Damage[];
  private readonly log: Log;
  private readonly metrics: MemberMetrics['repairs'];
  /** Set by the owner. Groups are opened only from then on. */
  isServing = false;

  constructor(
    identity: MemberIdentity,
    repaired: readonly Damage[],
    log: Log,
    metrics: MemberMetrics['repairs'],
  ) {
    this.identity = identity;
    this.repaired = repaired;
    this.log = log;
    this.metrics = metrics;
    // An earlier process may have begun the replacement.
    this.metrics.isInProgress = repaired.length > 0 || identity.replaces !== undefined;
    for (const { part } of repaired) metrics.counts[part]++;
  }

  tick(replica: Replica, { member, groups }: ServingMember): void {
    if (!this.metrics.isInProgress || !this.isServing) return;
    const { directory } = member.machine;
    const { replaces } = this.identity;
    // The old id retires when no group needs it any more (GR3).
    if (replaces !== undefined && directory.standing(replaces) !== 'gone') return;
    const id = toMemberId(this.identity.memberId);
    const hasNoVote = this.identity.observes !== undefined || directory.member(id)?.isLearner === true;
    const hasItsRole = ({ membership }: ReplicaStatus): boolean =>
      !isJoint(membership) && (hasNoVote || membership.voters.includes(id));
    const isWhole = ({ status, fault, isOpening }: CopyFacts): boolean =>
      !isOpening && fault === undefined && (status === undefined || hasItsRole(status));
    if (!hasItsRole(replica.status()) || !groups.copies().every(isWhole)) return;
    this.metrics.isInProgress = false;
    if (this.repaired.length > 0) this.log.info('repaired: this member has caught up, and takes part again');
  }
}
