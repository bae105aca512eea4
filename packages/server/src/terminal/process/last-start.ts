/** How a managed member or an agent was started last, so that `synod service install` can write a unit that does the same. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { writeWhole } from '@synod/network/files/durable-files.ts';
import { refuse } from '../../base/flags/config-problem.ts';

export interface LastStart {
  /** Never `init`, which would found a new cluster on a disk that is not mounted. */
  readonly command: 'join' | 'agent';
  /** Without a token. */
  readonly flags: readonly string[];
  readonly workingDirectory: string;
  /** Of the file's owner. */
  readonly uid: number;
  readonly gid: number;
}

const FILE = 'last-start.json';

/** A full disk must not keep the process from running. */
export function noteStart(
  directory: string,
  start: Pick<LastStart, 'command' | 'flags'>,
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
  if (!existsSync(path)) return undefined;
  const { uid, gid } = statSync(path);
  return { ...JSON.parse(readFileSync(path, 'utf8')), uid, gid };
}

/** Root would leave files there that the owner cannot open. @throws ConfigFailure */
export function refuseRootInOthers(directory: string): void {
  const path = join(directory, FILE);
  const owner = existsSync(path) ? statSync(path).uid : 0;
  if (owner !== 0 && process.getuid?.() === 0)
    refuse(
      `${directory} belongs to the user ${owner}. Start it as that user, not as root: sudo -u '#${owner}' synod …`,
    );
}
