/** Background work that repeats, and remembers why it last failed. */
import { AssertionFailure } from '@synod/consensus';
import type { ControlLog, ControlRuntime } from './ports.ts';

/** Begin every `catch` that takes any error with this. A failed assertion must stop the member. */
export function rethrowBug(error: unknown): void {
  if (error instanceof AssertionFailure) throw error;
}

export class Tasks {
  /** By task: why its last run failed. */
  readonly troubles = new Map<string, string>();
  isStopped = false;
  private readonly runtime: ControlRuntime;
  private readonly log: ControlLog;

  constructor(runtime: ControlRuntime, log: ControlLog) {
    this.runtime = runtime;
    this.log = log;
  }

  /**
   * Runs the work now, and again after each pause. A pause is drawn from `pauseMs` to twice that, which separates members that
   * want the same turn.
   * @param task continues the words "could not"
   */
  repeat(task: string, pauseMs: number, work: () => unknown): void {
    const { sleep, random, inBackground } = this.runtime;
    const loop = async (): Promise<void> => {
      for (; !this.isStopped; await sleep(pauseMs * (1 + random()))) await this.run(task, work);
    };
    inBackground(loop());
  }

  private async run(task: string, work: () => unknown): Promise<void> {
    try {
      await work();
      this.troubles.delete(task);
    } catch (error) {
      rethrowBug(error);
      const { message } = error as Error;
      if (!this.isStopped && this.troubles.get(task) !== message)
        this.log.warn(`could not ${task}: ${message}`);
      this.troubles.set(task, message);
    }
  }
}
