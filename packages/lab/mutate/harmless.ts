/**
 * Reads the lists of harmless mutants. A line `# FILE` names a source file. A line at the margin is a reason, and the indented lines
 * after it are the mutants for which it holds.
 */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Mutant } from './mutants.ts';

export type Named = Pick<Mutant, 'file' | 'name'>;

export function readHarmless(directory: string): Named[] {
  return globSync(join(directory, '*.txt')).flatMap((path) => {
    const listed: Named[] = [];
    let file: string | undefined;
    let hasReason = false;
    for (const [at, line] of readFileSync(path, 'utf8').split(/\r?\n/).entries()) {
      if (line.startsWith('# ')) [file, hasReason] = [line.slice(2).trim(), false];
      else if (!/^\s+\S/.test(line)) hasReason = line.trim() !== '';
      else if (file !== undefined && hasReason) listed.push({ file, name: line.trim() });
      else throw new Error(`${path}:${at + 1}: a mutant needs a line "# FILE" and a reason above it`);
    }
    return listed;
  });
}

export function keyOf({ file, name }: Named): string {
  return `${file} ${name}`;
}
