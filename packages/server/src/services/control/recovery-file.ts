/** `recovery.json` in the data directory. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RecoveryStore } from '@synod/coordination/control/recovery/recovery-record.ts';
import { writeWhole } from '@synod/network/files/durable-files.ts';

const FILE_NAME = 'recovery.json';
const VERSION = 1;

export function recoveryFile(dataDirectory: string): RecoveryStore {
  const path = join(dataDirectory, FILE_NAME);
  return {
    read() {
      if (!existsSync(path)) return undefined;
      try {
        const { version, ...facts } = JSON.parse(readFileSync(path, 'utf8'));
        if (version !== VERSION)
          throw new Error(`it has version ${version}, and this release reads ${VERSION}`);
        return facts;
      } catch (cause) {
        throw new Error(`${path} cannot be read: ${(cause as Error).message}`, { cause });
      }
    },
    write: (facts) => writeWhole(path, `${JSON.stringify({ version: VERSION, ...facts })}\n`),
  };
}
