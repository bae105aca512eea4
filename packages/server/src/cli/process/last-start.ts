/** How a managed member or an agent was started last, so that `synod service install` can write a unit that does the same. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeWhole } from '@synod/network/files/durable-files.ts';

export interface LastStart {
  /** Never `init`, which would found a new cluster on a disk that is not mounted. */
  readonly command: 'join' | 'agent';
  /** Without a token. */
  readonly flags: readonly string[];
  readonly workingDirectory: string;
}

const FILE = 'last-start.json';

/** A full disk must not keep the process from running. */
export function noteStart(
  directory: string,
  start: Omit<LastStart, 'workingDirectory'>,
  warn: (message: string) => void,
): void {
  try {
    writeWhole(
      join(directory, FILE),
      JSON.stringify({ version: 1, ...start, workingDirectory: process.cwd() }),
    );
  } catch (error) {
    warn(`could not note the flags for \`synod service install\`: ${(error as Error).message}`);
  }
}

export function lastStartIn(directory: string): LastStart | undefined {
  const path = join(directory, FILE);
  return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : undefined;
}
