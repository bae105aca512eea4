/** The calls behind `synod group` and `synod member drain`. They run at members only. */

import { COPIES, PLACEMENT_VERSION, type PlacementCommand, placementsModule } from '@synod/coordination';
import type { Placer } from '@synod/coordination/control/placer.ts';
import type { GroupStep } from '@synod/coordination/groups/planner.ts';
import type { GroupsView } from '@synod/coordination/service/groups-view.ts';
import type { GroupList, ListedGroup } from '@synod/dashboard/glance/group-list.ts';
import { listText } from '@synod/dashboard/text/quantities.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { remainsQuestion } from '../../engine/groups/groups-api.ts';
import type { Host } from '../../host/host.ts';
import { answered, type OwnCall, OwnCallError } from '../../host/own-calls.ts';
import { submit } from '../../host/service-calls.ts';

export interface CopiesWanted {
  readonly name: string;
  readonly copies: number;
}

export interface DrainWanted {
  readonly member: string;
  readonly undo?: boolean;
}

/** Members of an earlier release would keep a removed group open. */
const REMOVAL_VERSION = 10;

export function groupActions(host: Host, placer: Placer, removable: readonly string[]) {
  const changing =
    <Input>(commandOf: (view: GroupsView, input: Input) => PlacementCommand) =>
    async (input: Input, { caller }: OwnCall) => {
      const view = await placer.look();
      await change(host, () => commandOf(view, input), caller);
      return await listGroups(host, placer);
    };
  return {
    list: (_: object) => listGroups(host, placer),
    set: changing(settingOf),
    drain: changing(drainOf),
    async remove({ name }: { readonly name: string }, { caller }: OwnCall) {
      if (!removable.includes(name))
        throw new OwnCallError(STATUS.notFound, `only the data of ${listText(removable)} can be removed`);
      await removalOf(host, name, caller)();
      return {};
    },
  };
}

/** Checks that a capability's group can be removed. The returned function deletes it at all members, if there is one. */
export function removalOf(host: Host, capability: string, caller: OwnCall['caller']): () => Promise<void> {
  if (host.clusterVersion() < REMOVAL_VERSION)
    throw new OwnCallError(
      STATUS.failedPrecondition,
      `${capability} can be removed when every member has run this release. Start or upgrade the others`,
    );
  const name = host.groups.currentName(capability);
  return async () => {
    if (host.groups.list().some((group) => group.name === name))
      await change(host, () => ({ module: 'placements', kind: 'drop', name }), caller);
  };
}

async function listGroups(host: Host, placer: Placer): Promise<GroupList> {
  const view = await placer.look();
  const list = listOf(host, view);
  const members = await Promise.all(
    list.members.map(async (one) =>
      one.role === 'drained' ? { ...one, remains: await remainsAt(host, view, one.id) } : one,
    ),
  );
  const [awaited] = members.flatMap(({ name, remains = [] }) => remains.map((phrase) => `${name} ${phrase}`));
  return { ...list, members, next: list.next ?? awaited ?? comingText(host, view) };
}

/** A member of a managed cluster asks for its role by itself. Only then can it take copies, and vote in the groups that are on every member. */
function comingText({ config }: Host, { hosts, groups }: GroupsView): string | undefined {
  const up = config.isManaged ? hosts.filter(({ isUp }) => isUp) : [];
  const joining = up.find(({ role }) => role === 'other');
  if (joining !== undefined) return `${joining.name} is still joining`;
  const voting = up.filter(({ role, isSpare }) => role === 'taker' && !isSpare);
  return groups
    .filter(({ placement, leader }) => placement === undefined && leader !== undefined)
    .flatMap(({ name, voters }) =>
      voting.flatMap((host) => (voters.includes(host.id) ? [] : `${host.name} gets its copy of ${name}`)),
    )[0];
}

/** The first answer counts, because the drained member may be down, and a witness has none. */
async function remainsAt(
  { members }: Host,
  { hosts, groups }: GroupsView,
  member: string,
): Promise<string[]> {
  const up = hosts.filter(({ isUp }) => isUp);
  const answers = groups
    .filter(({ isPlaceable }) => !isPlaceable)
    .map(({ name }) =>
      Promise.any(up.map(({ id }) => members.ask(id, remainsQuestion(name), member))).catch(
        () => `may still have work in group ${name}, for which no member answers. See \`synod health\``,
      ),
    );
  return (await Promise.all(answers)).flat();
}

