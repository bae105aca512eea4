/**
 * JSON web tokens: a signed user name and auth revision. The cluster stores nothing about them, so every holder of
 * the private key can issue them. Signing and verifying run in the platform's thread pool. The library is loaded with
 * the first token, because most members use simple tokens.
 */

import { createPrivateKey, createPublicKey, createSecretKey, hash, type KeyObject } from 'node:crypto';
import type { AuthFacts, Caller } from '@synod/coordination';
import { TOKEN_CHARACTERS_MAX, VERIFIED_TOKENS_MAX } from './limits.ts';
import type { TokenIssue, TokenOwner, Tokens } from './tokens.ts';
import type { SignMethod } from './web-token-options.ts';

export interface WebTokenKeys {
  readonly signMethod: SignMethod;
  readonly ttlMs: number;
  /** The contents of the key files; at least one is given. For HS… methods it is the secret itself. */
  readonly publicKey: Buffer | undefined;
  readonly privateKey: Buffer | undefined;
}

export interface WebTokenParts {
  readonly keys: WebTokenKeys;
  /** The wall clock, because the expiry in a token is also for other machines. */
  readonly nowMs: () => number;
  readonly accounts: Pick<AuthFacts, 'revision' | 'user'>;
  /** The group of a namespace. All share the keys, so a token names whose it is (NS2). Undefined: group 0. */
  readonly namespace?: string | undefined;
}

/** A verified token, valid until it expires. */
interface Verified {
  readonly caller: Extract<Caller, { kind: 'user' }>;
  /** Names the password that the user signed in with. Tokens of other issuers have none. */
  readonly stamp: unknown;
  /** Infinity: the token does not expire. */
  readonly expiresAtMs: number;
}

export class WebTokenKind implements Tokens {
  private readonly parts: WebTokenParts;
  private readonly verifyKey: KeyObject;
  private readonly signKey: KeyObject | undefined;
  /** By token, oldest verification first. */
  private readonly verified = new Map<string, Verified>();

  /** @throws Error if the keys do not fit the method */
  constructor(parts: WebTokenParts) {
    this.parts = parts;
    const { signMethod, publicKey, privateKey } = parts.keys;
    if (signMethod.startsWith('HS')) {
      this.signKey = createSecretKey(privateKey ?? publicKey!);
      this.verifyKey = this.signKey;
    } else {
      this.signKey = privateKey === undefined ? undefined : createPrivateKey(privateKey);
      this.verifyKey = createPublicKey(publicKey ?? privateKey!);
    }
  }

  /** Signs and verifies a test token, so that wrong keys are found at the start. */
  async tryKeys(): Promise<void> {
    if (this.signKey === undefined) return;
    await this.verify(await this.sign('', 0));
  }

  identify(token: string, done: (owner: TokenOwner | undefined) => void): void {
    const known = this.verified.get(token);
    if (known !== undefined) {
      done(this.ownerOf(known));
      return;
    }
    if (token.length > TOKEN_CHARACTERS_MAX) {
      done(undefined);
      return;
    }
    this.verify(token).then(
      (verified) => {
        this.remember(token, verified);
        done(this.ownerOf(verified));
      },
      () => done(undefined),
    );
  }

  issue(user: string, authRevision: number, done: (issue: TokenIssue) => void): void {
    if (this.signKey === undefined) done({ kind: 'cannotSign' });
    else
      this.sign(user, authRevision).then(
        (token) => done({ kind: 'issued', token }),
        () => done({ kind: 'cannotSign' }),
      );
  }

  private ownerOf(token: Verified): TokenOwner {
    return { caller: () => (this.isValid(token) ? token.caller : undefined) };
  }

  /** Calls for root do not compare the auth revision, so only the stamp keeps a token from outliving its password (A7). */
  private isValid({ caller, stamp, expiresAtMs }: Verified): boolean {
    const { accounts, nowMs } = this.parts;
    if (expiresAtMs <= nowMs()) return false;
    return (
      stamp === undefined || caller.authRevision >= accounts.revision || stamp === this.stampOf(caller.name)
    );
  }

  /** Does not help to guess the password, because the salt stays secret. */
  private stampOf(user: string): string {
    return hash('sha256', this.parts.accounts.user(user)?.passwordHash ?? '', 'base64url');
  }

  private async sign(username: string, revision: number): Promise<string> {
    // The password may change during the import.
    const stamp = this.stampOf(username);
    const { SignJWT } = await import('jose');
    const { signMethod, ttlMs } = this.parts.keys;
    return new SignJWT({ username, revision, synod_stamp: stamp, synod_namespace: this.parts.namespace })
      .setProtectedHeader({ alg: signMethod, typ: 'JWT' })
      .setExpirationTime(Math.floor((this.parts.nowMs() + ttlMs) / 1000))
      .sign(this.signKey!);
  }

  /** Accepts only the configured method: a token must not choose how it is verified. */
  private async verify(token: string): Promise<Verified> {
    const { jwtVerify } = await import('jose');
    const { payload } = await jwtVerify(token, this.verifyKey, {
      algorithms: [this.parts.keys.signMethod],
      currentDate: new Date(this.parts.nowMs()),
    });
    const { username, revision, exp, synod_stamp: stamp } = payload;
    if (typeof username !== 'string' || typeof revision !== 'number' || !Number.isSafeInteger(revision))
      throw new Error('a token without a user and an auth revision');
    if (payload['synod_namespace'] !== this.parts.namespace) throw new Error('a token for other users');
    const expiresAtMs = exp === undefined ? Number.POSITIVE_INFINITY : exp * 1000;
    return {
      caller: { kind: 'user', name: username, authRevision: Math.max(0, revision) },
      stamp,
      expiresAtMs,
    };
  }

  private remember(token: string, verified: Verified): void {
    for (const oldest of this.verified.keys()) {
      if (this.verified.size < VERIFIED_TOKENS_MAX) break;
      this.verified.delete(oldest);
    }
    this.verified.set(token, verified);
  }
}
