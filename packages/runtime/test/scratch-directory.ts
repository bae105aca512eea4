/** A directory that is deleted after its test. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export function scratchDirectory(test: { after(job: () => unknown): void }): string {
  const directory = mkdtempSync(join(tmpdir(), 'synod-cli-'));
  test.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}
