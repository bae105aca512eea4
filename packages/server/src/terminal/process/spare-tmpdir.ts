/** A container with a read-only root may have no /tmp to write in. Commands then use the volume, which ETCD_DATA_DIR names. */
import { mkdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { mayWriteIn } from '@synod/network/files/durable-files.ts';

/** @param isNewContainer no command uses the directory, so what a killed one has left can go */
export function useSpareTmpdir(dataDirectory: string, isNewContainer: boolean): void {
  if (mayWriteIn('/tmp')) return;
  const path = join(resolve(dataDirectory, '..'), 'synod-tmp');
  try {
    if (isNewContainer) rmSync(path, { recursive: true, force: true });
    else {
      mkdirSync(path, { recursive: true, mode: 0o700 });
      process.env['TMPDIR'] = path;
    }
  } catch {
    // Most commands need no temporary files. The others report their own error.
  }
}
