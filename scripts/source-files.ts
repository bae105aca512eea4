/** The files that tidy.test.ts and manual.test.ts check. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const root = join(import.meta.dirname, '..');

export interface SourceFile {
  /** Relative to the root, with slashes. */
  readonly path: string;
  readonly text: string;
  readonly lines: number;
  /** The import specifiers as written. */
  readonly imports: readonly string[];
}

export function sourceFiles(pattern: string): SourceFile[] {
  return globSync(pattern, { cwd: root, exclude: (name) => name === 'node_modules' || name === 'dist' })
    .sort()
    .map((path) => {
      const text = readFileSync(join(root, path), 'utf8');
      const imports = [...text.matchAll(/(?:from|import)\s*\(?\s*'([^']+)'/g)].map((match) => match[1]!);
      return { path, text, lines: text.split('\n').length - 1, imports };
    });
}

export const shipped = sourceFiles('packages/*/src/**/*.{ts,tsx}');
export const everything = [
  ...shipped,
  ...sourceFiles(
    'packages/*/{test,harness,bench,cost,fuzz,interop,nemesis,drill,crash-images,explore,site}/**/*.ts',
  ),
  ...sourceFiles('scripts/**/*.ts'),
];

/** Fails with one line per offence, followed by the remedy for all of them. */
export function expectNone(offences: readonly string[], instead: string): void {
  assert.equal(offences.length, 0, `${offences.join('\n')}\n→ ${instead}`);
}
