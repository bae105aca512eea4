/** The commands that change the list of members, and their results. Ids are 16 hex digits. */
import type { FailureOf, MemberFacts, Revision } from '../state/values.ts';

export type MemberCommand = { readonly module: 'members' } & MemberChange;

type MemberChange =
  /** A member publishes its name and addresses when it starts. Ignored if the member was removed. */
  | {
      readonly kind: 'publish';
      readonly id: string;
      readonly name: string;
      /** Only used for a member that is not in the list yet. For others, `update` changes the peer URLs. */
      readonly peerUrls: readonly string[];
      readonly clientUrls: readonly string[];
    }
  | {
      readonly kind: 'add';
      readonly id: string;
      readonly peerUrls: readonly string[];
      readonly isLearner: boolean;
      /**
       * The most learners that there may be, including this one. Each command carries it, so that all members decide
       * alike.
       */
      readonly learnersMax: number;
    }
  /** The id is never used again. */
  | { readonly kind: 'remove'; readonly id: string }
  | { readonly kind: 'update'; readonly id: string; readonly peerUrls: readonly string[] }
  /** Removes a member that lost its journal, and adds one with its addresses, its role and its `replacementId`. */
  | { readonly kind: 'replace'; readonly id: string }
  /** Makes a learner a voter. */
  | { readonly kind: 'promote'; readonly id: string }
  /**
   * Proposed by the leader: the consensus no longer needs this removed member, so other members may reject its
   * connections.
   */
  | { readonly kind: 'retire'; readonly id: string };

export type MemberResult =
  | {
      readonly kind: 'membersChanged';
      /** All current members, sorted by id. */
      readonly members: readonly MemberFacts[];
      readonly revision: Revision;
    }
  | FailureOf<MemberFailure>;

export type MemberFailure =
  /** The id is in use. */
  | { readonly code: 'memberExists' }
  /** Another member has one of the peer URLs. */
  | { readonly code: 'peerUrlExists' }
  | { readonly code: 'memberNotFound' }
  /** The member is a voter already. */
  | { readonly code: 'memberNotLearner' }
  | { readonly code: 'lastVoter' }
  | { readonly code: 'tooManyLearners' };
