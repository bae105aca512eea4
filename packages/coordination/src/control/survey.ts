/** The reports of all members at one moment, and what follows from them for each group. */
import { majoritySize } from '@synod/consensus';
import { groupsModule, holdersOf } from '../groups/groups-module.ts';
import { type Placement, placementsModule } from '../groups/placements-module.ts';
import { listText } from '../order/list-text.ts';
import { setupModule } from '../setup/setup-module.ts';
import { isSpare, type MemberFacts } from '../state/values.ts';
import {
  FIRST_GROUP,
  keepsUpMs,
  type MemberReport,
  PADDING,
  REPORT,
  type ReplicaReport,
} from './member-report.ts';
import type { ControlPorts, OwnFinding } from './ports.ts';
import { question, StreamNotServed } from './questions.ts';

/** `without` has ids. */
export const CAPABILITY_FINDINGS = question<
  { readonly name: string; readonly without: readonly string[] },
  readonly OwnFinding[]
>('health-of-capability', 15_000);

export interface SurveyedMember extends MemberFacts {
  /** It was removed, but a group may still need it. */
  readonly isLeaving: boolean;
  /** `older`: it has a link to this member, and runs a release without reports. `silent`: it has a link, but gave no report. */
  readonly state: 'reporting' | 'older' | 'silent' | 'down';
  readonly report?: MemberReport;
  /** Its wall clock is at least this far ahead of that of the member that asked. Negative: behind. */
  readonly clockAheadMs?: number;
}

export interface SurveyFacts {
  /** Sorted by name. */
  readonly members: readonly SurveyedMember[];
  /** The groups beside group 0, with the ids of the members that may have their data. */
  readonly records: readonly Pick<SurveyedGroup, 'name' | 'hosts' | 'placement' | 'copies'>[];
  /** The setting `voters`, while autopilot is on. */
  readonly votersWanted?: number | undefined;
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
  /** A quorum has confirmed a read, and the leader is not stuck. */
  readonly isServed: boolean;
  /** The leader has entries that it does not get committed. */
  readonly isStuck: boolean;
  /** Ids. A change of members has two sets, and needs a majority of each. */
  readonly voterSets: readonly (readonly string[])[];
  /** The members that keep up with the group, whether they vote or not. */
  readonly current: readonly SurveyedMember[];
}

/** @param triesWrites whether each leader proposes an empty entry, so that an idle group gives evidence too */
export async function takeSurvey(ports: ControlPorts, triesWrites = false): Promise<Survey> {
  const { machine } = ports.cluster;
  const asking = { ...REPORT, timeoutMs: keepsUpMs(ports) + REPORT.timeoutMs };
  const ask = async (id: string): Promise<Pick<SurveyedMember, 'state' | 'report' | 'clockAheadMs'>> => {
    if (!ports.reaches(id)) return { state: 'down' };
    const askedMs = ports.wallClockMs();
    return await ports.members.ask(id, asking, { triesWrites, padding: PADDING }).then(
      (report) => {
        const { wallClockMs = askedMs } = report;
        const nearestMs = Math.min(Math.max(wallClockMs, askedMs), ports.wallClockMs());
        return { state: 'reporting', report, clockAheadMs: wallClockMs - nearestMs };
      },
      (error) => ({
        state: !ports.reaches(id) ? 'down' : error instanceof StreamNotServed ? 'older' : 'silent',
      }),
    );
  };
  const leaving = machine.directory.leaving();
  const members = await Promise.all(
    [...machine.directory.list(), ...leaving].map(async (member) => ({
      ...member,
      isLeaving: leaving.includes(member),
      ...(await ask(member.id)),
    })),
  );
  members.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  const placements = machine.state(placementsModule);
  const takerCount = placements.takers().length;
  const records = machine
    .state(groupsModule)
    .list()
    .map((record) => {
      const { name } = record;
      const placement = placements.of(name);
      const copies = placement && Math.min(placements.copiesOf(name), takerCount);
      return { name, hosts: placement?.holders ?? holdersOf(record), placement, copies };
    });
  const { voters, autopilot } = machine.state(setupModule).setup?.settings ?? {};
  return new Survey({
    members,
    records,
    votersWanted: /^[0f]/i.test(autopilot ?? '') ? undefined : Number(voters ?? 0),
  });
}

/** Each capability is asked at one member: this one, unless it has the capability off or another keeps up with more groups. */
export async function askCapabilities(
  { cluster, members }: ControlPorts,
  survey: Survey,
  without: readonly string[],
): Promise<OwnFinding[]> {
  const rank = (member: SurveyedMember): number =>
    2 * survey.groups.filter(({ current }) => current.includes(member)).length +
    Number(member.id === cluster.service.memberId);
  const askedAt = new Map<string, string>();
  for (const { id, report } of survey.listed.sort((a, b) => rank(a) - rank(b)))
    for (const name of report?.capabilities ?? []) askedAt.set(name, id);
  const found = [...askedAt].map(([name, id]) =>
    members.ask(id, CAPABILITY_FINDINGS, { name, without }).catch(
      ({ message }: Error): OwnFinding => ({
        severity: 'failure',
        problem: `The capability ${name} gives no account at ${survey.nameOf(id)}: ${message}.`,
        remedy: 'Read its log.',
      }),
    ),
  );
  return (await Promise.all(found)).flat();
}

export class Survey {
  readonly members: readonly SurveyedMember[];
  /** Group 0 comes first. */
  readonly groups: readonly SurveyedGroup[];

  /** The ids of the spares of which autopilot may make one the second voter at any moment. From then on the cluster needs it. */
  readonly secondVoters: readonly string[];

  constructor({ members, records, votersWanted = 0 }: SurveyFacts) {
    this.members = members;
    const spares = this.listed.filter((member) => isSpare(member) && member.state !== 'down');
    this.secondVoters = this.voters.length === 1 && votersWanted > 1 ? idsOf(spares) : [];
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
    const atLeader = this.members.find(({ id }) => id === newest?.leader)?.report?.replicas[name];
    const isStuck = atLeader?.isStuck === true;
    const isServed = newest?.isCurrent === true && !isStuck;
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
      isStuck,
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

/** Its capability is off at every member. A witness keeps every group open, and serves none. */
export function isOutOfUse({ members }: Survey, { name, hosts, placement }: SurveyedGroup): boolean {
  const mayServe = ({ id, isLeaving, report }: SurveyedMember): boolean =>
    report === undefined
      ? !isLeaving && hosts.includes(id)
      : !report.isWitness && (name in report.replicas || (!isLeaving && report.opening.includes(name)));
  return placement === undefined && !members.some(mayServe);
}

/** Whether a member should serve the group now. */
export function isOn({ placement }: SurveyedGroup, id: string): boolean {
  return placement?.hosts.includes(id) ?? true;
}

export function areWitnesses(members: readonly SurveyedMember[]): boolean {
  return members.every(({ report }) => report?.isWitness);
}

export function among(members: readonly SurveyedMember[], ids: readonly string[]): SurveyedMember[] {
  return members.filter(({ id }) => ids.includes(id));
}

export function idsOf(members: readonly SurveyedMember[]): string[] {
  return members.map(({ id }) => id);
}
