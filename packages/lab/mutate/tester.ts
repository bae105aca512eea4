/** One thread that runs tests. It is replaced when a mutant hangs it, ends it or takes all its memory. */
import { Worker } from 'node:worker_threads';
import type { Job, SurveyedTest } from './test-thread.ts';

const HEAP_MIB = 2048;
/** Node has no limit for a thread's buffers, so they are watched. */
const BUFFER_BYTES_MAX = 2 * 2 ** 30;
const WATCH_MS = 250;
/** For a loop that passes no mutant's place, and so counts no steps. Generous, because the machine may be busy. */
const TIME_FACTOR = 10;
const TIME_EXTRA_MS = 60_000;
const SURVEY_MS_MAX = 3_600_000;

export class Tester {
  private readonly rewritten: ReadonlyMap<string, string>;
  private thread: Worker | undefined;

  /** @param rewritten by absolute path: the source with its mutants */
  constructor(rewritten: ReadonlyMap<string, string>) {
    this.rewritten = rewritten;
  }

  /** Rejects if a test of the file fails. */
  survey(file: string): Promise<SurveyedTest[]> {
    return this.ask({ kind: 'survey', file }, SURVEY_MS_MAX);
  }

  /** The file of the first test that the mutant fails. Undefined: the mutant survives. */
  async killer(mutant: number, surveyed: readonly SurveyedTest[]): Promise<string | undefined> {
    const isUsed = this.thread !== undefined;
    const tests = surveyed.map(({ reached, ...test }) => test);
    const limitMs = tests.reduce((sum, test) => sum + test.elapsedMs * TIME_FACTOR, TIME_EXTRA_MS);
    try {
      return tests[await this.ask<number>({ kind: 'try', mutant, tests }, limitMs)]?.file;
    } catch {
      // An earlier mutant may be the cause, so only the end of a new thread counts.
      return isUsed ? this.killer(mutant, surveyed) : tests.at(-1)!.file;
    }
  }

  async close(): Promise<void> {
    const { thread } = this;
    this.thread = undefined;
    await thread?.terminate();
  }

  private async ask<Answer>(job: Job, limitMs: number): Promise<Answer> {
    this.thread ??= new Worker(new URL('test-thread.ts', import.meta.url), {
      workerData: this.rewritten,
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MIB, maxYoungGenerationSizeMb: 96 },
    });
    const { thread } = this;
    const { promise, resolve, reject } = Promise.withResolvers<Answer>();
    const ended = (): void => reject(new Error('a test never ended, or took too much memory'));
    const timer = setTimeout(ended, limitMs);
    const watch = setInterval(async () => {
      // A thread that is still starting has no statistics. One that has ended sends 'exit'.
      const heap = await thread.getHeapStatistics().catch(() => undefined);
      if (heap !== undefined && heap.external_memory > BUFFER_BYTES_MAX) ended();
    }, WATCH_MS);
    thread.on('message', resolve).on('error', reject).on('exit', ended).postMessage(job);
    try {
      return await promise;
    } catch (error) {
      await this.close();
      throw error;
    } finally {
      clearTimeout(timer);
      clearInterval(watch);
      thread.off('message', resolve).off('exit', ended).off('error', reject);
    }
  }
}
