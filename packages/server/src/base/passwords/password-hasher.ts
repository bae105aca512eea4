/**
 * Hashes and verifies passwords in worker threads. Either takes tens of milliseconds of processor time, during which
 * the main loop could send no heartbeat. Threads start when they are first needed.
 */
import { createHmac, randomBytes } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import { PASSWORD_WORKERS_MAX, PASSWORDS_WAITING_MAX, VERIFIED_PASSWORDS_MAX } from './limits.ts';

/** A worker's task. It answers with the hash, or with whether the password matches. */
export type PasswordTask =
  | { readonly kind: 'hash'; readonly password: string; readonly cost: number }
  | { readonly kind: 'compare'; readonly password: string; readonly hash: string };

type TaskAnswer = string | boolean;

/** `undefined`: too many tasks wait, or the work failed. Nothing is known about the password. */
export type Done<Answer> = (answer: Answer | undefined) => void;

interface WaitingTask {
  readonly task: PasswordTask;
  readonly done: Done<TaskAnswer>;
}

export interface PasswordHasherOptions {
  /** The logarithm of the number of rounds: each step doubles the work. */
  readonly cost: number;
  readonly workersMax?: number;
  readonly waitingMax?: number;
  readonly isLoginSecret?: PasswordHasher['isLoginSecret'];
}

export class PasswordHasher {
  /** Whether the text is the secret of one of the user's login keys, in this member's current state. */
  readonly isLoginSecret: (user: string, text: string) => boolean;
  private readonly cost: number;
  private readonly workersMax: number;
  private readonly waitingMax: number;
  private readonly idle: Worker[] = [];
  /** The task of each busy worker. */
  private readonly busy = new Map<Worker, WaitingTask>();
  /** Oldest first. */
  private readonly waiting: WaitingTask[] = [];
  /** Digests of hashes with the passwords that matched them, oldest first. */
  private readonly verified = new Set<string>();
  private readonly digestKey = randomBytes(32);
  private stopped = false;

  constructor(options: PasswordHasherOptions) {
    this.cost = options.cost;
    this.isLoginSecret = options.isLoginSecret ?? (() => false);
    this.workersMax =
      options.workersMax ?? Math.max(1, Math.min(PASSWORD_WORKERS_MAX, availableParallelism() - 1));
    this.waitingMax = options.waitingMax ?? PASSWORDS_WAITING_MAX;
  }

  /** For other users than the cluster's, whose login keys must not count. It shares the workers. */
  withoutLoginKeys(): PasswordHasher {
    return Object.create(this, { isLoginSecret: { value: () => false } });
  }

  hash(password: string, done: Done<string>): void {
    this.put({ kind: 'hash', password, cost: this.cost }, (answer) =>
      done(typeof answer === 'string' ? answer : undefined),
    );
  }

  /**
   * Whether the password matches; undefined: too many wait to be compared. Without a hash the answer is no, after the same time:
   * the response time must not reveal which users exist. A right password is remembered, because some clients send theirs with
   * every request. A new password has a new hash, so the old one stops working at once. With `user`, a login key matches too.
   */
  async verify(password: string, hash: string | undefined, user?: string): Promise<boolean | undefined> {
    if (user !== undefined && this.isLoginSecret(user, password)) return true;
    const digest = createHmac('sha256', this.digestKey).update(`${hash}:${password}`).digest('base64');
    if (this.verified.has(digest)) return true;
    const answer = await new Promise<TaskAnswer | undefined>((done) =>
      this.put({ kind: 'compare', password, hash: hash ?? hashOfNobody(this.cost) }, done),
    );
    if (answer === undefined) return undefined;
    if (answer !== true || hash === undefined) return false;
    this.verified.add(digest);
    const [oldest = ''] = this.verified;
    if (this.verified.size > VERIFIED_PASSWORDS_MAX) this.verified.delete(oldest);
    return true;
  }

  /** Ends the workers. Waiting tasks get `undefined`. */
  async stop(): Promise<void> {
    this.stopped = true;
    const workers = [...this.idle.splice(0), ...this.busy.keys()];
    const open = [...this.busy.values(), ...this.waiting.splice(0)];
    this.busy.clear();
    for (const { done } of open) done(undefined);
    await Promise.all(workers.map((worker) => worker.terminate()));
  }

  private put(task: PasswordTask, done: Done<TaskAnswer>): void {
    if (this.stopped || this.waiting.length >= this.waitingMax) {
      done(undefined);
      return;
    }
    this.waiting.push({ task, done });
    this.assign();
  }

  private assign(): void {
    while (this.waiting.length > 0) {
      const worker = this.idle.pop() ?? this.startWorker();
      if (worker === undefined) return;
      const next = this.waiting.shift()!;
      this.busy.set(worker, next);
      worker.postMessage(next.task);
    }
  }

  private startWorker(): Worker | undefined {
    if (this.busy.size >= this.workersMax) return undefined;
    const extension = import.meta.url.endsWith('.ts') ? 'ts' : 'js';
    const worker = new Worker(new URL(`./password-worker.${extension}`, import.meta.url));
    // An idle worker must not keep the process alive. For a busy one, a client's connection does.
    worker.unref();
    worker.on('message', (answer: TaskAnswer) => this.answered(worker, answer));
    worker.on('error', () => this.answered(worker, undefined));
    return worker;
  }

  private answered(worker: Worker, answer: TaskAnswer | undefined): void {
    const current = this.busy.get(worker);
    this.busy.delete(worker);
    // A worker ends with its first error. The next task starts another one.
    if (answer !== undefined && !this.stopped) this.idle.push(worker);
    current?.done(answer);
    this.assign();
  }
}

/** A valid hash that no password matches: salt and checksum are all zeros. */
function hashOfNobody(cost: number): string {
  return `$2b$${String(cost).padStart(2, '0')}$${'.'.repeat(53)}`;
}
