/**
 * Changes that modules report to their member, besides results and events. Called inside `apply`, in log order, on
 * every member.
 */
import type { LeaseId } from './values.ts';

export interface StateChanges {
  /** A lease was granted, ended, or got a checkpoint of its remaining time. The leader's lease clock needs it. */
  leaseChanged(change: LeaseChange): void;
  /** A user signed in, or tokens became invalid. */
  authChanged(change: AuthChange): void;
  /** The list of members changed, or an address in it. */
  membersChanged(): void;
  /** A change of any other module, in that module's own form. */
  moduleChanged?(module: string, change: unknown): void;
}

export type LeaseChange =
  | {
      readonly kind: 'granted';
      readonly id: LeaseId;
      readonly ttlSeconds: number;
      readonly grantNumber: number;
    }
  | { readonly kind: 'ended'; readonly id: LeaseId }
  | {
      readonly kind: 'checkpointed';
      readonly id: LeaseId;
      readonly remainingSeconds: number;
      /** Both from the checkpoint command. */
      readonly epoch: number;
      readonly sequence: number;
    };

export type AuthChange =
  | { readonly kind: 'signedIn'; readonly user: string; readonly token: string }
  /** The user was deleted or has a new password, so the user's tokens are invalid. */
  | { readonly kind: 'signedOut'; readonly user: string }
  /** All tokens are invalid. */
  | { readonly kind: 'disabled' | 'allSignedOut' };
