/**
 * Hashes and compares passwords in worker threads. Either takes tens of milliseconds of processor time, during which the main
 * loop could send no heartbeat. Threads start when they are first needed. Waiting tasks take turns by address, then by account.
 */
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import { FairShare } from '../admission/fair-share.ts';
import { PASSWORD_WORKERS_MAX, PASSWORDS_WAITING_MAX } from './limits.ts';

/** A worker's task. It answers with the hash, or with whether the password matches. */
export type PasswordTask =
  | { readonly kind: 'hash'; readonly password: string; readonly cost: number }
  | { readonly kind: 'compare'; readonly password: string; readonly hash: string };

/** Undefined: too many tasks wait, the task was dropped, or the work failed. */
type TaskAnswer = string | boolean | undefined;

export interface TaskOrder {
  readonly task: PasswordTask;
  readonly address: string;
  readonly account: string;
  /** False: its clients have left, so it is dropped. */
  readonly isWanted: () => boolean;
  readonly done: (answer: TaskAnswer) => void;
}

export interface PasswordWorkerLimits {
  readonly workersMax?: number;
  readonly waitingMax?: number;
}

class Queue extends FairShare<TaskOrder> {
  readonly children = new Map<string, Queue>();

  child(name: string): Queue {
    const child = this.children.get(name) ?? new Queue(this);
    this.children.set(name, child);
    return child;
  }
}

export class PasswordWorkers {
  private readonly workersMax: number;
  private readonly waitingMax: number;
  private readonly idle: Worker[] = [];
  /** The task of each busy worker. */
  private readonly busy = new Map<Worker, TaskOrder>();
  private readonly waiting = new Queue();
  private waitingCount = 0;
  private stopped = false;

  constructor({ workersMax, waitingMax = PASSWORDS_WAITING_MAX }: PasswordWorkerLimits) {
    this.workersMax = workersMax ?? Math.max(1, Math.min(PASSWORD_WORKERS_MAX, availableParallelism() - 1));
    this.waitingMax = waitingMax;
  }

  put(order: TaskOrder): void {
    const queue = this.waiting.child(order.address).child(order.account);
    if (this.stopped || (this.waitingCount >= this.waitingMax && queue.hasJobs)) {
      order.done(undefined);
      return;
    }
    queue.add(order);
    this.waitingCount++;
    this.assign();
  }

  /** Ends the workers. Open tasks get `undefined`. */
  async stop(): Promise<void> {
    this.stopped = true;
    const workers = [...this.idle.splice(0), ...this.busy.keys()];
    const open = [...this.busy.values()];
    this.busy.clear();
    while (this.waitingCount > 0) open.push(this.next());
    for (const { done } of open) done(undefined);
    await Promise.all(workers.map((worker) => worker.terminate()));
  }

  private assign(): void {
    while (this.waitingCount > 0 && this.busy.size < this.workersMax) {
      const order = this.next();
      if (!order.isWanted()) {
        order.done(undefined);
        continue;
      }
      const worker = this.idle.pop() ?? this.startWorker();
      this.busy.set(worker, order);
      worker.postMessage(order.task);
    }
  }

  private next(): TaskOrder {
    const order = this.waiting.take(performance.now())!;
    this.waitingCount--;
    const ofAddress = this.waiting.child(order.address);
    const ofAccount = ofAddress.child(order.account);
    ofAccount.charge(1);
    if (!ofAccount.hasJobs) ofAddress.children.delete(order.account);
    if (!ofAddress.hasJobs) this.waiting.children.delete(order.address);
    return order;
  }

  private startWorker(): Worker {
    const extension = import.meta.url.endsWith('.ts') ? 'ts' : 'js';
    const worker = new Worker(new URL(`./password-worker.${extension}`, import.meta.url));
    // An idle worker must not keep the process alive. For a busy one, a client's connection does.
    worker.unref();
    worker.on('message', (answer: TaskAnswer) => this.answered(worker, answer));
    worker.on('error', () => this.answered(worker, undefined));
    return worker;
  }

  private answered(worker: Worker, answer: TaskAnswer): void {
    const current = this.busy.get(worker);
    this.busy.delete(worker);
    // A worker ends with its first error. The next task starts another one.
    if (answer !== undefined && !this.stopped) this.idle.push(worker);
    current?.done(answer);
    this.assign();
  }
}
