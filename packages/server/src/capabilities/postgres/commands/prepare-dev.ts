/** What `synod dev --with postgres` does before it starts its members. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { makeDirectory, writeWhole } from '@synod/network/files/durable-files.ts';
import { devHostsFile, devPasswordFile } from './dev-password.ts';
import { installBundle } from './install.ts';

/** Returns further flags for every member. */
export function prepareDev(
  { dataDir, postgresBin }: { readonly dataDir: string; readonly postgresBin?: string },
  endpoints: readonly string[],
): string[] {
  if (postgresBin === undefined) installBundle();
  const file = devPasswordFile(dataDir);
  makeDirectory(dataDir);
  if (!existsSync(file)) writeWhole(file, `${randomBytes(12).toString('hex')}\n`);
  writeWhole(devHostsFile(dataDir), endpoints.join(','));
  return [`--postgres-password-file=${file}`, `--postgres-bin=${postgresBin ?? ''}`];
}
