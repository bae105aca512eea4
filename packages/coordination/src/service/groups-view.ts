/** Puts group 0's state and the members' reports together to what the planner sees (docs/internals/spec/placement.md). */

import { groupsModule } from '../groups/groups-module.ts';
import { placementsModule } from '../groups/placements-module.ts';
import { type GroupStep, planGroups, type SeenGroup, type SeenHost } from '../groups/planner.ts';
import type { Machine } from '../machine/machine-api.ts';
import { isPlainLearner, isSpare, type MemberFacts } from '../state/values.ts';
import { dueGroups } from './copy-steps.ts';

type ClusterState = Pick<Machine, 'state' | 'directory' | 'clusterVersion'>;

export interface GroupsReport extends Pick<SeenHost, 'zone' | 'isWitness' | 'isFull'> {
  readonly rank: number;
  /** By the name of each group that it leads. */
  readonly leads: Readonly<
    Record<string, { readonly epoch: number } & Pick<SeenGroup, 'voters' | 'successors'>>
  >;
  readonly down: readonly string[];
}

export interface GroupsView {
  readonly hosts: readonly SeenHost[];
  /** All groups except group 0, also those that wait to be founded. */
  readonly groups: readonly (SeenGroup & { readonly isPlaceable: boolean })[];
  /** What the planner does next. */
  readonly step: GroupStep | undefined;
}

/**
 * @param placeable the names of the groups that need not be on every member
 * @param reports by the id of each member that has answered
 */
export function viewGroups(
  machine: ClusterState,
  placeable: readonly string[],
  reports: ReadonlyMap<string, GroupsReport>,
): GroupsView {
  const { directory } = machine;
  const placements = machine.state(placementsModule);
  const records = machine.state(groupsModule);
  const roleOf = (member: MemberFacts): SeenHost['role'] => {
    if (directory.standing(member.id) !== 'member') return 'removed';
    if (placements.isDrained(member.id)) return 'drained';
    return member.name === '' || isPlainLearner(member) ? 'other' : 'taker';
  };
  const hosts = [...directory.list(), ...directory.leaving()].map((member): SeenHost => {
    const { id, name } = member;
    const { zone, isWitness = false, isFull = false } = reports.get(id) ?? {};
    return {
      id,
      name: name || id,
      role: roleOf(member),
      isUp: reports.has(id),
      zone,
      isWitness,
      isSpare: isSpare(member),
      isFull,
    };
  });
  const names = new Set([...records.list().map(({ name }) => name), ...placeable]);
  const groups = [...names].map((name) => ({
    name,
    isPlaceable: placeable.includes(name),
    copies: placements.copiesOf(name),
    isFounded: records.named(name) !== undefined,
    placement: placements.of(name),
    ...leadershipOf(name, reports),
    downAt: [...reports].flatMap(([id, { down }]) => (down.includes(name) ? id : [])),
  }));
  const due = dueGroups(machine, placeable);
  const step = planGroups(
    hosts,
    groups.filter(({ name }) => due.includes(name)),
  );
  return { hosts, groups, step };
}

/** A leader knows the ranks only of members that vote in group 0. */
function leadershipOf(
  name: string,
  reports: ReadonlyMap<string, GroupsReport>,
): Pick<SeenGroup, 'leader' | 'voters' | 'successors'> {
  const [newest] = [...reports]
    .flatMap(([id, { leads, rank }]) => (Object.hasOwn(leads, name) ? { id, rank, ...leads[name]! } : []))
    .sort((a, b) => b.epoch - a.epoch);
  const successors = newest?.successors.filter(
    (id) => (reports.get(id)?.rank ?? 0) >= Math.max(1, newest.rank),
  );
  return { leader: newest?.id, voters: newest?.voters ?? [], successors: successors ?? [] };
}
