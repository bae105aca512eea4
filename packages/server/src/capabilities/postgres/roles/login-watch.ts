/** Notices a server that runs, but refuses logins because it is broken. Its open sessions may well go on working. */
import { STALL_MS } from '@synod/coordination/postgres/limits.ts';
import { SqlFailure } from '../wire/messages.ts';

/** SQLSTATE of errors of the system, internal errors, a bad configuration file, a full disk and a lack of memory. Users cause the others. */
const BROKEN = /^(58|XX|F0|53[12])/;

export class LoginWatch {
  private refusal: { readonly sinceMs: number; readonly text: string } | undefined;

  /** Undefined: the last login did not show the server to be broken. */
  get problem(): string | undefined {
    return this.refusal && `it refuses logins: ${this.refusal.text}`;
  }

  /** Call it with the outcome of each login of the member. */
  saw(error: unknown, nowMs: number): void {
    const isBroken = error instanceof SqlFailure && BROKEN.test(error.code);
    this.refusal = isBroken ? { sinceMs: this.refusal?.sinceMs ?? nowMs, text: error.message } : undefined;
  }

  /** @throws Error once only a new start of the server can help */
  check(nowMs: number): void {
    if (nowMs - (this.refusal?.sinceMs ?? nowMs) > STALL_MS) throw new Error(this.problem);
  }
}
