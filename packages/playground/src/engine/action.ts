/** What a user or a story does to a cluster, as data, so that it can be replayed and put into a link. */

export type HandAction =
  | {
      readonly kind: 'kill' | 'start' | 'pause' | 'resume' | 'isolate' | 'far' | 'lead';
      readonly place: number;
    }
  /** Changes one direction of a link. */
  | { readonly kind: 'cut' | 'slow' | 'mend'; readonly from: number; readonly to: number }
  | { readonly kind: 'clock'; readonly place: number; readonly percent: number }
  | { readonly kind: 'blackout' | 'heal' }
  | ClientAction;

export type ClientAction =
  | { readonly kind: 'put'; readonly place: number; readonly key: string; readonly value: string }
  /** `get` is linearizable. `peek` reads the member's own copy. */
  | { readonly kind: 'get' | 'peek'; readonly place: number; readonly key: string };

export interface TimedAction {
  /** A whole number. */
  readonly atMs: number;
  readonly action: HandAction;
}

/** `stale-read` is Raft twice: once with a planted bug, once without. */
export const LINEUPS = ['raft', 'paxos', 'both', 'stale-read'] as const;

/** Determines a run completely. */
export interface HandScript {
  readonly protocol: (typeof LINEUPS)[number];
  readonly members: number;
  /** Their places follow those of the members. They are down at first. */
  readonly observers?: number;
  readonly seed: number;
  /** In the order of their times. */
  readonly actions: readonly TimedAction[];
}

export function bothWays(kind: 'cut' | 'mend', [one, other]: readonly [number, number]): HandAction[] {
  return [
    { kind, from: one, to: other },
    { kind, from: other, to: one },
  ];
}
