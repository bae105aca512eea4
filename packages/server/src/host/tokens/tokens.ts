/** Issues tokens and identifies their users. There are two kinds, and a member uses one of them. */
import type { Caller, Failure } from '@synod/coordination';
import type { ServiceFailure } from '@synod/coordination/service/service-api.ts';

/** The user of a token. Long calls ask again whenever it matters. */
export interface TokenOwner {
  /** `undefined`: the token has become invalid. */
  caller(): Caller | undefined;
}

export type TokenIssue =
  | { readonly kind: 'issued'; readonly token: string }
  /** This member can verify tokens but not sign them, because it has no private key. */
  | { readonly kind: 'cannotSign' }
  | Failure
  | ServiceFailure;

export interface Tokens {
  /** `undefined`: the token is invalid. `done` is called once, possibly before this returns. */
  identify(token: string, done: (owner: TokenOwner | undefined) => void): void;
  /**
   * Issues a token for a user whose password was checked at this auth revision. Fails with `authRevisionOld` if that
   * is not the current one.
   */
  issue(user: string, authRevision: number, done: (issue: TokenIssue) => void): void;
}
