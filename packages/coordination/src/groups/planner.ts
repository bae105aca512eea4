/** Decides the next step that evens out the copies and leaders of groups, and says why (docs/internals/spec/placement.md). */

import { majoritySize } from '@synod/consensus';
import { listText } from '../order/list-text.ts';
import { HostChoice, isLive, isTaker, leastBy, mayGetCopy, misfit } from './host-choice.ts';
import { nextHandOver } from './leader-balance.ts';
import type { GroupMove, Placement } from './placements-module.ts';

/** A member of the list, or a removed one that is not gone. A holder that is not among them is gone. */
export interface SeenHost {
  readonly id: string;
  readonly name: string;
  /** It has answered just now. Otherwise its zone is not known. */
  readonly isUp: boolean;
  /** `taker`: see `Placements.takers`. `other`: a plain learner, or a member that has never started. */
  readonly role: 'taker' | 'drained' | 'removed' | 'other';
  /** Undefined: it is a zone of its own. */
  readonly zone: string | undefined;
  readonly isWitness: boolean;
  readonly isSpare: boolean;
  /** Its disk is near the floor, so it gets no further copy. */
  readonly isFull: boolean;
}

export interface SeenGroup {
  readonly name: string;
  readonly copies: number;
  readonly isFounded: boolean;
  /** Undefined in a founded group: it is on every member. */
  readonly placement: Placement | undefined;
  readonly leader: string | undefined;
  /** As its leader has them. None without a leader. */
  readonly voters: readonly string[];
  /** The voters that its leader would hand over to now. */
  readonly successors: readonly string[];
  /** The members that have taken it down. */
  readonly downAt: readonly string[];
}

export type GroupStep =
  | ({ readonly kind: 'move' } & GroupMove)
  /** Confirms for a member that cannot. Only in the stage `vacating`. */
  | { readonly kind: 'excuse'; readonly name: string; readonly edition: number; readonly member: string }
  | {
      readonly kind: 'handOver';
      readonly name: string;
      readonly from: string;
      readonly to: string;
      readonly reason: string;
    }
  /** There is work, but no step is safe now. */
  | { readonly kind: 'wait'; readonly reason: string };

/** Undefined: everything is where it should be. */
export function planGroups(hosts: readonly SeenHost[], groups: readonly SeenGroup[]): GroupStep | undefined {
  let wait: GroupStep | undefined;
  for (const step of stepsByUrgency(new HostChoice(hosts, groups), groups)) {
    if (step?.kind === 'wait') wait ??= step;
    else if (step !== undefined) return step;
  }
  return wait;
}

/** A group that must wait does not hold up the others. Only a move that can go on does. */
function* stepsByUrgency(choice: HostChoice, groups: readonly SeenGroup[]): Generator<GroupStep | undefined> {
  for (const group of groups) if (!group.isFounded) yield founding(choice, group);
  const founded = groups.filter(({ isFounded }) => isFounded);

  const isMoving = ({ placement }: SeenGroup): boolean => (placement?.stage ?? 'settled') !== 'settled';
  const moving = founded.filter(isMoving);
  for (const group of moving) yield helpFor(choice, group, group.placement!);
  if (moving.some(({ leader }) => leader !== undefined)) return;

  const resting = founded.filter((group) => !isMoving(group));
  const needs = resting.flatMap((group) => needOf(choice, group) ?? []);
  for (const need of needs.sort((a, b) => a.urgency - b.urgency)) yield repair(choice, need);

  // A group with a member down is left alone: it has no copy to spare, and that member's zone is not known.
  const needy = new Set(needs.map(({ group }) => group));
  const sound = resting
    .filter((group) => group.leader !== undefined && !needy.has(group))
    .map((group) => ({ group, hosts: presentHosts(choice, group) }))
    .filter(({ group, hosts }) => group.placement && hosts.every((host) => isLive(group, host)));
  for (const one of sound) yield spreading(choice, one);
  yield balancing(choice, sound);
  yield nextHandOver(choice, founded);
}

function founding(choice: HostChoice, group: SeenGroup): GroupStep {
  const wanted = choice.wanted(group);
  const up = choice.targetFrom(group, []);
  if (up.length < majoritySize(wanted) || up.every(({ isWitness }) => isWitness))
    return waiting(group, `${majoritySize(wanted)} members to begin on`, MORE_MEMBERS);
  const down = choice.takers.filter(({ isUp }) => !isUp);
  return move(group, choice.filled(group, up, down, wanted), 'the group is new');
}