async function change(
  host: Host,
  commandOf: () => PlacementCommand,
  caller: OwnCall['caller'],
): Promise<void> {
  if (host.clusterVersion() < PLACEMENT_VERSION)
    throw new OwnCallError(
      STATUS.failedPrecondition,
      'groups can move when every member has run this release. Start or upgrade the others',
    );
  const command = commandOf();
  if (!answered(await submit(host.service, placementsModule, command, caller)).isDone)
    throw new OwnCallError(
      STATUS.failedPrecondition,
      command.kind === 'drain'
        ? `fewer than ${COPIES[0]} voters and spares would be left for the copies. Add a member first`
        : 'the group was deleted meanwhile: see `synod group list`',
    );
}

function settingOf({ groups }: GroupsView, { name, copies }: CopiesWanted): PlacementCommand {
  if (![0, ...COPIES].includes(copies))
    throw new OwnCallError(
      STATUS.invalidArgument,
      `a group has ${COPIES.join(' or ')} copies; 0 means the default`,
    );
  const group = groups.find((one) => one.name === name);
  if (group?.isPlaceable) return { module: 'placements', kind: 'setCopies', name, copies };
  throw group === undefined && name !== '0'
    ? new OwnCallError(STATUS.notFound, `there is no group ${JSON.stringify(name)}: see \`synod group list\``)
    : new OwnCallError(
        STATUS.failedPrecondition,
        `group ${name} is on every member. Change the members to change its copies`,
      );
}

function drainOf({ hosts }: GroupsView, { member: given, undo }: DrainWanted): PlacementCommand {
  const members = hosts.filter(({ role }) => role !== 'removed');
  const [found, ...more] = members.filter(({ id, name }) => name === given || id === given.padStart(16, '0'));
  if (found === undefined || more.length > 0)
    throw new OwnCallError(
      STATUS.notFound,
      found === undefined
        ? `there is no member ${JSON.stringify(given)}. The members are ${listText(members.map(({ name }) => name).sort())}`
        : `several members are named ${given}. Give the ID that \`synod member list\` shows`,
    );
  return { module: 'placements', kind: 'drain', member: found.id, isDrained: undo !== true };
}

function listOf({ service }: Host, { hosts, groups, step }: GroupsView): GroupList {
  const { compare } = new Intl.Collator('en', { numeric: true });
  const nameOf = (id: string): string => hosts.find((host) => host.id === id)?.name ?? id;
  const namesOf = (ids: readonly string[]): string[] => ids.map(nameOf).sort(compare);
  const members = hosts.filter(({ role }) => role !== 'removed').map(({ id }) => id);
  const { leader } = service.status();
  const listed = groups.map(({ name, isPlaceable, isFounded, copies, placement, leader }): ListedGroup => {
    const { stage = 'settled', target = [], holders = [], awaited = [] } = placement ?? {};
    return {
      name,
      copies: isPlaceable ? copies : undefined,
      hosts: namesOf(placement?.hosts ?? (isFounded ? members : [])),
      leader: leader && nameOf(leader),
      reason: placement?.reason,
      move:
        stage === 'settled'
          ? undefined
          : {
              stage,
              to: namesOf(target),
              from: namesOf(holders.filter((id) => !target.includes(id))),
              awaited: namesOf(awaited),
            },
    };
  });
  const first = { name: '0', hosts: namesOf(members), leader: leader && nameOf(leader) };
  const holds = (id: string, { isPlaceable, isFounded, placement }: GroupsView['groups'][number]): boolean =>
    isPlaceable && (placement?.holders.includes(id) ?? isFounded);
  return {
    groups: [first, ...listed.sort((a, b) => compare(a.name, b.name))],
    members: hosts
      .map(({ id, name, zone, role, isUp }) => ({
        id,
        name,
        zone,
        isUp,
        role,
        copies: groups.filter((group) => holds(id, group)).length,
        leads: groups.filter((group) => group.isPlaceable && group.leader === id).length,
      }))
      .sort((a, b) => compare(a.name, b.name)),
    next: step && stepText(step, namesOf),
  };
}

function stepText(step: GroupStep, namesOf: (ids: readonly string[]) => string[]): string {
  switch (step.kind) {
    case 'move':
      return `${step.name} goes to ${listText(namesOf(step.target))}: ${step.reason}`;
    case 'handOver':
      return `the lead of ${step.name} goes to ${namesOf([step.to])}: ${step.reason}`;
    case 'excuse':
      return `${step.name} goes on without ${namesOf([step.member])}, which is down`;
    default:
      return step.reason;
  }
}
