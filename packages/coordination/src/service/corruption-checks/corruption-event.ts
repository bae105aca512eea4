/** What the corruption checks report, for the member's log. */
import type { MemberId } from '@synod/consensus';
import type { Revision } from '../../state/values.ts';
import type { NoKeyspaceSum } from './keyspace-hash-calls.ts';

/**
 * - `start`: a member compares itself with the others before it serves.
 * - `periodic`: the leader compares the current state of all members.
 * - `compaction`: the leader compares stored hashes of compactions.
 */
export type CorruptionCheck = 'start' | 'periodic' | 'compaction';

export interface MemberSum {
  readonly member: MemberId;
  readonly sum: number;
}

export type CorruptionEvent =
  /** Members have different data at the same revision. */
  | {
      readonly kind: 'hashesDiffer';
      readonly check: CorruptionCheck;
      readonly revision: Revision;
      /** -1: there was no compaction. */
      readonly compactedTo: number;
      readonly sums: readonly MemberSum[];
      /** The members that differ from a majority. Empty: no hash has a majority. */
      readonly blamed: readonly MemberId[];
    }
  /** A member has a later revision or compaction than the leader, which is impossible if both are sound. */
  | {
      readonly kind: 'aheadOfLeader';
      readonly member: MemberId;
      readonly revision: Revision;
      readonly compactedTo: number;
      readonly leaderRevision: Revision;
      readonly leaderCompactedTo: number;
    }
  /** The leader hashed its own store twice at the same revision and got different results. */
  | {
      readonly kind: 'ownHashChanged';
      readonly member: MemberId;
      readonly revision: Revision;
      readonly sums: readonly [number, number];
    }
  /** `isBlamed`: the difference has lasted so long that this observer is the damaged one. */
  | {
      readonly kind: 'differsFromParent';
      readonly parent: MemberId;
      readonly revision: Revision;
      readonly isBlamed: boolean;
    }
  /** A member could not be compared. */
  | {
      readonly kind: 'notCompared';
      readonly check: CorruptionCheck;
      readonly member: MemberId;
      readonly revision: Revision;
      readonly why: NoKeyspaceSum['why'] | 'otherCompaction';
    }
  /** `compared` of `members` members were compared, including this one, and all are equal. */
  | {
      readonly kind: 'hashesEqual';
      readonly check: CorruptionCheck;
      readonly revision: Revision;
      readonly compared: number;
      readonly members: number;
    }
  /** A check ended without a result. */
  | { readonly kind: 'checkFailed'; readonly check: CorruptionCheck; readonly why: string };
