/** Hashes and verifies passwords. Equal tries share one comparison, and its outcome is remembered. */

import { createHmac, randomBytes } from 'node:crypto';
import { sourceOf } from '@synod/network/sockets/connection-budget.ts';
import { UNREF } from '@synod/runtime/time/waiting.ts';
import { REPEAT_INTERVAL_MS, TRY_WAIT_MS_MAX } from './limits.ts';
import { type PasswordWorkerLimits, PasswordWorkers } from './password-workers.ts';
import { remember, SignInPace, senderOf } from './sign-in-pace.ts';

export interface PasswordHasherOptions extends PasswordWorkerLimits {
  /** The logarithm of the number of rounds: each step doubles the work. */
  readonly cost: number;
  readonly isLoginSecret?: PasswordHasher['isLoginSecret'];
}

/** One try to sign in. */
export interface PasswordTry {
  readonly user: string;
  readonly password: string;
  readonly address: string | undefined;
  /** Whether the client has left. */
  readonly isGone?: () => boolean;
}

/** Undefined: too many tries wait. Nothing is known about the password. */
type Outcome = boolean | undefined;

/** Work that equal tries share. */
interface Shared {
  readonly outcome: Promise<Outcome>;
  /** One for each try: whether its client still waits. */
  readonly wishes: (() => boolean)[];
}

class KnownOutcomes {
  /** By the digest of a hash and a password. A new password has a new hash, so the old one stops working at once. */
  readonly right = new Map<string, true>();
  /** By sender and digest. They are apart, so that wrong passwords do not displace right ones. */
  readonly sentRight = new Map<string, true>();
  readonly sentWrong = new Map<string, true>();
  readonly underWay = new Map<string, Shared>();
  readonly digestKey = randomBytes(32);
}

export class PasswordHasher {
  /** Whether the text is the secret of one of the user's login keys, in this member's current state. */
  readonly isLoginSecret: (user: string, text: string) => boolean;
  readonly pace: SignInPace;
  private readonly options: PasswordHasherOptions;
  private readonly workers: PasswordWorkers;
  private readonly known: KnownOutcomes;

  /** @param base another hasher, whose workers, pace and known outcomes this one shares */
  constructor(options: PasswordHasherOptions, base?: PasswordHasher) {
    this.options = options;
    this.isLoginSecret = options.isLoginSecret ?? (() => false);
    this.pace = base?.pace ?? new SignInPace();
    this.workers = base?.workers ?? new PasswordWorkers(options);
    this.known = base?.known ?? new KnownOutcomes();
  }

  /** For other users than the cluster's, whose login keys must not count. */
  withoutLoginKeys(): PasswordHasher {
    return new PasswordHasher({ ...this.options, isLoginSecret: () => false }, this);
  }

  /** `done` gets undefined if too many passwords wait. */
  hash(password: string, done: (hash: string | undefined) => void): void {
    this.workers.put({
      task: { kind: 'hash', password, cost: this.options.cost },
      address: '',
      account: 'new passwords',
      isWanted: () => true,
      done: (answer) => done(typeof answer === 'string' ? answer : undefined),
    });
  }

  /**
   * Whether the password matches the hash, or a login key of the user. Without a hash the answer is no, after the same time: the
   * response time must not reveal which users exist.
   */
  async verify({ user, password, address, isGone }: PasswordTry, hash: string | undefined): Promise<Outcome> {
    if (this.isLoginSecret(user, password)) return true;
    const digest = createHmac('sha256', this.known.digestKey).update(`${hash}:${password}`).digest('base64');
    const sender = senderOf(address, user);
    const sent = `${sender} ${digest}`;
    // Some clients send their password with every request.
    if (this.known.sentRight.has(sent)) return true;
    // An outdated password is no guess, so it does not slow down the sender's other passwords.
    if (this.known.sentWrong.has(sent))
      return UNREF.sleep(this.pace.take(sent, REPEAT_INTERVAL_MS) ?? TRY_WAIT_MS_MAX).then(() => false);
    return await this.shared(
      sent,
      () => isGone?.() !== true,
      async (isWanted) => {
        const waitMs = this.pace.take(sender);
        if (waitMs === undefined) return undefined;
        if (waitMs > 0) await UNREF.sleep(waitMs);
        const matches =
          this.known.right.get(digest) ??
          (await this.shared(digest, isWanted, (isStillWanted) =>
            this.compare(password, hash, address, isStillWanted),
          ));
        if (matches === undefined) return undefined;
        remember(matches ? this.known.sentRight : this.known.sentWrong, sent, true);
        if (matches) {
          remember(this.known.right, digest, true);
          this.pace.refund(sender);
        }
        return matches;
      },
    );
  }

  /** Ends the workers. Waiting tries get `undefined`. */
  stop(): Promise<void> {
    return this.workers.stop();
  }

  private shared(
    key: string,
    wish: () => boolean,
    begin: (isWanted: () => boolean) => Promise<Outcome>,
  ): Promise<Outcome> {
    const begun = this.known.underWay.get(key);
    begun?.wishes.push(wish);
    if (begun !== undefined) return begun.outcome;
    const wishes = [wish];
    const outcome = begin(() => wishes.some((waits) => waits())).finally(() =>
      this.known.underWay.delete(key),
    );
    this.known.underWay.set(key, { outcome, wishes });
    return outcome;
  }

  private compare(
    password: string,
    hash: string | undefined,
    address = '',
    isWanted: () => boolean,
  ): Promise<Outcome> {
    return new Promise((resolve) =>
      this.workers.put({
        task: { kind: 'compare', password, hash: hash ?? hashOfNobody(this.options.cost) },
        address: sourceOf(address),
        // All unknown names share a queue.
        account: hash ?? '',
        isWanted,
        done: (answer) => resolve(answer === undefined ? undefined : answer === true && hash !== undefined),
      }),
    );
  }
}

/** A valid hash that no password matches: salt and checksum are all zeros. */
function hashOfNobody(cost: number): string {
  return `$2b$${String(cost).padStart(2, '0')}$${'.'.repeat(53)}`;
}
