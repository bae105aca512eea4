/** What earlier runs have found, for each test file. It holds while the source, the file and what the file reads are the same. */
import { createHash } from 'node:crypto';
import {
  appendFileSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { SurveyedTest } from './test-thread.ts';

export class Verdicts {
  readonly file: string;
  /** By mutant: whether a test of this file fails. */
  readonly kills = new Map<number, boolean>();
  tests: readonly SurveyedTest[] | undefined;
  private readonly path: string;

  /** @param sources the rewritten text of all source files */
  constructor(file: string, { directory, sources }: { directory: string; sources: Iterable<string> }) {
    const hash = createHash('sha256').update(file);
    for (const text of [...sources, ...inputsOf(file)]) hash.update(text);
    mkdirSync(directory, { recursive: true });
    this.file = file;
    this.path = join(directory, hash.digest('hex'));
    if (!existsSync(this.path)) return;
    const [tests, ...lines] = readFileSync(this.path, 'utf8').split('\n');
    this.tests = JSON.parse(tests!);
    for (const [, mutant, verdict] of lines.map((line) => /^(\d+) (killed|survived)$/.exec(line) ?? []))
      if (verdict !== undefined) this.kills.set(Number(mutant), verdict === 'killed');
  }

  recordSurvey(tests: readonly SurveyedTest[]): void {
    this.tests = tests;
    writeFileSync(`${this.path}.new`, JSON.stringify(tests));
    renameSync(`${this.path}.new`, this.path);
  }

  record(mutant: number, isKilled: boolean): void {
    this.kills.set(mutant, isKilled);
    appendFileSync(this.path, `\n${mutant} ${isKilled ? 'killed' : 'survived'}`);
  }
}

/** The texts of a test file, of the test code that it imports, and of the transcripts in the folders that it names. */
function inputsOf(file: string): string[] {
  const paths = new Set([file]);
  const texts: string[] = [];
  for (const path of paths) {
    const text = readFileSync(path, 'utf8');
    texts.push(text);
    for (const [, name = ''] of text.matchAll(/from '(\.[^']+)'/g))
      if (!name.includes('/src/')) paths.add(join(dirname(path), name));
    for (const [, folder] of text.matchAll(/import\.meta\.dirname, '([^']+)'/g))
      for (const found of globSync(join(dirname(path), folder!, '*.txt')).sort()) paths.add(found);
  }
  return texts;
}
