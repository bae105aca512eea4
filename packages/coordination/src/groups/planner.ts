/** Decides the next step that evens out the copies and leaders of groups, and says why (docs/internals/spec/placement.md). */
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
  throw new Error(`not written yet: ${hosts.length} ${groups.length}`);
}
