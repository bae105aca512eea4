/**
 * Who is signed in at this member. Sign-ins are not in the log, unlike the tokens of clients: an operator must be able to sign in
 * and learn why there is no leader. A sign-in ends when its user is deleted or gets another password.
 */

import { randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import type { AuthState } from '@synod/coordination/auth/auth-state.ts';
import type { PasswordTry } from '../../../base/passwords/password-hasher.ts';
import type { Host } from '../../../host/host.ts';
import { certificateUser } from '../../../host/http/certificate-user.ts';
import { SIGN_IN_IDLE_MS, SIGN_IN_LIFE_MS, SIGN_INS_PER_USER_MAX } from '../../../host/page-calls/limits.ts';
import { PageRefusal, refusalFor } from '../../../host/page-calls/page-refusal.ts';
import { Visitor, type VisitorStanding } from '../../../host/page-calls/visitor.ts';
import { isServiceFailure, read } from '../../../host/service-calls.ts';

/** Not `Authorization`, which a proxy in front of the dashboard may use for its own sign-in. */
const TOKEN_HEADER = 'synod-token';

interface SignIn {
  readonly name: string;
  /** Whether the password or the login key is still valid. */
  readonly holds: (auth: AuthState) => boolean;
  readonly beganMs: number;
  usedMs: number;
}

function hasHash(name: string, passwordHash: string | undefined): SignIn['holds'] {
  return (auth) => auth.user(name)?.passwordHash === passwordHash;
}

export class SignIns {
  private readonly host: Pick<Host, 'service' | 'passwords' | 'log'>;
  private readonly commonNameIsUser: boolean;
  private readonly nowMs: () => number;
  /** By token, oldest first. */
  private readonly open = new Map<string, SignIn>();

  constructor(
    host: SignIns['host'],
    commonNameIsUser: boolean,
    nowMs: () => number = () => performance.now(),
  ) {
    this.host = host;
    this.commonNameIsUser = commonNameIsUser;
    this.nowMs = nowMs;
  }

  /** @returns a token */
  async begin({
    name,
    password,
    address,
  }: Readonly<Record<'name' | 'password' | 'address', string>>): Promise<string> {
    if (!this.host.service.authEnabled)
      throw new PageRefusal(400, 'Authentication is disabled. Reload the page.');
    const passwordHash = (await this.accounts()).user(name)?.passwordHash;
    this.forgetExpired();
    const isLoginSecret = (): boolean => this.host.passwords.isLoginSecret(name, password);
    const hasKey = isLoginSecret();
    if (
      !hasKey &&
      (!(await this.matches({ user: name, password, address }, passwordHash)) || passwordHash === undefined)
    ) {
      this.host.log.warn('a sign-in to the dashboard failed', { 'remote-addr': address });
      throw new PageRefusal(403, 'The name or the password is wrong.');
    }
    const own = [...this.open].filter(([, signIn]) => signIn.name === name);
    if (own.length >= SIGN_INS_PER_USER_MAX) this.open.delete(own[0]![0]);
    const token = randomBytes(32).toString('base64url');
    const holds = hasKey ? isLoginSecret : hasHash(name, passwordHash);
    this.open.set(token, { name, holds, beganMs: this.nowMs(), usedMs: this.nowMs() });
    return token;
  }

  end(request: IncomingMessage): void {
    this.open.delete(String(request.headers[TOKEN_HEADER]));
  }

  /** @throws PageRefusal (as a rejection) if the request needs a user and has none */
  async visitorOf(request: IncomingMessage): Promise<Visitor> {
    const { service } = this.host;
    const auth = service.authEnabled ? await this.accounts() : undefined;
    const token = request.headers[TOKEN_HEADER];
    const certified = this.commonNameIsUser ? certificateUser(request) : undefined;
    const standing = (): VisitorStanding | undefined => {
      if (!service.authEnabled) return undefined;
      if (auth === undefined) throw refusalFor('userEmpty');
      const name = token ? this.userOf(String(token), auth) : certified;
      if (name === undefined || auth.user(name) === undefined) throw refusalFor('userEmpty');
      return { caller: { kind: 'user', name, authRevision: auth.revision }, rights: auth.rights };
    };
    standing();
    return new Visitor(standing);
  }

  private userOf(token: string, auth: AuthState): string | undefined {
    const signIn = this.open.get(token);
    if (signIn === undefined || this.hasExpired(signIn)) return undefined;
    if (!signIn.holds(auth)) return undefined;
    signIn.usedMs = this.nowMs();
    return signIn.name;
  }

  private async accounts(): Promise<AuthState> {
    const auth = await read(this.host.service, authModule, false, (state) => state);
    if (isServiceFailure(auth)) throw refusalFor(auth.code);
    return auth;
  }

  private async matches(signIn: PasswordTry, passwordHash: string | undefined): Promise<boolean> {
    const matches = await this.host.passwords.verify(signIn, passwordHash);
    if (matches === undefined)
      throw new PageRefusal(429, 'Too many wrong passwords, or too many at once. Try again in a moment.');
    return matches;
  }

  private hasExpired({ beganMs, usedMs }: SignIn): boolean {
    return this.nowMs() > Math.min(beganMs + SIGN_IN_LIFE_MS, usedMs + SIGN_IN_IDLE_MS);
  }

  private forgetExpired(): void {
    for (const [token, signIn] of this.open) if (this.hasExpired(signIn)) this.open.delete(token);
  }
}
