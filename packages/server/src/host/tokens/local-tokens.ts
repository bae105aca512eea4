/**
 * Tokens that a member without a leader issues (A16). Its users may be outdated, so only this process knows the
 * tokens, and they end as soon as it learns of a change of users or roles.
 */
import { randomBytes } from 'node:crypto';
import { LOCAL_TOKEN_PREFIX } from '@synod/client/sign-in.ts';
import type { Caller } from '@synod/coordination';
import { LOCAL_TOKEN_TTL_MS, LOCAL_TOKENS_MAX } from './limits.ts';

interface LocalToken {
  readonly caller: Extract<Caller, { kind: 'user' }>;
  readonly endMs: number;
}

export class LocalTokens {
  private readonly accounts: { readonly authRevision: number };
  private readonly nowMs: () => number;
  /** Oldest first. */
  private readonly tokens = new Map<string, LocalToken>();

  constructor(accounts: { readonly authRevision: number }, nowMs: () => number) {
    this.accounts = accounts;
    this.nowMs = nowMs;
  }

  /** For a user whose password was checked at this auth revision. */
  issue(name: string, authRevision: number): string {
    if (this.tokens.size >= LOCAL_TOKENS_MAX) this.tokens.delete(this.tokens.keys().next().value!);
    const text = LOCAL_TOKEN_PREFIX + randomBytes(16).toString('hex');
    const caller = { kind: 'user', name, authRevision } as const;
    this.tokens.set(text, { caller, endMs: this.nowMs() + LOCAL_TOKEN_TTL_MS });
    return text;
  }

  /** Undefined: the token is unknown here, or has ended. */
  find(text: string): Caller | undefined {
    const token = this.tokens.get(text);
    if (token === undefined || token.endMs <= this.nowMs()) return undefined;
    return token.caller.authRevision === this.accounts.authRevision ? token.caller : undefined;
  }
}
