/** Gathers the facts for each kind of departure. Whoever wants to do without a member asks here. Members are given by id. */
import { allMembers, isVoter, majoritySize, memberId, type ReplicaStatus } from '@synod/consensus';
import { type GroupRecord, groupsModule, hasOpened } from '../groups/groups-module.ts';
import { type Placement, placementsModule } from '../groups/placements-module.ts';
import type { OtherGroups } from '../service/member-changes.ts';
import {
  type ClusterFailure,
  obstaclesToReplacement,
  obstaclesToRestart,
  obstacleToRemoval,
  type RemovalObstacle,
  type Supposition,
} from './departure-rules.ts';
import type { ControlPorts } from './ports.ts';
import { askAll, question } from './questions.ts';
import { askCapabilities, type Survey, takeSurvey } from './survey.ts';

/** Whether the member has this group open, and a quorum confirms a read there. Its timeout follows the election timeout. */
const GROUP_WORKS = question<string, boolean>('group-works', 0);
/** An objection to a removal counts when it has outlasted an election. */
const OBJECTION_MS = 2_000;
const OBJECTION_POLL_MS = 200;
/** How long a removed member is kept for a group without a placement whose membership this member cannot see. */
const UNSEEN_LEAVING_MS = 30_000;

/** Sentences for the operator. */
export interface ObstacleWords {
  ofFailure(failure: ClusterFailure, supposed: Supposition): string;
  ofRemoval(obstacle: RemovalObstacle, survey: Survey, member: string): string;
}

export class Departures implements OtherGroups {
  private readonly ports: ControlPorts;
  private readonly words: () => Promise<ObstacleWords>;
  /** By member: when this member first saw it leaving. */
  private readonly leavingSinceMs = new Map<string, number>();
  /** By a fact about a leaving member: the end of the log when it was first no longer shown. */
  private readonly endedAt = new Map<string, number>();

  constructor(ports: ControlPorts, words: () => Promise<ObstacleWords>) {
    this.ports = ports;
    this.words = words;
    ports.members.serve(GROUP_WORKS, (group) => ports.copies.catchUp(group));
  }

  async suppose(without: readonly string[], survey?: Survey): Promise<Supposition> {
    survey ??= await takeSurvey(this.ports);
    return { survey, without, ofCapabilities: await askCapabilities(this.ports, survey, without) };
  }

  /** @param without this member, and those that may be restarting */
  async mayRestart(without: readonly string[], survey: Survey): Promise<boolean> {
    return (
      obstaclesToRestart(await this.suppose(without, survey), await this.suppose([], survey)).length === 0
    );
  }

  /** Resolves to sentences on why these members must not be replaced now. */
  async objectToReplacement(members: readonly string[]): Promise<string[]> {
    const supposed = await this.suppose(members);
    const words = await this.words();
    return obstaclesToReplacement(supposed).map((failure) => words.ofFailure(failure, supposed));
  }

  objectToRemoval(member: string, done: (objection: string | undefined) => void): void {
    // Group 0 alone has etcd's rules, with etcd's messages. A member that is down need not wait for the others' reports.
    if (this.records.length === 0 || !this.ports.reaches(member)) done(undefined);
    else this.ports.inBackground(this.lastingObjection(member).then(done));
  }

  /** The rule for a repair: resolves to the name of a group that the member has hosted, and in which no quorum confirms a read. */
  async groupWithoutQuorum(member: string): Promise<string | undefined> {
    const { ports } = this;
    const works = { ...GROUP_WORKS, timeoutMs: 3 * ports.electionTimeoutMs };
    for (const record of this.records) {
      const placement = this.placementOf(record);
      if (!(placement?.holders.includes(member) ?? hasOpened(record, member))) continue;
      const asked = (placement?.hosts ?? [ports.cluster.service.memberId]).map((id) => ({ id }));
      if (![...(await askAll(ports, asked, works, record.name)).values()].includes(true)) return record.name;
    }
    return undefined;
  }

  hasLastCopy(member: string): boolean {
    return this.ports.copies.copies().some(({ lastCopiesAt }) => lastCopiesAt.includes(member));
  }

  /** GR3, H4. */
  need(member: string): boolean {
    const { nowMs } = this.ports;
    const sinceMs = this.leavingSinceMs.get(member) ?? nowMs();
    this.leavingSinceMs.set(member, sinceMs);
    const copies = this.ports.copies.copies();
    return this.records.some((record) => {
      const placement = this.placementOf(record);
      if (placement !== undefined) return placement.holders.includes(member);
      if (!hasOpened(record, member)) return false;
      const { status, needed } = copies.find(({ name }) => name === record.name) ?? {};
      if (needed?.includes(member)) return true;
      if (status === undefined) return nowMs() - sinceMs < UNSEEN_LEAVING_MS;
      return this.mayHold(
        `${record.name} has ${member}`,
        status,
        allMembers(status.membership).includes(memberId(member)),
      );
    });
  }

  dependOn(member: string): boolean {
    const { cluster, reaches } = this.ports;
    const stays = (id: string): boolean => cluster.machine.directory.member(id) !== undefined && reaches(id);
    const copies = this.ports.copies.copies();
    const dependsOnVote = (record: GroupRecord): boolean => {
      const placement = this.placementOf(record);
      if (placement === undefined) {
        const status = copies.find(({ name }) => name === record.name)?.status;
        return (
          status !== undefined &&
          this.mayHold(
            `${member} votes in ${record.name}`,
            status,
            isVoter(status.membership, memberId(member)),
          )
        );
      }
      // A majority of the hosts replaces the copy. In the last stages of a move, the hosts may not be the voters yet.
      const { stage, hosts, target, holders } = placement;
      const hasMajority = (ids: readonly string[]): boolean =>
        ids.filter(stays).length >= majoritySize(ids.length);
      const areVoters = stage === 'settled' || stage === 'copying';
      return holders.includes(member) && !(areVoters && hasMajority(hosts) && hasMajority(target));
    };
    return this.hasLastCopy(member) || this.records.some(dependsOnVote);
  }

  /**
   * Whether a fact about a group's membership may still hold. A follower of Raft shows the newest membership in its log, which a power
   * cut may take back. So the fact holds until all that the follower had then is committed.
   */
  private mayHold(
    fact: string,
    { changingMembership, commitIndex, lastIndex }: ReplicaStatus,
    isShown: boolean,
  ): boolean {
    if (isShown || changingMembership) {
      this.endedAt.delete(fact);
      return true;
    }
    const index = Math.min(this.endedAt.get(fact) ?? lastIndex, lastIndex);
    this.endedAt.set(fact, index);
    return commitIndex < index;
  }

  private async lastingObjection(member: string): Promise<string | undefined> {
    const { ports } = this;
    for (const endMs = ports.nowMs() + OBJECTION_MS; ; await ports.sleep(OBJECTION_POLL_MS)) {
      const survey = await takeSurvey(ports);
      const obstacle = obstacleToRemoval(survey, member);
      if (obstacle === undefined) return undefined;
      if (ports.nowMs() > endMs) return (await this.words()).ofRemoval(obstacle, survey, member);
    }
  }

  private get records(): GroupRecord[] {
    return this.ports.cluster.machine.state(groupsModule).list();
  }

  private placementOf({ name }: GroupRecord): Placement | undefined {
    return this.ports.cluster.machine.state(placementsModule).of(name);
  }
}
