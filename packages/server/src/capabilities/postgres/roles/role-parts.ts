/** What all roles of a member's PostgreSQL work with. */

import type { RolePorts } from '@synod/coordination/postgres/roles/role-ports.ts';
import type { Tasks } from '@synod/coordination/waiting/tasks.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import type { HostDisk } from '../../../base/disk/disk-api.ts';
import { WRITTEN_BY } from '../../../base/log/recent-log.ts';
import type { GroupLog } from '../../../engine/groups/groups-api.ts';
import type { WalArchive } from '../log/archive.ts';
import type { VacuumHolds } from '../replication/vacuum-holds.ts';
import type { ServerDirectory } from '../server/server-directory.ts';
import { complaintIn } from '../server/server-log.ts';
import type { PostgresSettings } from '../settings/settings.ts';
import type { PostgresPeers } from './peers.ts';

export interface RoleParts extends RolePorts {
  readonly replica: GroupLog['replica'];
  readonly archive: WalArchive;
  /** The group's directory. */
  readonly home: string;
  readonly directory: ServerDirectory;
  readonly settings: PostgresSettings;
  /** Only in a managed cluster: the password that a user's credentials file has for this role. Undefined: there is no such user. */
  readonly passwordOf: (role: string) => Promise<string | undefined>;
  readonly disk: HostDisk;
  readonly peers: PostgresPeers;
  readonly electionTimeoutMs: number;
  readonly clusterVersion: () => number;
  readonly tell: GroupLog['tell'];
  readonly holds: VacuumHolds;
  readonly log: Log;
  readonly tasks: Tasks;
  readonly stopped: AbortSignal;
}

/** Passes PostgreSQL's own log on. */
export function printTo(log: Log): (line: string) => void {
  return (line) =>
    log[complaintIn(line)?.startsWith('PANIC') ? 'error' : 'info'](`PostgreSQL: ${line}`, {
      [WRITTEN_BY]: 'postgres',
    });
}
