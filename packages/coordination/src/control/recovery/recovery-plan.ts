/** Decides from the survivors' reports which groups have lost their quorum, and which copy each goes on with. Changes nothing. */
import {
  allMembers,
  type Membership,
  majoritySize,
  type SurvivorPosition,
  type SurvivorRules,
} from '@synod/consensus';
import { type GroupRecord, holdersOf } from '../../groups/groups-module.ts';

export interface NamedMember {
  readonly id: string;
  readonly name: string;
}

export interface SurvivorReport extends NamedMember {
  /** In group 0. */
  readonly appliedIndex: number;
  /** Its list of members, with the removed ones that a group may still need. */
  readonly members: readonly NamedMember[];
  /** The survivor whose removal it would take back (RC9). Undefined: its release cannot do that. */
  readonly reinstates?: string | null;
  /** Group 0 first. */
  readonly groups: readonly (ReportedGroup & { readonly copy: GroupCopy })[];
}

export interface ReportedGroup extends GroupRecord {
  /** The holders of its placement. Undefined: it is on every member. */
  readonly holders?: readonly string[] | undefined;
}

export interface GroupCopy {
  /** Undefined: it has no journal that it can use. */
  readonly position?: SurvivorPosition | undefined;
  /** Why it cannot use its journal. */
  readonly problem?: string;
  /** Its store was set aside. It votes, but cannot go on alone. */
  readonly awaitsState?: boolean;
  /** Its store was deleted, or its journal is outdated. It counts as a former host, whatever the placement says. */
  readonly isFormer?: boolean;
  /** It has a leader, whom a quorum has just confirmed. */
  readonly leader?: string | undefined;
}

export interface RecoveryPlan {
  readonly survivors: readonly NamedMember[];
  readonly lost: readonly NamedMember[];
  /** The name of a survivor that was being removed, and stays (RC9). */
  readonly reinstated?: string | undefined;
  readonly groups: readonly GroupPlan[];
  /** Why nothing may be done, each with its remedy. */
  readonly obstacles: readonly string[];
}

export interface GroupPlan {
  readonly group: GroupRecord;
  /** In the order of the survivors. */
  readonly copies: readonly GroupCopy[];
  /** `kept`: the survivors are a quorum. `founded`: it never had data. `givenUp`: it begins empty, although it may have had data. */
  readonly outcome: 'kept' | 'forced' | 'founded' | 'givenUp' | 'refused';
  /** The place of the survivor that goes on with the group. */
  readonly from: number;
  /** The places of the former hosts whose journals may have entries that the group goes on without (RC8). */
  readonly outdated: readonly number[];
  /** For `refused`. */
  readonly obstacle?: string;
}

export interface PlanOptions {
  readonly rules: SurvivorRules;
  /** The names of groups that may begin empty. */
  readonly givenUp: readonly string[];
}

export function planRecovery(reports: readonly SurvivorReport[], options: PlanOptions): RecoveryPlan {
  const groups = newestGroups(reports).map((group) => planGroup(group, reports, options));
  const known = new Map<string, string>();
  for (const { position } of groups.flatMap(({ copies }) => copies))
    for (const id of position?.memberships.flatMap(allMembers) ?? []) known.set(id, '');
  for (const { id, name } of [...reports, newestOf(reports)].flatMap(({ members }) => members))
    known.set(id, name);
  for (const { id } of reports) known.delete(id);
  const unknown = options.givenUp.filter(
    (given) => !groups.some(({ group }) => group.number > 0 && group.name === given),
  );
  const { reinstated, obstacle } = reinstatement(groups[0], reports);
  return {
    survivors: reports.map(({ id, name }) => ({ id, name })),
    lost: [...known].map(([id, name]) => ({ id, name })),
    reinstated,
    groups,
    obstacles: [
      ...(obstacle === undefined ? [] : [obstacle]),
      ...groups.flatMap((group) => group.obstacle ?? []),
      ...laggardsIn(groups, reports).map(
        (name) =>
          `${name} has not caught up with group 0, and so cannot tell which data it has. Run synod recover again. If this stays, stop ${name}.`,
      ),
      ...unknown.map((name) => `The cluster has no group ${name} to give up.`),
    ],
  };
}

/** RC9: the survivor that goes on with group 0 takes the removal back, so its release must be able to. */
function reinstatement(
  first: GroupPlan | undefined,
  reports: readonly SurvivorReport[],
): { reinstated?: string; obstacle?: string } {
  const able = reports.filter(({ reinstates }) => reinstates !== undefined);
  if (first?.outcome !== 'forced' || able.length === 0) return {};
  const reinstated = reports.find(({ id }) => id === newestOf(able).reinstates)?.name;
  if (reinstated === undefined) return {};
  const from = reports[first.from]!;
  if (able.includes(from)) return { reinstated };
  return {
    obstacle: `Only ${reinstated} can still serve clients, and it was being removed. ${from.name} would go on with group 0, and its release cannot take a removal back. Upgrade ${from.name}, or stop it to go on without it.`,
  };
}

/** All applied states are prefixes of one log. */
function newestOf(reports: readonly SurvivorReport[]): SurvivorReport {
  return reports.reduce((a, b) => (b.appliedIndex > a.appliedIndex ? b : a));
}

export function newestGroups(reports: readonly SurvivorReport[]): ReportedGroup[] {
  return newestOf(reports).groups.map(({ copy: _, ...group }) => group);
}

export function lacksAny(report: SurvivorReport, groups: readonly ReportedGroup[]): boolean {
  return groups.some((group) => !report.groups.some(({ number }) => number === group.number));
}

