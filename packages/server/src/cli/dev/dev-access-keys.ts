/** The passphrase for access keys in a cluster of `synod dev`. It lies beside the data, which only suits development. */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DevMemberSpec, DevOptions } from './dev-options.ts';

/** Creates the file if the member needs it and it is missing. */
export function accessKeyFlags({ otherUrls }: DevMemberSpec, { dataDir }: DevOptions): string[] {
  if (!otherUrls.some(({ protocol }) => ['queues', 's3', 'webdav'].includes(protocol))) return [];
  const path = join(dataDir, 'access-key-passphrase');
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  if (!existsSync(path))
    writeFileSync(path, `${randomBytes(32).toString('hex')}\n`, { mode: 0o600, flush: true });
  return [`--access-key-file=${path}`];
}