/** For a move under way. */
function helpFor(choice: HostChoice, group: SeenGroup, placement: Placement): GroupStep {
  const { name, edition, stage, hosts, target, holders, awaited } = placement;
  const absent = stage === 'vacating' ? awaited.find((id) => !choice.host(id)?.isUp) : undefined;
  if (absent !== undefined) return { kind: 'excuse', name, edition, member: absent };

  const blockers = blockersOf(choice, group, placement);
  if (blockers.length > 0) {
    // A member that is down keeps its place only if it has a vote. Any live holder may be the way back.
    const present = choice
      .hostsAmong(holders)
      .filter((host) => isLive(group, host) || (hosts.includes(host.id) && mayVote(group, host.id)));
    const next = choice.targetFrom(group, present);
    const isStuck = blockers.some((id) => !isLive(group, choice.host(id)));
    if (isStuck || !areSame(next, target)) {
      const reason = troubleOf(choice, blockers[0]!);
      return hasMajority(group, next) ? move(group, next, reason) : waitingForMajority(group, next, reason);
    }
  }
  if (group.leader === undefined) return waiting(group, 'a leader, to finish its move', LEADER_REMEDY);
  const lacking = target.filter((id) => !group.voters.includes(id));
  if (stage === 'switching' && lacking.length === 0)
    return waiting(group, 'its leader to release the former hosts', 'If that lasts, look at its log.');
  const names = namesOf(choice.hostsAmong(stage === 'switching' ? lacking : awaited));
  const work =
    stage === 'copying' ? 'get its state' : stage === 'vacating' ? 'send its clients away' : 'vote';
  return waiting(group, `${names} to ${work}`, 'If that lasts, look at their logs.');
}

/** The members of the target with which the move cannot end, or should not. */
function blockersOf(choice: HostChoice, group: SeenGroup, placement: Placement): string[] {
  const { stage, hosts, target, awaited } = placement;
  const live = target.filter((id) => isLive(group, choice.host(id)));
  // H11: the leader keeps the former voters while the target has no live majority.
  const mayKeepDown = group.leader === undefined || live.length >= majoritySize(target.length);
  return target.filter((id) => {
    const host = choice.host(id);
    if (stage === 'switching') return !live.includes(id) && !(mayKeepDown && mayVote(group, id));
    const isNeeded = stage === 'copying' && (awaited.includes(id) || !hosts.includes(id));
    return isNeeded && !(isLive(group, host) && isTaker(host!));
  });
}

/** Without a leader, nobody knows. */
function mayVote({ leader, voters }: SeenGroup, id: string): boolean {
  return leader === undefined || voters.includes(id);
}

interface Need {
  readonly group: SeenGroup;
  /** 0 is the most urgent. */
  readonly urgency: number;
  readonly reason: string;
}

function needOf(choice: HostChoice, group: SeenGroup): Need | undefined {
  const ids = group.placement?.hosts ?? choice.all.map(({ id }) => id);
  const wanted = choice.wanted(group);
  const lost = ids.find((id) => (choice.host(id)?.role ?? 'removed') === 'removed');
  if (lost !== undefined) return { group, urgency: 0, reason: troubleOf(choice, lost) };
  if (ids.length < wanted) return { group, urgency: 1, reason: `it has ${ids.length} of ${wanted} copies` };
  const unfit = ids.find((id) => !isTaker(choice.host(id)!));
  if (unfit !== undefined) return { group, urgency: 2, reason: troubleOf(choice, unfit) };
  if (ids.length > wanted)
    return { group, urgency: 3, reason: `it has ${ids.length} copies and needs ${wanted}` };
  return undefined;
}

function repair(choice: HostChoice, { group, reason }: Need): GroupStep {
  if (group.leader === undefined) return waiting(group, `a leader, because ${reason}`, LEADER_REMEDY);
  const present = presentHosts(choice, group);
  const target = choice.targetFrom(
    group,
    present.filter((host) => isLive(group, host) || mayVote(group, host.id)),
  );
  if (areSame(target, group.placement?.hosts ?? present.map(({ id }) => id)))
    return waiting(group, `a member to take a copy, because ${reason}`, MORE_MEMBERS);
  return hasMajority(group, target) ? move(group, target, reason) : waitingForMajority(group, target, reason);
}

/** It has a leader and the right number of hosts, and all of them are live takers. */
interface SoundGroup {
  readonly group: SeenGroup;
  readonly hosts: readonly SeenHost[];
}

