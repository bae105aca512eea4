/** What `synod dev --with postgres` does before it starts its members. */

import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectory, writeWhole } from '@synod/network/files/durable-files.ts';
import { newestHome } from '../log/database-group.ts';
import { installedPrograms } from '../server/programs.ts';
import { BUNDLED } from '../settings/settings.ts';
import { devHostsFile, devPasswordFile } from './dev-password.ts';
import { installBundle } from './install.ts';

/** Returns further flags for every member. */
export async function prepareDev(
  { dataDir, postgresBin }: { readonly dataDir: string; readonly postgresBin?: string },
  endpoints: readonly string[],
): Promise<string[]> {
  if (postgresBin === BUNDLED || (postgresBin === undefined && !(await isInstalledFor(dataDir))))
    await installBundle();
  const file = devPasswordFile(dataDir);
  makeDirectory(dataDir);
  if (!existsSync(file)) writeWhole(file, `${randomBytes(12).toString('hex')}\n`);
  writeWhole(devHostsFile(dataDir), endpoints.join(','));
  return [`--postgres-password-file=${file}`, `--postgres-bin=${postgresBin ?? ''}`];
}

/** Whether the machine has a PostgreSQL, and of the right version if the cluster has data. */
async function isInstalledFor(dataDir: string): Promise<boolean> {
  const path = join(newestHome(join(dataDir, 'm1')), 'server', 'data', 'PG_VERSION');
  const needed = existsSync(path) ? Number(readFileSync(path, 'utf8')) : undefined;
  return (await installedPrograms()).some(({ major }) => major === (needed ?? major));
}
