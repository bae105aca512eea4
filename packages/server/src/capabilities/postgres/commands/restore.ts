/** `synod postgres restore`: recovers a backup in a member's data directory. Needs no cluster. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { lsnText, parseLsn } from '@synod/coordination/postgres/log/positions.ts';
import { makeDirectory } from '@synod/network/files/durable-files.ts';
import { groupDirectory } from '@synod/runtime/volume/group-directory.ts';
import { sayOnStderr } from '../../../terminal/process/say-on-stderr.ts';
import {
  HALTED_NOTE,
  RESTORED_DIRECTORY,
  type RecoveryTarget,
  restoreDatabase,
} from '../server/restore-backup.ts';
import { binDirectoryOfCommand, GROUP_NAME } from '../settings/settings.ts';
import { microsecondsOf } from './target-time.ts';

const PASSWORD_NOTE =
  'Roles keep their passwords, so the PostgreSQL password in a new admin.env is refused. If you lack the old password, run "synod postgres reset-password".';

interface Options {
  readonly dataDir: string;
  readonly toTime?: string;
  readonly toLsn?: string;
  readonly toName?: string;
  readonly postgresBin?: string;
  readonly postgresUser?: string;
}

export async function restore(file: string, options: Options): Promise<void> {
  const target = targetOf(options);
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true)
    throw new Error(`there is no file ${file}`);
  const home = groupDirectory(options.dataDir, GROUP_NAME);
  for (const used of [join(home, 'archive'), join(home, RESTORED_DIRECTORY)])
    if (existsSync(used) && readdirSync(used).length > 0)
      throw new Error(
        `${used} has a database already. Restore into the new data directories of a new cluster`,
      );
  const binDirectory = binDirectoryOfCommand(options.postgresBin, process.env);
  const choice = {
    binDirectory,
    systemUser: options.postgresUser ?? (process.env['ETCD_POSTGRES_USER'] || undefined),
  };
  makeDirectory(home);
  const lsn = await restoreDatabase({ file, home, choice, target, warn: sayOnStderr });
  process.stdout.write(
    `Restored up to ${lsnText(lsn)}. Do the same for the other members, and then start all of them.\n${PASSWORD_NOTE}\n${HALTED_NOTE}\n`,
  );
}

function targetOf({ toTime, toLsn, toName }: Options): RecoveryTarget {
  if (toLsn !== undefined) return { toLsn: parseLsn(toLsn) };
  if (toName === '') throw new Error('--to-name must not be empty');
  if (toName !== undefined) return { toName };
  return toTime === undefined ? {} : { toTimeMicroseconds: microsecondsOf(toTime, Date.now(), sayOnStderr) };
}
