/**
 * The tokens of users who signed in with a password. Every member learns them from the log and keeps them in memory. It
 * forgets a token that was not used there for a while. Tokens are not part of the state: after a member's restart its
 * clients sign in again.
 */

import { SIMPLE_TOKENS_MAX } from '../limits.ts';
import type { Caller } from '../state/caller.ts';
import type { AuthChange } from '../state/state-changes.ts';

interface Token {
  readonly user: string;
  deadlineMs: number;
  /** Cached for the next request. Replaced when the auth revision changes. */
  caller: Extract<Caller, { readonly kind: 'user' }>;
}

export interface SimpleTokensParts {
  /** How long a token is kept after its last use. */
  readonly ttlMs: number;
  readonly nowMs: () => number;
  readonly authRevision: () => number;
}

export class SimpleTokens {
  private readonly parts: SimpleTokensParts;
  /** In the order of their deadlines, to the second. */
  private readonly tokens = new Map<string, Token>();

  constructor(parts: SimpleTokensParts) {
    this.parts = parts;
  }

  get count(): number {
    return this.tokens.size;
  }

  /** The owner of a token. Undefined: the token is not known here or has expired. Counts as a use of the token. */
  find(text: string): Caller | undefined {
    const token = this.tokens.get(text);
    if (token === undefined) return undefined;
    const nowMs = this.parts.nowMs();
    if (token.deadlineMs <= nowMs) {
      this.tokens.delete(text);
      return undefined;
    }
    const deadlineMs = nowMs + this.parts.ttlMs;
    // Moving a token to the end is costly, so a busy token moves once in a second.
    if (Math.floor(deadlineMs / 1000) !== Math.floor(token.deadlineMs / 1000)) {
      this.tokens.delete(text);
      this.tokens.set(text, token);
    }
    token.deadlineMs = deadlineMs;
    const authRevision = this.parts.authRevision();
    if (token.caller.authRevision !== authRevision)
      token.caller = { kind: 'user', name: token.user, authRevision };
    return token.caller;
  }

  /** Takes note of an applied command that created or invalidated tokens. */
  changed(change: AuthChange): void {
    switch (change.kind) {
      case 'signedIn':
        this.add(change.user, change.token);
        return;
      case 'signedOut':
        for (const [text, { user }] of this.tokens) if (user === change.user) this.tokens.delete(text);
        return;
      case 'disabled':
      case 'allSignedOut':
        this.forgetAll();
    }
  }

  /** Called when a snapshot replaced the state, because some users may have been signed out since. */
  forgetAll(): void {
    this.tokens.clear();
  }

  tick(): void {
    const nowMs = this.parts.nowMs();
    for (const [text, { deadlineMs }] of this.tokens) {
      if (deadlineMs > nowMs) return;
      this.tokens.delete(text);
    }
  }

  private add(user: string, text: string): void {
    for (const oldest of this.tokens.keys()) {
      if (this.tokens.size < SIMPLE_TOKENS_MAX) break;
      this.tokens.delete(oldest);
    }
    const deadlineMs = this.parts.nowMs() + this.parts.ttlMs;
    const caller = { kind: 'user', name: user, authRevision: this.parts.authRevision() } as const;
    this.tokens.set(text, { user, deadlineMs, caller });
  }
}
