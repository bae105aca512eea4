/** Removes the directories in which an upgrade and its checks work, and ends the servers in them (PG7). */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { UPGRADE_DIRECTORY } from '../settings/settings.ts';
import type { PostgresPrograms } from './programs.ts';
import { ServerDirectory } from './server-directory.ts';

/** In a workbench: the old version's files, once its server has stopped. */
export const OLD_DIRECTORY = 'old';

/** The paths of this process's workbenches. */
const inUse = new Set<string>();

/** Removes what a member has left that was killed during an upgrade or its checks. */
export async function removeWorkbenches({ path, programs }: ServerDirectory): Promise<void> {
  const all = join(path, UPGRADE_DIRECTORY);
  for (const name of await readdir(all))
    if (!inUse.has(join(all, name))) await remove(join(all, name), programs);
}

/** Removes the directory after the work, and not before. */
export function inWorkbench<Result>(
  directory: ServerDirectory,
  work: () => Promise<Result>,
): Promise<Result> {
  const { path, programs } = directory;
  inUse.add(path);
  return work().finally(() => {
    directory.close();
    return remove(path, programs).finally(() => inUse.delete(path));
  });
}

async function remove(path: string, programs: PostgresPrograms): Promise<void> {
  for (const place of [path, join(path, OLD_DIRECTORY)]) {
    const directory = new ServerDirectory(place, programs);
    await directory.endOrphans().finally(() => directory.close());
  }
  await rm(path, { recursive: true, force: true, maxRetries: 5 });
}
