/** Recovery in one start of a member: what it does before its replicas open, whom it ignores, and whom it removes. */
import type { CoordinationMember } from '../../member/coordination-member.ts';
import type { ControlPorts } from '../ports.ts';
import { RecoveryCoordinator } from './coordinator.ts';
import { dismissLost, isRecovering, placeHere } from './list-changes.ts';
import { OwnCopies, type RecoveryPorts } from './own-copies.ts';
import { type GroupPlan, isForced, planRecovery } from './recovery-plan.ts';
import { RecoveryRecord } from './recovery-record.ts';
import { Survivor, type SurvivorParts } from './survivor.ts';

export class MemberRecovery {
  readonly record: RecoveryRecord;
  private readonly ports: RecoveryPorts;
  private readonly copies: OwnCopies;
  /** After `forceAlone`: its argument, and the highest number of a group that it has seen. */
  private forced: { readonly givenUp: readonly string[]; readonly upTo: number } | undefined;
  private cluster: CoordinationMember | undefined;

  /** @throws Error with a message for the operator, as all methods do */
  constructor(ports: RecoveryPorts) {
    this.ports = ports;
    this.record = new RecoveryRecord(ports.store);
    this.copies = new OwnCopies(ports, this.record);
  }

  /** From the first step of a recovery until the list has no lost member. */
  get isUnderWay(): boolean {
    return this.cluster !== undefined && isRecovering(this.cluster, this.record);
  }

  /** `--force-new-cluster`: orders this member to go on alone in every group. @returns why it must not; then nothing is changed */
  forceAlone(givenUp: readonly string[]): string | undefined {
    const { self, log } = this.ports;
    const seenUpTo = this.forced?.upTo ?? -1;
    const report = this.copies.report((group) =>
      group.number <= seenUpTo ? {} : this.copies.copyOf(group, undefined),
    );
    const plan = planRecovery([report], { rules: this.copies.rules, givenUp });
    const groups = plan.groups.filter(({ group }) => group.number > seenUpTo);
    const isDamaged = ({ outcome, copies: [copy] }: GroupPlan): boolean =>
      outcome !== 'givenUp' && (copy?.problem !== undefined || copy?.awaitsState === true);
    const problem = plan.groups[0]?.copies[0]?.problem;
    if (problem !== undefined) throw new Error(problem);
    const obstacles = groups.flatMap((one) => (isDamaged(one) ? [] : (one.obstacle ?? [])));
    if (obstacles.length > 0) return obstacles.join(' ');
    for (const { group, obstacle, copies } of groups.filter(isDamaged))
      log.error('a group is not forced, because this member cannot use its copy', {
        group: group.name,
        reason: copies[0]?.problem ?? obstacle,
      });
    const orders = groups.filter(isForced).map(({ group }) => ({ group, epoch: 0, entries: [] }));
    for (const { group, outcome, copies } of groups)
      if (outcome === 'forced' || outcome === 'givenUp')
        log.warn('what a group has committed after this entry is lost with the other members', {
          group: group.name || '0',
          'last-index': copies[0]?.position?.lastIndex ?? 0,
        });
    this.record.update({ lost: plan.lost.map(({ id }) => id), orders, survivors: [self] });
    this.forced = { givenUp, upTo: plan.groups.at(-1)!.group.number };
    return undefined;
  }

  /** Before the replica of group 0 opens. */
  beforeOpening(): Promise<void> {
    return this.copies.carryOutOrders();
  }

  /** Answers the other survivors from now on. @returns what answers `synod recover` */
  serve(running: Omit<SurvivorParts, 'copies' | 'record'>): RecoveryCoordinator {
    const { copies, record } = this;
    this.cluster = running.ports.cluster;
    new Survivor({ ...running, copies, record });
    return new RecoveryCoordinator({ ...running, rules: copies.rules });
  }

  /** When the member has caught up in group 0, and before it opens another group. */
  async beforeServing(ports: ControlPorts): Promise<void> {
    // The last entries of group 0 may have founded further groups.
    if (this.forced !== undefined && this.forced.upTo < this.copies.groups.at(-1)!.number) {
      const obstacle = this.forceAlone(this.forced.givenUp);
      if (obstacle !== undefined) throw new Error(obstacle);
      await this.copies.carryOutOrders();
    }
    for (const name of this.copies.begunHere()) await placeHere(ports, name);
    await dismissLost(ports, this.record);
  }

  /** Whether to drop a peer's message for a group. */
  ignores(peer: string, group: number): boolean {
    const { lost, orders, survivors } = this.record.facts;
    if (this.record.isOutdated(group)) return true;
    if (lost.length === 0 && orders.length === 0) return false;
    if (lost.includes(peer) || orders.some((order) => order.group.number === group)) return true;
    if (survivors !== undefined) return !survivors.includes(peer);
    // The lost members may have added others, of which no survivor has heard (RC4).
    const leader = this.cluster?.knownLeader;
    return (
      leader !== undefined && leader !== peer && this.ports.machine.directory.standing(peer) === undefined
    );
  }
}
