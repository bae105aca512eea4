/** The commit that this program was built from. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** The build of the package defines it. */
declare const BUILT_COMMIT: string | undefined;

/** Ends in `-dirty` if tracked files were changed. Is `unknown` for sources without their git history. */
export function releaseCommit(): string {
  if (typeof BUILT_COMMIT === 'string') return BUILT_COMMIT;
  const root = join(import.meta.dirname, '../../../../..');
  // Without this check, git would describe any repository that contains the sources.
  if (!existsSync(join(root, '.git'))) return 'unknown';
  const words = ['describe', '--always', '--dirty', '--abbrev=8', '--exclude=*'];
  const { status, stdout } = spawnSync('git', words, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : 'unknown';
}
