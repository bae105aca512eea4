/** Remembers which steps have passed on which source, so that `npm run test:all` can go on after an interruption. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';

export interface StepResult {
  readonly command: string;
  readonly seconds: number;
  /** Numbers of tests. */
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  /** Set if the result is from an earlier run: the source on which the step passed. */
  readonly source?: string;
  readonly failure?: StepFailure;
}

export interface StepFailure {
  readonly lastLines: string;
  /** The lines that name a failed test or file. */
  readonly tests: readonly string[];
}

export class PassedSteps {
  private readonly file: string;
  private readonly source: string;
  private readonly earlier: readonly StepResult[];

  constructor(options: { file: string; source: string; acceptsOtherSources: boolean }) {
    const { file, source, acceptsOtherSources } = options;
    this.file = file;
    this.source = source;
    this.earlier = (existsSync(file) ? readFileSync(file, 'utf8') : '')
      .split('\n')
      // A crash may have cut a line short.
      .filter((line) => line.endsWith('}'))
      .map((line) => JSON.parse(line) as StepResult)
      .filter((result) => acceptsOtherSources || result.source === source);
  }

  get(command: string): StepResult | undefined {
    return this.earlier.findLast((result) => result.command === command);
  }

  add(result: StepResult): void {
    appendFileSync(this.file, `\n${JSON.stringify({ ...result, source: this.source })}`);
  }
}

/** The commit of a working copy, followed by a hash of its uncommitted changes if it has any. */
export function sourceIn(directory: string): string {
  const git = (words: string, input = ''): string =>
    execFileSync('git', words.split(' '), { cwd: directory, input, encoding: 'utf8', maxBuffer: 2 ** 28 });
  const commit = git('rev-parse --short=8 HEAD').trim();
  const newFiles = git('ls-files --others --exclude-standard');
  const changes = git('diff --no-ext-diff HEAD') + newFiles + git('hash-object --stdin-paths', newFiles);
  return changes === ''
    ? commit
    : `${commit}+${createHash('sha256').update(changes).digest('hex').slice(0, 8)}`;
}
