/** What the parts of one run share: the plan, the time, the network, the history, and the first fault that was found. */

import { nextTick } from 'node:process';
import { setImmediate } from 'node:timers';
import { SeededRandom } from '@synod/simulator/random/seeded-random.ts';
import { EventQueue } from '@synod/simulator/world/event-queue.ts';
import { Network } from '@synod/simulator/world/network.ts';
import { Trace } from '@synod/simulator/world/trace.ts';
import { shown } from './kept-values.ts';
import { type CommandRandom, type MachineFactory, MachineSimulationError } from './machine-simulation.ts';

export interface MachinePlan {
  readonly seed: number;
  readonly protocol: 'raft' | 'paxos';
  readonly members: number;
  readonly factories: readonly MachineFactory[];
  readonly command: (random: CommandRandom) => unknown;
  readonly setup: readonly unknown[];
  readonly queries: readonly unknown[];
  readonly invariant?: ((machine: never) => unknown) | undefined;
  /** For the tests of the library. */
  readonly whenDiffers?: 'fetch';
}

export interface MachineFinding {
  readonly what: string;
  readonly at?: { readonly index?: number; readonly command: unknown } | undefined;
  readonly details?: readonly string[];
  /** The most likely first. */
  readonly causes: readonly string[];
  readonly error?: unknown;
}

export const LIBRARY_FAULT = 'This may be a fault of Synod. Please report it, with the machine and the seed.';
export const START_DATE_MS = Date.UTC(2030, 0, 1);

/** After so many events the event loop gets a turn, so that time limits of the test runner work. */
const EVENTS_A_TURN = 2_000;

export class MachineWorld {
  readonly plan: MachinePlan;
  readonly queue = new EventQueue();
  readonly network: Network;
  readonly history: string[] = [];
  readonly warnings = new Set<string>();
  readonly counts = { retries: 0, crashes: 0, snapshots: 0 };
  /** Set once. It ends the run. */
  failure: Error | undefined;
  private readonly realJobs: (() => Promise<void>)[] = [];

  constructor(plan: MachinePlan) {
    this.plan = plan;
    this.network = new Network(this.queue, plan.seed, new Trace(() => this.queue.nowMs, undefined));
  }

  get dateMs(): number {
    return START_DATE_MS + Math.floor(this.queue.nowMs);
  }

  randomFor(stream: string): SeededRandom {
    return new SeededRandom(this.plan.seed, stream);
  }

  note(text: string): void {
    this.history.push(`${(this.queue.nowMs / 1000).toFixed(3)} s: ${text}`);
  }

  sleep(milliseconds: number): Promise<void> {
    return new Promise((resolve) => this.queue.after(milliseconds, resolve));
  }

  /** Runs a job that takes real time. Nothing else happens meanwhile, so its speed cannot change the run. */
  standStill<Value>(job: () => Promise<Value>): Promise<Value> {
    return new Promise((resolve, reject) => this.realJobs.push(() => job().then(resolve, reject)));
  }

  /** For work that nobody awaits. If it throws, the run ends with that error. */
  spawn(work: Promise<unknown>): void {
    work.catch((error) => {
      this.failure ??= error;
    });
  }

  /** Lets time pass until the story has ended or a fault is found. */
  async play(story: () => Promise<void>): Promise<void> {
    let isOver = false;
    this.spawn(story().then(() => (isOver = true)));
    for (await this.settle(); !isOver && this.failure === undefined; await this.settle()) {
      this.queue.runNext(Number.POSITIVE_INFINITY);
      if (this.queue.count % EVENTS_A_TURN === 0) await new Promise((resolve) => setImmediate(resolve));
    }
  }

  /** Resolves when everything waits for simulated time. */
  async settle(): Promise<void> {
    for (;;) {
      // A tick that a reaction asks for comes after all other reactions.
      await Promise.resolve();
      await new Promise((resolve) => nextTick(resolve));
      const job = this.realJobs.shift();
      if (job === undefined) return;
      await job();
    }
  }

  fail({ what, at, details = [], causes, error }: MachineFinding): void {
    if (this.failure !== undefined) return;
    const { seed, protocol } = this.plan;
    const lines = [
      `Seed ${seed}, ${protocol}: ${what}`,
      ...(at === undefined
        ? []
        : [`  command${at.index === undefined ? '' : ` at index ${at.index}`}: ${shown(at.command)}`]),
      ...details.map((detail) => `  ${detail}`),
      ...causes.map((cause, place) => `${place === 0 ? 'Likely cause' : 'Or'}: ${cause}`),
      ...[...this.warnings].map((warning) => `A member warned: ${warning}`),
      `To repeat this run, add the options { seed: ${seed}, protocol: '${protocol}' }.`,
    ];
    const failure = new MachineSimulationError(lines.join('\n'), error === undefined ? {} : { cause: error });
    // Test runners print enumerable properties, and the history would bury the message.
    Object.defineProperty(failure, 'history', { value: [...this.history] });
    this.failure = Object.assign(failure, { seed, protocol, index: at?.index, command: at?.command });
  }
}
