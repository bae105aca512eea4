/** `~` in the values of flags. No shell expands it in a file, in a unit of systemd, or after `--flag=`. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { refuse } from './config-problem.ts';

const TAKES_PATH = /(^|-)(dir|file|bin|cert|key|cacert|backup-target|log-outputs)$/;

/** A path that exists as it is written stays so: earlier releases put their data into a directory named `~`. @throws ConfigFailure */
export function withHome(flag: string, text: string): string {
  if (!/^~(\/|$)/.test(text) || !TAKES_PATH.test(flag) || existsSync(text)) return text;
  try {
    return homedir() + text.slice(1);
  } catch {
    refuse(`--${flag} begins with ~, and this user has no home directory. Give the whole path.`);
  }
}
