/** What a rotation of secrets and the deletion of a user ask the parts of a member that have accounts or sessions of their own. */
import { question } from '@synod/coordination/control/questions.ts';

/** A step of `synod secrets rotate`. It is repeated until it succeeds, and every member that is asked has the new key. */
export interface Revocation {
  readonly keyId: string;
  /** Whose old secrets must stop working. Undefined: only list what is left. */
  readonly revokes?: 'superusers' | 'applications' | undefined;
  /** Another member has answered for this capability, so what the members share has been changed. */
  readonly isDoneElsewhere?: boolean;
}

/** Something that a rotation leaves to the operator. */
export interface OldSecret {
  readonly owner: string;
  /** `inGrace` works until the rotation is finished. Only its owner can replace one that is `chosen`. */
  readonly state: 'inGrace' | 'revoked' | 'chosen';
  readonly remedy: string;
}

export const REVOCATION_MS = 60_000;

export function secretsQuestion(capability: string) {
  return question<Revocation, OldSecret[]>(`old-secrets-${capability}`, REVOCATION_MS);
}

/** What a member has made of a deleted user's account. `chosen`: its password is from no credentials file, so it stays. `down`: no server runs there. */
export type LoginEnd = 'none' | 'ended' | 'chosen' | 'waiting' | 'down';

export const LOGIN_END_MS = 10_000;

/** The input is the user's name. */
export function loginEndQuestion(capability: string) {
  return question<string, LoginEnd>(`end-login-${capability}`, LOGIN_END_MS);
}
