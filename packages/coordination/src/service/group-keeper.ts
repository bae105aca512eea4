/**
 * Makes the membership of a group other than 0 follow its placement, or the list of members if it has none. Every host runs one, and
 * the leader's takes the steps (docs/internals/spec/placement.md).
 */
import {
  allMembers,
  type MemberId,
  type MembershipChange,
  type Replica,
  type ReplicaApi,
  type ReplicaStatus,
} from '@synod/consensus';
import { type Placement, type PlacementCommand, placementsModule } from '../groups/placements-module.ts';
import type { Machine } from '../machine/machine-api.ts';
import { MembershipSteps } from './membership-keeper.ts';

export interface GroupKeeperParts {
  readonly name: string;
  readonly replica: Pick<
    Replica,
    'status' | 'read' | 'changeMembership' | 'transferLeadership' | 'electionTimeoutTicks'
  >;
  /** Group 0 at this member. */
  readonly cluster: {
    readonly machine: Pick<Machine, 'directory' | 'state'>;
    readonly replica: Pick<ReplicaApi, 'read'>;
    readonly service: { readonly hasLeader: boolean };
    readonly voterReports: {
      successor(status: ReplicaStatus, isFit?: (member: MemberId) => boolean): MemberId | undefined;
      rankOf(member: MemberId): number | undefined;
    };
  };
  /** Submits to group 0 on behalf of the member. `done` is called whatever the result. */
  readonly submit: (command: PlacementCommand, done: () => void) => void;
  readonly electionTimeoutTicks: number;
}

type Step =
  | { readonly kind: 'change'; readonly change: MembershipChange }
  | { readonly kind: 'handOver'; readonly to: MemberId; readonly edition: number }
  | { readonly kind: 'release'; readonly edition: number };

/** After this many election timeouts without a leader in group 0, a member gives up the lead of other groups. */
const GIVE_UP_LEAD_ELECTIONS = 10;

export class GroupKeeper {
  private readonly parts: GroupKeeperParts;
  private readonly steps: MembershipSteps;
  private isBusy = false;
  private cutOffTicks = 0;
  /** When this member last handed over because it is no host. */
  private handedOver: { readonly edition: number; readonly epoch: number } | undefined;

  constructor(parts: GroupKeeperParts) {
    this.parts = parts;
    this.steps = new MembershipSteps(parts.electionTimeoutTicks);
  }

  tick(): void {
    const { replica, cluster } = this.parts;
    this.handOverIfCutOff();
    const status = replica.status();
    if (!this.steps.tick(status) || this.isBusy || this.nextStep(status) === undefined) return;
    // H2: this member's copy of group 0 may be old, and an old placement would undo a move.
    if (this.canRead(status))
      this.after(cluster.replica, status, (now) => this.take(this.nextStep(now), now));
    else this.take(this.nextStep(status), status);
  }

  /** A removed member hears group 0 only as a holder. Without a placement it must still hand over the group that it leads (GR3). */
  private canRead({ leader }: ReplicaStatus): boolean {
    const { machine } = this.parts.cluster;
    const isRemoved = machine.directory.leaving().some(({ id }) => id === leader);
    return !isRemoved || machine.state(placementsModule).of(this.parts.name) !== undefined;
  }

  /** This member would not learn of changes to the list of members, such as its own removal. */
  private handOverIfCutOff(): void {
    const { replica, cluster } = this.parts;
    this.cutOffTicks = cluster.service.hasLeader ? 0 : this.cutOffTicks + 1;
    if (this.cutOffTicks <= GIVE_UP_LEAD_ELECTIONS * replica.electionTimeoutTicks) return;
    this.cutOffTicks = 0;
    const successor = cluster.voterReports.successor(replica.status());
    if (successor !== undefined) replica.transferLeadership(successor);
  }

  private take(step: Step | undefined, status: ReplicaStatus): void {
    const { name, replica, submit } = this.parts;
    if (step?.kind === 'change') replica.changeMembership(step.change);
    else if (step?.kind === 'handOver') {
      this.handedOver = { edition: step.edition, epoch: status.epoch };
      replica.transferLeadership(step.to);
    } else if (step?.kind === 'release')
      // H4: the membership of a deposed leader may be that of an earlier move to the same hosts.
      this.after(replica, status, () => {
        this.isBusy = true;
        submit({ module: 'placements', kind: 'release', name, edition: step.edition }, () => {
          this.isBusy = false;
        });
      });
  }

  /** Goes on after a linearizable read, if this member has led all the time and may still take a step. */
  private after(
    log: Pick<ReplicaApi, 'read'>,
    { epoch }: ReplicaStatus,
    goOn: (status: ReplicaStatus) => void,
  ): void {
    this.isBusy = true;
    log.read((failure) => {
      this.isBusy = false;
      const status = this.parts.replica.status();
      const isSame = status.role === 'leader' && status.epoch === epoch && !status.stopped;
      if (failure === undefined && isSame && !status.changingMembership && !status.transferring) goOn(status);
    });
  }

  private nextStep(status: ReplicaStatus): Step | undefined {
    const { machine } = this.parts.cluster;
    const placement = machine.state(placementsModule).of(this.parts.name);
    if (placement !== undefined) return this.stepTo(placement, status);
    const change = machine.directory.isInForce ? this.steps.next(status, machine.directory) : undefined;
    return change && { kind: 'change', change };
  }

  private stepTo({ stage, edition, hosts, target }: Placement, status: ReplicaStatus): Step | undefined {
    const { membership, leader } = status;
    const { handedOver } = this;
    // A removed member gets no reports, so it cannot tell who would hand the lead back.
    const cameBack =
      handedOver !== undefined && handedOver.edition === edition && handedOver.epoch !== status.epoch;
    // A leader that removes itself would cause an election.
    if (!hosts.includes(leader!) && !cameBack) {
      const { voterReports } = this.parts.cluster;
      // A witness would hand the lead back before it could take a step.
      const to = voterReports.successor(status, (id) => hosts.includes(id) && voterReports.rankOf(id) !== 0);
      if (to !== undefined) return { kind: 'handOver', to, edition };
    }
    // A recovery retires the lost members before the planner has replaced them.
    const exists = (id: string): boolean => this.parts.cluster.machine.directory.standing(id) !== 'gone';
    const voters = stage === 'copying' || stage === 'vacating' ? membership.voters : hosts.filter(exists);
    const learners = [...new Set([...hosts, ...target])].filter(
      (id) => exists(id) && !voters.some((voter) => voter === id),
    );
    const change = this.steps.towards(status, voters, learners);
    if (change !== undefined) return { kind: 'change', change };
    const isSwitched =
      membership.learners.length === 0 && allMembers(membership).every((id) => hosts.includes(id));
    return stage === 'switching' && isSwitched ? { kind: 'release', edition } : undefined;
  }
}
