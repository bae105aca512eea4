/** The passphrase for access keys in a cluster of `synod dev`. It lies beside the data, which only suits development. */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Creates the file if it is missing. */
export function accessKeyFlags(dataDir: string): string[] {
  const path = join(dataDir, 'access-key-passphrase');
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  if (!existsSync(path))
    writeFileSync(path, `${randomBytes(32).toString('hex')}\n`, { mode: 0o600, flush: true });
  return [`--access-key-file=${path}`];
}
