/** Decides what a member does next with its copy of a group (docs/internals/spec/placement.md). */

import { groupsModule } from '../groups/groups-module.ts';
import { PLACEMENT_VERSION, placementsModule } from '../groups/placements-module.ts';
import type { Machine } from '../machine/machine-api.ts';

/** Group 0 at this member. */
type ClusterState = Pick<Machine, 'state' | 'clusterVersion'>;

export interface OwnCopy {
  readonly name: string;
  readonly member: string;
  readonly phase: 'closed' | 'opening' | 'open' | 'serving';
  /** False once the store is known to be deleted. */
  readonly mayHaveStore: boolean;
}

export type OwnCopyStep =
  | { readonly kind: 'open' | 'serve' | 'vacate' | 'giveUp' }
  /** `mustCatchUp`: only after a linearizable read of the group (H2). */
  | { readonly kind: 'confirm'; readonly edition: number; readonly mustCatchUp: boolean };

/** The member must have applied all of group 0 that it had applied before its start. Undefined: there is nothing to do now. */
export function nextCopyStep(machine: ClusterState, copy: OwnCopy): OwnCopyStep | undefined {
  const { name, member, phase, mayHaveStore } = copy;
  const placement = machine.state(placementsModule).of(name);
  const isHost = hostsGroup(machine, copy);
  if (phase === 'serving' && !isHost) return { kind: 'vacate' };
  if (!(placement?.holders.includes(member) ?? isHost)) {
    const isReleased = placement !== undefined || machine.state(groupsModule).isDropped(name);
    return mayHaveStore && isReleased ? { kind: 'giveUp' } : undefined;
  }
  if (phase === 'closed') return { kind: 'open' };
  if (phase === 'open' && isHost) return { kind: 'serve' };
  if (!placement?.awaited.includes(member)) return undefined;
  const mustCatchUp = placement.stage === 'copying';
  return mustCatchUp && phase === 'opening'
    ? undefined
    : { kind: 'confirm', edition: placement.edition, mustCatchUp };
}

export function hostsGroup(
  machine: ClusterState,
  { name, member }: Pick<OwnCopy, 'name' | 'member'>,
): boolean {
  return machine.state(placementsModule).of(name)?.hosts.includes(member) ?? isEverywhere(machine, name);
}

/** For a group without a placement. One that the planner is about to found is nowhere yet. */
export function isEverywhere(machine: ClusterState, name: string): boolean {
  const groups = machine.state(groupsModule);
  if (groups.named(name) !== undefined) return !groups.isDropped(name);
  return machine.clusterVersion < PLACEMENT_VERSION || !machine.state(placementsModule).isDue(name);
}

/** Those about which the planner decides. */
export function dueGroups(machine: ClusterState, placeable: readonly string[]): string[] {
  if (machine.clusterVersion < PLACEMENT_VERSION) return [];
  return placeable.filter((name) => machine.state(placementsModule).isDue(name));
}
