/** `recovery.json` in the data directory. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RecoveryStore } from '@synod/coordination/control/recovery/recovery-record.ts';
import { fromLaterRelease } from '@synod/coordination/state/later-release.ts';
import { writeWhole } from '@synod/network/files/durable-files.ts';

const FILE_NAME = 'recovery.json';
/** Version 2 adds `outdated`, which an earlier release must not ignore. A file without it keeps version 1, so a member can go back. */
const VERSION = 2;

export function recoveryFile(dataDirectory: string): RecoveryStore {
  const path = join(dataDirectory, FILE_NAME);
  return {
    read() {
      if (!existsSync(path)) return undefined;
      try {
        const { version, ...facts } = JSON.parse(readFileSync(path, 'utf8'));
        if (version > VERSION) throw new Error(`it ${fromLaterRelease({ format: version })}`);
        if (version !== 1 && version !== VERSION) throw new Error(`it has version ${version}`);
        return facts;
      } catch (cause) {
        throw new Error(`${path} cannot be read: ${(cause as Error).message}`, { cause });
      }
    },
    write(facts) {
      const version = facts.outdated === undefined ? 1 : VERSION;
      writeWhole(path, `${JSON.stringify({ version, ...facts })}\n`);
    },
  };
}
