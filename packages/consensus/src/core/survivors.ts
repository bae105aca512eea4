/** How the survivors of a group that has lost its quorum for good find the copy to go on with. Each protocol has its own rules. */
import type { Entry } from '../vocabulary/entry.ts';
import type { Membership } from '../vocabulary/membership.ts';
import type { MemberId } from '../vocabulary/numbers.ts';
import type { RecoveredLog } from './core.ts';
import type { LogRecord, SnapshotMeta } from './effects.ts';

export interface SurvivorRules {
  /** @param commitIndex of the running replica, if there is one @throws MalformedBytes */
  position(log: RecoveredLog, commitIndex: number | undefined): SurvivorPosition;
  /** Of several equal copies the first. `isCertain`: no other copy can have a committed entry that this one contradicts. */
  best(copies: readonly SurvivorPosition[]): { readonly at: number; readonly isCertain: boolean };
  /** What the best copy, which is committed up to `after`, must know of this one. */
  contribution(log: RecoveredLog, after: number): Entry[];
  readonly forced: ForcedMembership;
  /** The hard state for a log that begins anew after a committed position. It keeps this member's votes and promises. */
  hardStateAt(log: RecoveredLog, start: SnapshotMeta): Uint8Array;
}

/** Plain data, which survivors send to each other. */
export interface SurvivorPosition {
  /** The highest term or ballot that this copy has seen. */
  readonly epoch: number;
  readonly lastIndex: number;
  /** That of the entry at `lastIndex`. */
  readonly lastEpoch: number;
  /** Undefined: the journal does not tell. */
  readonly commitIndex: number | undefined;
  /** A leader needs a quorum in each of these. */
  readonly memberships: readonly Membership[];
  /** Raft: the snapshot, and then the first entry of each later term. */
  readonly epochStarts: readonly { readonly index: number; readonly epoch: number }[];
}

export interface OtherSurvivors {
  /** The highest of their positions. */
  readonly epoch: number;
  /** All their contributions. */
  readonly entries: readonly Entry[];
}

/**
 * Makes the records after which this member is the only one of its group. Without `others`, they are empty if the journal never
 * decided anything. @throws MalformedBytes
 */
export type ForcedMembership = (
  recovered: RecoveredLog,
  self: MemberId,
  others?: OtherSurvivors,
) => LogRecord[];
