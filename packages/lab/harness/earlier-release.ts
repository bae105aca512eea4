/**
 * Unpacks an earlier release from this repository's history for tests of upgrades. It uses the libraries that are
 * installed here.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT } from './paths.ts';
import { type Target, target } from './target.ts';

/** A commit for each earlier cluster version. */
export const EARLIER_RELEASES = {
  1: '0be2171',
  2: '9412d19b',
  3: '59aee197',
  4: 'c1484efd',
  5: '2ced1a7d',
  6: 'e7df372e',
  7: '8e5453db',
  8: 'c667c1f9',
  9: '87488c5b',
  10: '3dd8b3c8',
  11: '5f193872',
  12: '12153c26',
  13: '276a279b',
} as const;

/**
 * Returns this commit's version of this run's target. The caller must remove `directory`. It is outside `node_modules`, because
 * Node runs no TypeScript there.
 */
export function earlierRelease(commit: string): { readonly target: Target; readonly directory: string } {
  const directory = mkdtempSync(join(tmpdir(), `synod-${commit}-`));
  unpack(commit, directory);
  const [, ...leading] = target.leadingArguments;
  const mainFile = join(directory, 'packages/server/src/main.ts');
  return { target: { ...target, leadingArguments: [mainFile, ...leading] }, directory };
}

function unpack(commit: string, directory: string): void {
  mkdirSync(join(directory, 'node_modules', '@synod'), { recursive: true });
  let files: Buffer;
  try {
    files = execFileSync('git', ['archive', commit, 'packages'], { cwd: ROOT, maxBuffer: 2 ** 28 });
  } catch (error) {
    throw new Error(`commit ${commit} is missing: fetch the whole history (git fetch --unshallow)`, {
      cause: error,
    });
  }
  execFileSync('tar', ['-x', '-C', directory], { input: files });
  for (const name of readdirSync(join(directory, 'packages')))
    symlinkSync(join('..', '..', 'packages', name), join(directory, 'node_modules', '@synod', name));
  for (const name of readdirSync(join(ROOT, 'node_modules')))
    if (!name.startsWith('.') && name !== '@synod')
      symlinkSync(join(ROOT, 'node_modules', name), join(directory, 'node_modules', name));
}
