/** Turns a backup into a stopped database, from which a new cluster is founded. */
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { MalformedBytes } from '@synod/consensus';
import { syncPath } from '@synod/network/files/durable-files.ts';
import { ArchiveFiles } from '../log/archive-files.ts';
import { type ArchiveContent, ArchiveImageReader, BACKUP_MAGIC } from '../log/archive-image.ts';
import { type BaseCopy, databaseOf, lastTimeline } from '../log/log-state.ts';
import { lsnText, SEGMENT_BYTES, segmentName, segmentStart, timelineAfter } from '../log/positions.ts';
import { isUnfinishedRecord } from '../log/wal-tail.ts';
import { RETRY_FIRST_MS, STALL_MS } from '../settings/limits.ts';
import type { ServerParameters } from '../settings/settings.ts';
import { identify, unpackBaseCopy } from './base-copy.ts';
import { findPrograms, type ProgramChoice } from './programs.ts';
import { ServerDirectory } from './server-directory.ts';
import { ServerProcess } from './server-process.ts';

/** In the group's directory. It appears only when it is complete. */
export const RESTORED_DIRECTORY = 'restored';

/** At most one is given. None: the end of the backup. */
export interface RecoveryTarget {
  /** Since 1970. A commit at this very time is restored. */
  readonly toTimeMicroseconds?: number;
  readonly toLsn?: number;
  readonly toName?: string;
}

export interface DatabaseRestore {
  readonly file: string;
  /** The group's directory. */
  readonly home: string;
  readonly choice: ProgramChoice;
  readonly target: RecoveryTarget;
  readonly warn: (text: string) => void;
}

/** Resolves to the position at which the recovery has stopped. Rejects with a message for the operator. */
export async function restoreDatabase({
  file,
  home,
  choice,
  target,
  warn,
}: DatabaseRestore): Promise<number> {
  const aside = join(home, 'restoring');
  await rm(aside, { recursive: true, force: true });
  const directory = new ServerDirectory(aside, await findPrograms(choice));
  const files = new ArchiveFiles(join(aside, 'archive'));
  try {
    const content = await readBackup(file, files, warn);
    const { endLsn } = content.state;
    const database = databaseOf(content.state);
    await directory.fit(database, choice);
    const parameters = targetParameters(target, content.base);
    await unpackBaseCopy(directory, files, content, () => {});
    writeSegments(directory, files, content);
    const lsn = await recover(directory, content, parameters);
    const isToEnd = Object.keys(parameters).length === 0;
    if (
      isToEnd &&
      !isUnfinishedRecord((at) => files.readWal(database, at, at + 4).bytes, { fromLsn: lsn, endLsn })
    )
      throw new Error(`the WAL in ${file} is damaged at ${lsnText(lsn)}. Take a backup at another member`);
    await rm(files.directory, { recursive: true });
    await rename(aside, join(home, RESTORED_DIRECTORY));
    await syncPath(home);
    return lsn;
  } finally {
    await files.written().catch(() => {});
    directory.close();
    await rm(aside, { recursive: true, force: true });
  }
}

async function readBackup(
  file: string,
  files: ArchiveFiles,
  warn: DatabaseRestore['warn'],
): Promise<ArchiveContent & { readonly base: BaseCopy }> {
  const source = createReadStream(file);
  const reader = new ArchiveImageReader(files);
  try {
    await once(source, 'readable');
    if (String(source.read(BACKUP_MAGIC.length)) !== BACKUP_MAGIC)
      throw new Error(
        `${file} is not a file of "synod postgres backup". Load a dump with psql or pg_restore`,
      );
    for await (const piece of source) {
      reader.write(piece);
      await files.written();
    }
  } catch (error) {
    throw error instanceof MalformedBytes ? new Error(`${file} is damaged: ${error.message}`) : error;
  } finally {
    source.destroy();
  }
  const { content } = reader;
  if (content?.base === undefined)
    throw new Error(`${file} is incomplete. Copy it again, or take another backup`);
  if (!content.state.database?.timelines.some(({ startLsn }) => startLsn <= content.firstLsn))
    throw new Error(`${file} is damaged: it does not describe a database`);
  if (!reader.isComplete) warn(`${file} ends in an unfinished part, which is left out`);
  return { ...content, base: content.base };
}

/** PostgreSQL would take a target before the base copy for the end of the copy. */
function targetParameters(
  { toTimeMicroseconds, toLsn, toName }: RecoveryTarget,
  { takenAtMs, endLsn }: BaseCopy,
): ServerParameters {
  if ((toTimeMicroseconds ?? Number.POSITIVE_INFINITY) < takenAtMs * 1000 || (toLsn ?? endLsn) < endLsn)
    throw new Error(
      `this backup reaches back only to ${new Date(takenAtMs).toISOString()} (${lsnText(endLsn)}). Use an older one`,
    );
  if (toTimeMicroseconds !== undefined) return { recovery_target_time: timestampText(toTimeMicroseconds) };
  if (toLsn !== undefined) return { recovery_target_lsn: lsnText(toLsn), recovery_target_inclusive: 'off' };
  return toName === undefined ? {} : { recovery_target_name: toName };
}

function timestampText(microseconds: number): string {
  const toMs = new Date(Math.floor(microseconds / 1000)).toISOString().replace('T', ' ').slice(0, -1);
  return `${toMs}${String(microseconds % 1000).padStart(3, '0')}+00`;
}

/** The first segment of a timeline repeats what its ancestors have in that segment. */
function writeSegments(
  directory: ServerDirectory,
  files: ArchiveFiles,
  { state, firstLsn }: ArchiveContent,
): void {
  const database = databaseOf(state);
  for (const { id, startLsn } of database.timelines) {
    const endLsn = timelineAfter(database.timelines, id)?.startLsn ?? state.endLsn;
    for (let start = Math.max(firstLsn, segmentStart(startLsn)); start < endLsn; start += SEGMENT_BYTES)
      directory.writeFile(
        `data/pg_wal/${segmentName(id, start)}`,
        files.readSegment(database, start, endLsn),
      );
  }
}

async function recover(
  directory: ServerDirectory,
  { state }: ArchiveContent,
  target: ServerParameters,
): Promise<number> {
  await rm(join(directory.data, 'standby.signal'), { force: true });
  directory.writeFile('data/recovery.signal', '');
  const server = new ServerProcess(directory, {
    // All WAL is in place, so there is nothing to fetch.
    parameters: { ...target, restore_command: 'false', recovery_target_action: 'promote' },
    capacitiesMin: databaseOf(state).capacities,
    printed: () => {},
  });
  const isRecovering = (): Promise<string> =>
    server.withConnection((connection) => connection.value('select pg_is_in_recovery()')).catch(() => 't');
  try {
    while ((await isRecovering()) === 't') {
      await delay(RETRY_FIRST_MS);
      server.checkRunning();
    }
    const { timelines } = await identify(server);
    // If this takes too long, the founder's start finishes it.
    await server.stop(STALL_MS);
    return lastTimeline({ timelines }).startLsn;
  } catch (error) {
    if (!(error as Error).message.includes('before configured recovery target')) throw error;
    throw new Error(
      'the backup has no commit after this target, or no point of this name. Leave the target out to restore all of it',
    );
  } finally {
    await server.kill();
  }
}
