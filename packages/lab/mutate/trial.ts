/** Tries mutants of one package against the package's tests. */
import { globSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { instrument, type Mutant } from './mutants.ts';
import { Tester } from './tester.ts';
import { Verdicts } from './verdicts.ts';

export interface TrialOptions {
  /** Absolute paths. */
  readonly testFiles: readonly string[];
  /** Where verdicts are kept between runs. */
  readonly directory: string;
  readonly jobs: number;
  readonly onVerdict: (mutant: Mutant, verdict: Verdict) => void;
}

/** Unreached: no test gets to a state in which the mutant would change a value. */
export type Verdict = 'killed' | 'survived' | 'unreached';

export class Trial {
  readonly mutants: Mutant[] = [];
  private readonly rewritten = new Map<string, string>();

  /** @param root the absolute path of the source folder */
  constructor(root: string) {
    for (const file of globSync('**/*.ts', { cwd: root }).sort()) {
      const path = join(root, file);
      const source = readFileSync(path, 'utf8');
      // These files have only assertions.
      this.rewritten.set(
        path,
        file.endsWith('invariants.ts') ? source : instrument(file, source, this.mutants),
      );
    }
  }

  /** Rejects if a test fails without a mutant. */
  async run(
    mutants: readonly Mutant[],
    { testFiles, directory, jobs, onVerdict }: TrialOptions,
  ): Promise<void> {
    const sources = [...this.rewritten.values()];
    const files = testFiles.map((file) => new Verdicts(file, { directory, sources }));
    const testers = Array.from({ length: jobs }, () => new Tester(this.rewritten));
    try {
      await share(testers, files, async (tester, verdicts) => {
        try {
          if (!verdicts.tests) verdicts.recordSurvey(await tester.survey(verdicts.file));
        } catch (cause) {
          throw new Error(`${relative('.', verdicts.file)} fails without a mutant. Mend it first.`, {
            cause,
          });
        }
      });
      await share(testers, mutants, async (tester, mutant) =>
        onVerdict(mutant, await judge(tester, mutant, files)),
      );
    } finally {
      await Promise.all(testers.map((tester) => tester.close()));
    }
  }
}

async function judge(tester: Tester, { id }: Mutant, files: readonly Verdicts[]): Promise<Verdict> {
  if (files.some(({ kills }) => kills.get(id))) return 'killed';
  const reaching = files.filter(({ tests }) => tests!.some(({ reached }) => reached.includes(id)));
  if (reaching.length === 0) return 'unreached';
  const untried = reaching.filter(({ kills }) => !kills.has(id));
  const tests = untried.flatMap(({ tests }) => tests!.filter(({ reached }) => reached.includes(id)));
  tests.sort((a, b) => a.elapsedMs - b.elapsedMs);
  const killer = await tester.killer(id, tests);
  for (const verdicts of untried)
    if (killer === undefined || killer === verdicts.file) verdicts.record(id, killer !== undefined);
  return killer === undefined ? 'survived' : 'killed';
}

/** Each tester takes the next item when it is free. */
async function share<Item>(
  testers: readonly Tester[],
  items: readonly Item[],
  work: (tester: Tester, item: Item) => Promise<void>,
): Promise<void> {
  const waiting = items.values();
  await Promise.all(
    testers.map(async (tester) => {
      for (const item of waiting) await work(tester, item);
    }),
  );
}
