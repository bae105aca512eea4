/** Converts an error of the operating system to one of the Disk port. */
import type { DiskError } from '@synod/consensus';

const KIND_OF_CODE: Readonly<Record<string, DiskError['kind']>> = {
  ENOSPC: 'full',
  EDQUOT: 'full',
  EFBIG: 'full',
  EACCES: 'denied',
  EPERM: 'denied',
  EROFS: 'denied',
  EEXIST: 'exists',
};

export function toDiskError(path: string, error: NodeJS.ErrnoException): DiskError {
  return { kind: KIND_OF_CODE[error.code ?? ''] ?? 'failed', path, detail: error.message };
}
