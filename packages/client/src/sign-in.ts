/**
 * The token of a user who signs in by name and password. Servers forget tokens after some time, when they restart,
 * and when users change. Then the client asks for a new one.
 */
import { SIGN_INS_MAX } from './limits.ts';

/** With this header, a member without a leader issues a token for calls that it answers by itself. */
export const LOCAL_SIGN_IN_HEADER = 'synod-local-sign-in';
/** Such a token begins with this. No other member knows it. */
export const LOCAL_TOKEN_PREFIX = 'local-';

export interface Credentials {
  readonly name: string;
  readonly password: string;
}

/** How servers refuse a token that has expired or was issued before users changed. */
const ENDED_TOKEN_TEXTS = [
  'etcdserver: invalid auth token',
  'etcdserver: revision of auth store is old',
  // Tokens are empty while authentication is disabled.
  'etcdserver: user name is empty',
];

export class SignIn {
  private readonly user: Credentials | undefined;
  /** Sent with each call. '' if authentication is disabled; undefined: a new token is needed. */
  private current: string | undefined;
  /** Tokens refused since one was last accepted. */
  private refusals = 0;

  /** A given token is used as it is, without a user, and never replaced. */
  constructor(user: Credentials | undefined, token: string | undefined) {
    this.user = token === undefined ? user : undefined;
    this.current = token;
  }

  /** The user who must sign in before the next call; undefined: none. `isLocal`: the member answers the call by itself. */
  due(isLocal: boolean): Credentials | undefined {
    return this.current === undefined || (!isLocal && this.hasLocalToken) ? this.user : undefined;
  }

  get hasLocalToken(): boolean {
    return this.current?.startsWith(LOCAL_TOKEN_PREFIX) === true;
  }

  get token(): string | undefined {
    return this.current;
  }

  /** Stores a new token; '' if authentication is disabled. */
  begin(token: string): void {
    this.current = token;
  }

  /** A call was accepted. */
  accepted(): void {
    this.refusals = 0;
  }

  /** Whether a call was refused because this token has expired. The next call then gets a new one. */
  hasEnded(token: string | undefined, refusal: string): boolean {
    if (this.user === undefined || !ENDED_TOKEN_TEXTS.some((text) => refusal.includes(text))) return false;
    // Calls run concurrently, so another one may have replaced the token already.
    if (this.current !== token) return true;
    this.current = undefined;
    return ++this.refusals <= SIGN_INS_MAX;
  }
}
