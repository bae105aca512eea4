/** The reports of all members at one moment, and what follows from them for each group. */
import { majoritySize } from '@synod/consensus';
import type { MemberFacts, Placement } from '@synod/coordination';
import { listText } from '@synod/dashboard/text/quantities.ts';
import { FIRST_GROUP, type MemberReport, type ReplicaReport } from './member-report.ts';

export interface SurveyedMember extends MemberFacts {
  /** It was removed, but a group may still need it. */
  readonly isLeaving: boolean;
  /** `older`: it has a link to this member, and runs a release without reports. `silent`: it has a link, but gave no report. */
  readonly state: 'reporting' | 'older' | 'silent' | 'down';
  readonly report?: MemberReport;
}

export interface SurveyFacts {
  /** Sorted by name. */
  readonly members: readonly SurveyedMember[];
  /** The groups beside group 0, with the ids of the members that may have their data. */
  readonly records: readonly Pick<SurveyedGroup, 'name' | 'hosts' | 'placement' | 'copies'>[];
}

export interface SurveyedGroup {
  readonly name: string;
  /** False: it waits until a majority of the members have its capability on. */
  readonly isFounded: boolean;
  readonly hosts: readonly string[];
  /** Undefined: it is on every member. */
  readonly placement?: Placement | undefined;
  /** How many hosts a group with a placement should have among the present members. */
  readonly copies?: number | undefined;
  /** The newest report. Undefined: no member that reports has the group open. */
  readonly newest: ReplicaReport | undefined;
  /** A quorum has confirmed a read. */
  readonly isServed: boolean;
  /** Ids. A change of members has two sets, and needs a majority of each. */
  readonly voterSets: readonly (readonly string[])[];
  /** The members that keep up with the group, whether they vote or not. */
  readonly current: readonly SurveyedMember[];
}

export class Survey {
  readonly members: readonly SurveyedMember[];
  /** Group 0 comes first. */
  readonly groups: readonly SurveyedGroup[];

  constructor({ members, records }: SurveyFacts) {
    this.members = members;
    const first = { name: FIRST_GROUP, hosts: members.map(({ id }) => id) };
    const awaited = new Set(members.flatMap(({ report }) => report?.opening ?? []));
    for (const { name } of records) awaited.delete(name);
    this.groups = [
      ...[first, ...records].map((record) => this.groupOf(record, true)),
      ...[...awaited].map((name) => this.groupOf({ name, hosts: [] }, false)),
    ];
  }

  /** Without those that were removed. */
  get listed(): SurveyedMember[] {
    return this.members.filter(({ isLeaving }) => !isLeaving);
  }

  /** The ids of the members that should vote. */
  get voters(): string[] {
    return this.listed.flatMap(({ id, isLearner }) => (isLearner ? [] : id));
  }

  nameOf(id: string): string {
    return this.members.find((member) => member.id === id)?.name || id;
  }

  namesOf(ids: readonly string[]): string {
    return listText(ids.map((id) => this.nameOf(id)).sort());
  }

  private groupOf(
    { name, hosts, placement, copies }: SurveyFacts['records'][number],
    isFounded: boolean,
  ): SurveyedGroup {
    const replicas = this.members.flatMap(({ report }) => report?.replicas[name] ?? []);
    const [newest] = replicas.toSorted(
      (a, b) =>
        Number(b.isCurrent) - Number(a.isCurrent) || b.epoch - a.epoch || b.commitIndex - a.commitIndex,
    );
    const isServed = newest?.isCurrent === true;
    const atLeader = this.members.find(({ id }) => id === newest?.leader)?.report?.replicas[name];
    const keepsUp = ({ id, state, report }: SurveyedMember): boolean =>
      state === 'older'
        ? isServed && hosts.includes(id) && (atLeader?.followers.includes(id) ?? true)
        : report?.replicas[name]?.isCurrent === true;
    const { voters = placement?.hosts ?? this.voters, outgoingVoters = [] } = newest?.membership ?? {};
    const voterSets = outgoingVoters.length > 0 ? [voters, outgoingVoters] : [voters];
    return {
      name,
      isFounded,
      hosts,
      placement,
      copies,
      newest,
      isServed,
      voterSets,
      current: this.members.filter(keepsUp),
    };
  }
}

/** How many of these members may fail while the rest can elect a leader. Negative: they cannot elect one now. */
export function spareOf(members: readonly SurveyedMember[], voterSets: SurveyedGroup['voterSets']): number {
  const spareAround = ({ report }: SurveyedMember): number => {
    const reached = members.filter(({ id }) => report?.reaches.includes(id) ?? true);
    return Math.min(
      ...voterSets.map((voters) => among(reached, voters).length - majoritySize(voters.length)),
    );
  };
  return Math.max(-1, ...among(members, voterSets.flat()).map(spareAround));
}

/** Whether a member should serve the group now. */
export function isOn({ placement }: SurveyedGroup, id: string): boolean {
  return placement?.hosts.includes(id) ?? true;
}

export function among(members: readonly SurveyedMember[], ids: readonly string[]): SurveyedMember[] {
  return members.filter(({ id }) => ids.includes(id));
}

export function idsOf(members: readonly SurveyedMember[]): string[] {
  return members.map(({ id }) => id);
}

/** Such as `groups 0 and files`. */
export function groupsText(groups: readonly { readonly name: string }[]): string {
  return `${groups.length === 1 ? 'group' : 'groups'} ${listText(groups.map(({ name }) => name))}`;
}
