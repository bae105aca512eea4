/** Removes a directory in which a member's PostgreSQL may still run: it ends a moment after a killed member. */
import { rm } from 'node:fs/promises';

/** Not `rmSync`, which stops without an error if another process removes a file first. */
export function removeData(directory: string): Promise<void> {
  return rm(directory, { recursive: true, force: true, maxRetries: 20 });
}
