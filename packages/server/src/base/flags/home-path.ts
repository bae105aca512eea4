/** `~` in paths. No shell expands it in a file, in a unit of systemd, or after `--flag=`. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { refuse } from './config-problem.ts';

const TAKES_PATH = /(^|-)(dir|file|bin|cert|key|cacert|backup-target|log-outputs)$/;

/** The value of a flag, which may be a path. @throws ConfigFailure */
export function withHome(flag: string, text: string): string {
  return TAKES_PATH.test(flag) ? pathWithHome(text) : text;
}

/** A path that exists as it is written stays so: earlier releases put their data into a directory named `~`. @throws ConfigFailure */
export function pathWithHome(path: string): string {
  if (!/^~(\/|$)/.test(path) || existsSync(path)) return path;
  const home = homeDirectory();
  if (home === undefined)
    refuse(`${path} begins with ~, and this user has no home directory. Give the whole path.`);
  return home + path.slice(1);
}

/** Of a managed member or an agent. It does not depend on the working directory, so that the same command finds it again. */
export function usualDirectory(name: 'data' | 'agent'): string {
  const hasOwnPlace = process.getuid?.() !== 0 && homeDirectory() !== undefined;
  return hasOwnPlace ? pathWithHome(`~/.local/state/synod/${name}`) : `/var/lib/synod/${name}`;
}

function homeDirectory(): string | undefined {
  try {
    return homedir();
  } catch {
    // A container may run under a user ID that has no name.
    return undefined;
  }
}
