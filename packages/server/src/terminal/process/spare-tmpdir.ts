/** A container with a read-only root may have no /tmp to write in. Commands then use the volume, which ETCD_DATA_DIR names. */
import { mkdirSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { mayWriteIn } from '@synod/network/files/durable-files.ts';

export function useSpareTmpdir(): void {
  withSpare((path) => {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    process.env['TMPDIR'] = path;
  });
}

/** For a new container, where no command runs yet. Removes what a killed command has left. */
export function clearSpareTmpdir(): void {
  withSpare((path) => rmSync(path, { recursive: true, force: true }));
}

function withSpare(use: (path: string) => void): void {
  const { ETCD_DATA_DIR: dataDirectory, TMPDIR } = process.env;
  if (!dataDirectory || TMPDIR || mayWriteIn('/tmp')) return;
  try {
    use(resolve(dataDirectory, '../synod-tmp'));
  } catch {
    // Most commands need no temporary files. The others report their own error.
  }
}
