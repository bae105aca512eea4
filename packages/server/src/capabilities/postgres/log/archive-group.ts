/** Opens PostgreSQL's group with its archive, in the same way at a member with a server and at a witness. */
import { basename, dirname, join } from 'node:path';
import { LOG_TRIMMING, SLOW_DISK_MS, THRIFTY_INTERVAL_MS } from '@synod/coordination/postgres/limits.ts';
import type { GroupLog, GroupLogOptions, Groups } from '../../../engine/groups/groups-api.ts';
import { type ArchiveEvents, WalArchive } from './archive.ts';

/** Undefined: it cannot be read, and the group is down. */
export function openArchive(
  groups: Groups,
  home: string,
  events: Omit<ArchiveEvents, 'failed'>,
): WalArchive | undefined {
  const fail = (verb: string, { message }: Error): void =>
    groups.takeDown(
      basename(home),
      `PostgreSQL's archive in ${home} cannot be ${verb} (${message}). Free space or repair the disk`,
    );
  try {
    return new WalArchive(join(home, 'archive'), { ...events, failed: (error) => fail('written', error) });
  } catch (error) {
    fail('read', error as Error);
    return undefined;
  }
}

export function openArchiveGroup(
  groups: Groups,
  archive: WalArchive,
  listeners: Pick<GroupLogOptions, 'hear' | 'observe'>,
): Promise<GroupLog | undefined> {
  return groups.openLog({
    ...listeners,
    name: basename(dirname(archive.files.directory)),
    machine: archive,
    stateBytes: () => archive.snapshotBytes,
    trimming: LOG_TRIMMING,
    thriftyTimer: (job) => setTimeout(job, THRIFTY_INTERVAL_MS),
    diskTimeoutMs: SLOW_DISK_MS,
  });
}
