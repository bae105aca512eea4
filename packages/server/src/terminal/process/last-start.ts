/** How a managed member or an agent was started last. The next start and `synod service install` take flags from it. */

import { existsSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fromLaterRelease } from '@synod/coordination/state/later-release.ts';
import { writeWhole } from '@synod/network/files/durable-files.ts';
import { ConfigFailure, refuse } from '../../base/flags/config-problem.ts';
import { pathWithHome } from '../../base/flags/home-path.ts';
import { type LastingVariables, lastingVariables } from './lasting-variables.ts';

export interface LastStart {
  /** Never `init`, which would found a new cluster on a disk that is not mounted. */
  readonly command: 'join' | 'agent';
  /** Without a token. */
  readonly flags: readonly string[];
  readonly workingDirectory: string;
  /** Undefined: an earlier release noted the start. */
  readonly environment?: LastingVariables;
  /** Of the file's owner. */
  readonly uid: number;
  readonly gid: number;
}

const FILE = 'last-start.json';
const VERSION = 1;

/** A full disk must not keep the process from running. */
export function noteStart(
  directory: string,
  start: Pick<LastStart, 'command' | 'flags'>,
  warn: (message: string) => void,
): void {
  try {
    writeWhole(
      join(directory, FILE),
      JSON.stringify({
        version: VERSION,
        ...start,
        workingDirectory: process.cwd(),
        environment: lastingVariables(process.env),
      }),
    );
  } catch (error) {
    warn(
      `could not note the flags for the next start and for \`synod service install\`: ${(error as Error).message}`,
    );
  }
}

/** @throws ConfigFailure if a later release wrote it */
export function lastStartIn(directory: string): LastStart | undefined {
  const path = join(directory, FILE);
  if (!existsSync(path)) return undefined;
  const { uid, gid } = statSync(path);
  const { version, ...start } = JSON.parse(readFileSync(path, 'utf8'));
  if (version > VERSION) refuse(`${path} ${fromLaterRelease({ format: version })}.`);
  return { ...start, uid, gid };
}

/** The values that the last start had for the wanted flags, by name. @throws ConfigFailure if a later release wrote them */
export function rememberedFlags(
  directory: string,
  isWanted: (name: string) => boolean,
  warn: (message: string) => void,
): Map<string, string> {
  const values = new Map<string, string>();
  try {
    const { flags = [], workingDirectory = '' } = lastStartIn(directory) ?? {};
    // This start may have another working directory.
    const absolute = (path: string) => (path === 'npm' ? path : resolve(workingDirectory, path));
    for (const [at, word] of flags.entries()) {
      const [, name, text = flags[at + 1]] = /^--([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
      if (name === undefined || !text || !isWanted(name)) continue;
      if (name.endsWith('-bin')) values.set(name, text.replace(/[^:]+/g, absolute));
      else if (name.endsWith('-file'))
        values.set(
          name,
          text.replace(/[^,]+/g, (path) => absolute(pathWithHome(path.trim()))),
        );
      else values.set(name, name.endsWith('-dir') ? absolute(pathWithHome(text)) : text);
    }
  } catch (error) {
    if (error instanceof ConfigFailure) throw error;
    warn(
      `${join(directory, FILE)} cannot be read (${(error as Error).message}). This start has only the flags that it was given. If it needs others, start again with them.`,
    );
  }
  return values;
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
