/** What all roles of a member's PostgreSQL work with. */

import type { MemberId } from '@synod/consensus';
import type { Changes } from '@synod/coordination/postgres/reign/changes.ts';
import type { ReignPorts } from '@synod/coordination/postgres/reign/reign.ts';
import type { Tasks } from '@synod/coordination/waiting/tasks.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import type { HostDisk } from '../../../base/disk/disk-api.ts';
import { WRITTEN_BY } from '../../../base/log/recent-log.ts';
import type { GroupLog } from '../../../engine/groups/groups-api.ts';
import type { BasicHost } from '../../../host/host.ts';
import type { WalArchive } from '../log/archive.ts';
import type { VacuumHolds } from '../replication/vacuum-holds.ts';
import type { ServerDirectory } from '../server/server-directory.ts';
import { complaintIn } from '../server/server-log.ts';
import type { PostgresSettings } from '../settings/settings.ts';
import type { PostgresPeers } from './peers.ts';

export interface RoleParts extends ReignPorts {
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
  /** Whether this member has a link to another. */
  readonly reaches: (member: MemberId) => boolean;
  readonly links: BasicHost['links'];
  /** Then this member is the primary only while no other is fit. */
  readonly isDrained: () => boolean;
  readonly electionTimeoutMs: number;
  readonly clusterVersion: () => number;
  readonly tell: GroupLog['tell'];
  readonly holds: VacuumHolds;
  /** Notified when a role, the leader or the log's state changes, except by more WAL. */
  readonly changes: Changes;
  readonly log: Log;
  readonly tasks: Tasks;
  readonly stopped: AbortSignal;
}

export function otherVoters({ replica, self }: Pick<RoleParts, 'replica' | 'self'>): MemberId[] {
  return replica.status().membership.voters.filter((id) => id !== self);
}

/** Whether there are other voters, and this member has a link to none. */
export function isAlone(parts: RoleParts): boolean {
  const others = otherVoters(parts);
  return others.length > 0 && !others.some(parts.reaches);
}

/** Passes PostgreSQL's own log on. */
export function printTo(log: Log): (line: string) => void {
  return (line) =>
    log[complaintIn(line)?.startsWith('PANIC') ? 'error' : 'info'](`PostgreSQL: ${line}`, {
      [WRITTEN_BY]: 'postgres',
    });
}