/** RC5: an earlier release reports only the groups that its state knows. After a restart it may have further journals, even forced ones. */
function laggardsIn(groups: readonly GroupPlan[], reports: readonly SurvivorReport[]): string[] {
  // Without a quorum in group 0, nobody catches up.
  const forced = groups[0]?.outcome === 'kept' ? groups.filter(isForced).map(({ group }) => group) : [];
  return reports.filter((report) => lacksAny(report, forced)).map(({ name }) => name);
}

/** What the operator agrees to. */
export function summaryOf({ survivors, groups }: RecoveryPlan): string {
  return JSON.stringify([survivors.map(({ id }) => id).sort(), groups.map(({ outcome }) => outcome)]);
}

export function isForced({ outcome }: GroupPlan): boolean {
  return outcome !== 'kept' && outcome !== 'refused';
}

export function groupTitle({ name }: Pick<GroupRecord, 'name'>): string {
  return name === '' ? 'group 0' : `the group ${name}`;
}

/** Whether these members can elect a leader. */
export function areQuorum(
  members: readonly string[],
  { voters, outgoingVoters }: Pick<Membership, 'voters' | 'outgoingVoters'>,
): boolean {
  return [voters, outgoingVoters].every(
    (half) =>
      half.length === 0 || half.filter((id) => members.includes(id)).length >= majoritySize(half.length),
  );
}

/** RC5: an earlier run has forced the group on this member, which is not yet recorded as its holder. */
export function isBegunBy(member: string, { position, awaitsState }: GroupCopy): boolean {
  const membership = position?.memberships.at(-1);
  return !awaitsState && membership !== undefined && allMembers(membership).join() === member;
}

function planGroup(
  group: ReportedGroup,
  reports: readonly SurvivorReport[],
  { rules, givenUp }: PlanOptions,
): GroupPlan {
  const found = reports.map(({ groups }) => groups.find(({ number }) => number === group.number)?.copy ?? {});
  // A former host has only an old journal, and no state (H3).
  const former = reports.map(
    ({ id }, at) =>
      found[at]!.isFormer ||
      (group.holders?.includes(id) === false &&
        !isBegunBy(id, found[at]!) &&
        (holdersOf(group).includes(id) || found[at]!.position !== undefined)),
  );
  const copies = found.map((copy, at): GroupCopy => (former[at] ? {} : copy));
  const usable = reports.flatMap(({ id, name }, from) =>
    copies[from]!.problem === undefined && !former[from] ? { ...copies[from], id, name, from } : [],
  );
  const ids = usable.map(({ id }) => id);
  const planned = (outcome: GroupPlan['outcome'], from = 0): GroupPlan => {
    const keptIndex = outcome === 'forced' ? (found[from]!.position!.commitIndex ?? 0) : 0;
    const isOutdated = (at: number): boolean =>
      former[at]! && at !== from && (found[at]!.position?.lastIndex ?? 0) > keptIndex;
    const outdated = outcome === 'kept' || outcome === 'refused' ? [] : [...found.keys()].filter(isOutdated);
    return { group, copies, outcome, from, outdated };
  };
  const refused = (obstacle: string): GroupPlan => ({ ...planned('refused'), obstacle });
  const title = groupTitle(group);
  const holders = usable.filter(({ position }) => position !== undefined && position.lastIndex > 0);
  if (holders.length > 0) {
    const { at, isCertain } = rules.best(holders.map(({ position }) => position!));
    // Half of the voters of Multi-Paxos keep a leader, which they could not elect again. It has everything, and still commits.
    const leader = holders.find(({ id, leader }) => id === leader);
    const { position, awaitsState, name, from } = leader ?? holders[at]!;
    if (position!.memberships.every((membership) => areQuorum(ids, membership))) return planned('kept');
    if (awaitsState)
      return refused(
        `${name} has the best log of ${title}, but its store was set aside. Put state.replaced.lmdb back, or stop ${name} to go on without it.`,
      );
    if (isCertain || leader !== undefined) return planned('forced', from);
    return refused(
      `The survivors' logs of ${title} contradict each other, and either may be committed. Stop ${name} or the others, which then count as lost.`,
    );
  }
  const founders = group.founders as Membership['voters'];
  const hasMoved = group.holders !== undefined && group.holders.join() !== [...founders].sort().join();
  if (!hasMoved && areQuorum(ids, { voters: founders, outgoingVoters: [] })) return planned('kept');
  const remains = found.flatMap(({ position }, from) => (former[from] && position ? { position, from } : []));
  if (remains.length > 0 && givenUp.includes(group.name)) {
    const { from } = remains[rules.best(remains.map(({ position }) => position)).at]!;
    return { ...planned('givenUp', from), copies: found };
  }
  const host = usable.find(({ position }) => position !== undefined) ?? usable[0];
  if (host === undefined && remains.length === 0)
    return refused(`No survivor can use its journal of ${title}. Put the files back, or restore a backup.`);
  // The first entry needs a founder, and group 0 records a host before it sends anything (GR2).
  const mayHaveHadData =
    hasMoved || holdersOf(group).some((member) => group.founders.includes(member) && !ids.includes(member));
  if (host !== undefined && !mayHaveHadData) return planned('founded', host.from);
  if (host !== undefined && givenUp.includes(group.name)) return planned('givenUp', host.from);
  return refused(
    `No survivor has any data of ${title}, which other members have hosted. Bring one of those back, or restore a backup. To lose that data and begin the group empty, add --give-up-groups=${group.name}.`,
  );
}
