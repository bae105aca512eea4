/** Recovery in one start of a member: what it does before its replicas open, whom it ignores, and whom it removes. */
import type { CoordinationMember } from '@synod/coordination';
import type { MemberConfig } from '../host/member-config.ts';
import type { OwnCalls } from '../host/own-calls.ts';
import { RecoveryCoordinator } from './coordinator.ts';
import { dismissLost, placeHere, updateOwnUrls } from './list-changes.ts';
import { OwnCopies, type OwnCopiesParts } from './own-copies.ts';
import { RECOVER_SERVICE } from './recovery-calls.ts';
import { RecoveryFile } from './recovery-file.ts';
import { type GroupPlan, isForced, planRecovery } from './recovery-plan.ts';
import { Survivor, type SurvivorParts } from './survivor.ts';

export interface MemberRecoveryParts extends Omit<OwnCopiesParts, 'file'> {
  readonly config: MemberConfig;
}

export class MemberRecovery {
  readonly file: RecoveryFile;
  private readonly parts: MemberRecoveryParts;
  private readonly copies: OwnCopies;
  /** The highest number of a group that `forceAlone` has seen. */
  private forcedUpTo: number | undefined;
  private cluster: CoordinationMember | undefined;

  /** @throws Error with a message for the operator, as all methods do */
  constructor(parts: MemberRecoveryParts) {
    this.parts = parts;
    this.file = new RecoveryFile(parts.config.dataDirectory);
    this.copies = new OwnCopies({ ...parts, file: this.file });
  }

  /** `--force-new-cluster`: orders this member to go on alone in every group. @returns why it must not; then nothing is changed */
  forceAlone(): string | undefined {
    const { self, config, log } = this.parts;
    const seenUpTo = this.forcedUpTo ?? -1;
    const report = this.copies.report((group) =>
      group.number <= seenUpTo ? {} : this.copies.copyOf(group, undefined),
    );
    const plan = planRecovery([report], { rules: this.copies.rules, givenUp: config.givenUpGroups ?? [] });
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
    this.file.update({ lost: plan.lost.map(({ id }) => id), orders, survivors: [self] });
    this.forcedUpTo = plan.groups.at(-1)!.group.number;
    return undefined;
  }

  /** Before the replica of group 0 opens. */
  beforeOpening(): Promise<void> {
    return this.copies.carryOutOrders();
  }

  /** Answers `synod recover` and the other survivors. */
  serve(calls: OwnCalls, running: Omit<SurvivorParts, 'copies' | 'file' | 'log'>): void {
    const { copies, file } = this;
    this.cluster = running.cluster;
    new Survivor({ ...running, copies, file, log: this.parts.log });
    const coordinator = new RecoveryCoordinator({ ...running, rules: copies.rules });
    calls.auditAs(RECOVER_SERVICE, { reads: /^(plan|progress)$/, fields: /^(givenUp|survivors|name)$/ });
    calls.serve(RECOVER_SERVICE, (call) => coordinator.answer(call));
  }

  /** When the member has caught up in group 0, and before it opens another group. */
  async beforeServing(cluster: CoordinationMember): Promise<void> {
    const { config, log } = this.parts;
    // The last entries of group 0 may have founded further groups.
    if (this.forcedUpTo !== undefined && this.forcedUpTo < this.copies.groups.at(-1)!.number) {
      const obstacle = this.forceAlone();
      if (obstacle !== undefined) throw new Error(obstacle);
      await this.copies.carryOutOrders();
    }
    for (const name of this.copies.begunHere()) await placeHere(cluster, name);
    await dismissLost(cluster, this.file, log);
    if (config.updatesPeerUrls) void updateOwnUrls(cluster, config.advertisePeerUrls, log);
  }

  /** Whether to drop a peer's message for a group. */
  ignores(peer: string, group: number): boolean {
    const { lost, orders, survivors } = this.file.facts;
    if (lost.length === 0 && orders.length === 0) return false;
    if (lost.includes(peer) || orders.some((order) => order.group.number === group)) return true;
    if (survivors !== undefined) return !survivors.includes(peer);
    // The lost members may have added others, of which no survivor has heard (RC4).
    const leader = this.cluster?.knownLeader;
    return (
      leader !== undefined && leader !== peer && this.parts.machine.directory.standing(peer) === undefined
    );
  }
}