/** Exchanges a host for a member that suits the others better. */
function spreading(choice: HostChoice, { group, hosts }: SoundGroup): GroupStep | undefined {
  const exchanges = hosts.flatMap((from) => {
    const others = hosts.filter((host) => host !== from);
    const before = misfit(from, others);
    if (before === 0 || choice.kinds.every((kind) => misfit(kind, others) >= before)) return [];
    const better = choice.takers.filter((to) => misfit(to, others) < before && mayGetCopy(group, to));
    const to = choice.filled(group, others, better, hosts.length)[others.length];
    return to === undefined ? [] : { from, to, others, change: misfit(to, others) - before };
  });
  const best = leastBy(exchanges, ({ from, change }) => [
    change,
    -choice.copiesAt(from),
    Number(from.id === group.leader),
  ]);
  if (best === undefined) return undefined;
  const { from, to, others } = best;
  return move(group, [...others, to], whyExchanged(from, to, others));
}

function whyExchanged(from: SeenHost, to: SeenHost, others: readonly SeenHost[]): string {
  const spare = others.find(({ isSpare }) => isSpare);
  if (from.isSpare && !to.isSpare && spare !== undefined) return `${namesOf([from, spare])} are both spares`;
  const neighbour = others.find(({ zone }) => zone !== undefined && zone === from.zone);
  return from.isWitness || neighbour === undefined
    ? `${from.name} is a witness, and ${to.name} can take its place`
    : `${namesOf([from, neighbour])} are both in the zone ${from.zone}`;
}

/** Moves a copy from the fullest member that can give one to the emptiest that can take it. */
function balancing(choice: HostChoice, sound: readonly SoundGroup[]): GroupStep | undefined {
  const emptiestFirst = choice.takers.toSorted((a, b) => choice.copiesAt(a) - choice.copiesAt(b));
  for (const from of emptiestFirst.toReversed()) {
    const receivers = emptiestFirst.filter((to) => choice.copiesAt(to) <= choice.copiesAt(from) - 2);
    if (receivers.length === 0) return undefined;
    const own = sound
      .filter(({ hosts }) => hosts.includes(from))
      .map(({ group, hosts }) => ({ group, others: hosts.filter((host) => host !== from) }));
    for (const to of receivers) {
      const movable = own.filter(
        ({ group, others }) =>
          mayGetCopy(group, to) && !others.includes(to) && misfit(to, others) <= misfit(from, others),
      );
      const best = leastBy(movable, ({ group }) => [Number(group.leader === from.id)]);
      if (best === undefined) continue;
      const reason = `${from.name} has ${choice.copiesAt(from)} copies and ${to.name} has ${choice.copiesAt(to)}`;
      return move(best.group, [...best.others, to], reason);
    }
  }
  return undefined;
}

function presentHosts(choice: HostChoice, { placement }: SeenGroup): readonly SeenHost[] {
  return placement === undefined ? choice.all : choice.hostsAmong(placement.hosts);
}

/** A majority must be live, and one of it must be able to lead. */
function hasMajority(group: SeenGroup, target: readonly SeenHost[]): boolean {
  const live = target.filter((host) => isLive(group, host));
  return live.length >= majoritySize(target.length) && live.some(({ isWitness }) => !isWitness);
}

function areSame(hosts: readonly SeenHost[], ids: readonly string[]): boolean {
  return hosts.length === ids.length && hosts.every(({ id }) => ids.includes(id));
}

function move(group: SeenGroup, hosts: readonly SeenHost[], reason: string): GroupStep {
  const idsOf = (some: readonly SeenHost[]): string[] => some.map(({ id }) => id).sort();
  return {
    kind: 'move',
    name: group.name,
    edition: group.placement?.edition ?? 0,
    target: idsOf(hosts),
    awaited: idsOf(hosts.filter((host) => isLive(group, host))),
    reason,
  };
}

/** Why this member cannot be a host. */
function troubleOf(choice: HostChoice, id: string): string {
  const host = choice.host(id);
  if (host === undefined) return `the member ${id} is gone`;
  const troubles: Record<SeenHost['role'], string> = {
    removed: 'was removed',
    drained: 'is drained',
    other: 'is neither a voter nor a spare',
    taker: host.isUp ? 'has taken the group down' : 'is down',
  };
  return `${host.name} ${troubles[host.role]}`;
}

const MORE_MEMBERS = 'Start the members that are down, free disk space, or add a member.';
const LEADER_REMEDY = 'Start its hosts, or run `synod recover` if most of them are lost.';

function waitingForMajority(group: SeenGroup, target: readonly SeenHost[], reason: string): GroupStep {
  const down = target.filter((host) => !isLive(group, host));
  const awaited = down.length > 0 ? namesOf(down) : 'a member that can lead it';
  return waiting(group, `${awaited} before it can move, because ${reason}`, MORE_MEMBERS);
}

function waiting({ name }: SeenGroup, what: string, remedy: string): GroupStep {
  return { kind: 'wait', reason: `The group ${name} waits for ${what}. ${remedy}` };
}

function namesOf(hosts: readonly SeenHost[]): string {
  return listText(hosts.map(({ name }) => name).sort());
}
