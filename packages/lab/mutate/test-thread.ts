/** Runs tests on the rewritten source: without a mutant to see which mutants each test reaches, or with one to see whether a test fails. */
import { registerHooks } from 'node:module';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parentPort, workerData } from 'node:worker_threads';
import { configureGlobal } from 'fast-check';
import { type CollectedTest, collected } from './collected-tests.ts';

export interface SurveyedTest {
  readonly file: string;
  /** Among the tests of the file. */
  readonly position: number;
  /** How often it passes a place that has a mutant. Unlike its time, this is the same in every run. */
  readonly steps: number;
  readonly elapsedMs: number;
  /** The mutants that would change a value in this test. No other can make it fail. */
  readonly reached: readonly number[];
}

export type Job =
  | { readonly kind: 'survey'; readonly file: string }
  | {
      readonly kind: 'try';
      readonly mutant: number;
      readonly tests: readonly Omit<SurveyedTest, 'reached'>[];
    };

/** A mutant with so many more steps than the original is in an endless loop. */
const STEPS_FACTOR = 20;
const STEPS_EXTRA = 2_000_000;
const NONE = -1;

const rewritten: ReadonlyMap<string, string> = workerData;
const testsByFile = new Map<string, CollectedTest[]>();
let active = NONE;
let steps = 0;
let stepsMax = Number.POSITIVE_INFINITY;
let reached: boolean[] = [];

Object.assign(globalThis, {
  mutation<Value>(id: number, original: Value, changed: Value): Value {
    if (++steps > stepsMax) throw new Error('the test does not end');
    if (original === changed) return original;
    reached[id] = true;
    return id === active ? changed : original;
  },
});
registerHooks({
  resolve: (specifier, context, next) =>
    next(
      specifier === 'node:test' ? new URL('collected-tests.ts', import.meta.url).href : specifier,
      context,
    ),
  load(url, context, next) {
    const source = url.startsWith('file:') ? rewritten.get(fileURLToPath(url)) : undefined;
    return source === undefined
      ? next(url, context)
      : { format: 'module-typescript', source, shortCircuit: true };
  },
});
// Nobody reads the counter-example, so shrinking it would only take time.
configureGlobal({ endOnFailure: true });

parentPort!.on('message', async (job: Job) => {
  // The thread ends if a test waits for something that cannot come.
  parentPort!.unref();
  parentPort!.postMessage(job.kind === 'survey' ? await survey(job.file) : await firstFailure(job));
  parentPort!.ref();
});

async function survey(file: string): Promise<SurveyedTest[]> {
  const surveyed: SurveyedTest[] = [];
  for (const [position, test] of (await testsOf(file)).entries()) {
    const startMs = performance.now();
    await run(test, NONE, Number.POSITIVE_INFINITY);
    const elapsedMs = performance.now() - startMs;
    surveyed.push({
      file,
      position,
      steps,
      elapsedMs,
      reached: Object.keys(reached).map(Number),
    });
  }
  return surveyed;
}

/** The position in `tests` of the first test that fails, or -1. */
async function firstFailure({ mutant, tests }: Job & { kind: 'try' }): Promise<number> {
  for (const [at, surveyed] of tests.entries()) {
    const test = (await testsOf(surveyed.file))[surveyed.position]!;
    const limit = surveyed.steps * STEPS_FACTOR + STEPS_EXTRA;
    try {
      await run(test, mutant, limit);
    } catch {
      // A mutant may have spoilt the state of a module. Then the test fails without one too, and that ends the thread.
      await run(test, NONE, limit);
      return at;
    }
  }
  return -1;
}

async function run(test: CollectedTest, mutant: number, limit: number): Promise<void> {
  [active, steps, stepsMax, reached] = [mutant, 0, limit, []];
  await test().finally(() => {
    [active, stepsMax] = [NONE, Number.POSITIVE_INFINITY];
  });
}

async function testsOf(file: string): Promise<CollectedTest[]> {
  if (!testsByFile.has(file)) {
    await import(pathToFileURL(file).href);
    testsByFile.set(file, collected.splice(0));
  }
  return testsByFile.get(file)!;
}
