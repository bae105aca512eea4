/** Replays a backup: into a stopped database from which a new cluster is founded, or for `synod undo postgres`. */
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { MalformedBytes } from '@synod/consensus';
import { RETRY_FIRST_MS } from '@synod/coordination/postgres/limits.ts';
import { type BaseCopy, databaseOf, lastTimeline } from '@synod/coordination/postgres/log/log-state.ts';
import {
  lsnText,
  SEGMENT_BYTES,
  segmentName,
  segmentStart,
  timelineAfter,
} from '@synod/coordination/postgres/log/positions.ts';
import { syncPath } from '@synod/network/files/durable-files.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { ArchiveFiles } from '../log/archive-files.ts';
import { type ArchiveContent, ArchiveImageReader, BACKUP_MAGIC } from '../log/archive-image.ts';
import { isUnfinishedRecord } from '../log/wal-tail.ts';
import type { ServerParameters } from '../settings/settings.ts';
import { identify, unpackBaseCopy } from './base-copy.ts';
import { findPrograms, type ProgramChoice } from './programs.ts';
import { ServerDirectory } from './server-directory.ts';
import { ServerProcess } from './server-process.ts';

/** In the group's directory. It appears only when it is complete. */
export const RESTORED_DIRECTORY = 'restored';

export const HALTED_NOTE =
  'PostgreSQL’s subscriptions, if it has any, are off. They lack what the original received after the backup. `synod health` will name them, and say how to resume them.';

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
    await directory.fit(databaseOf(content.state), choice);
    const { server, lsn } = await recoverArchive({ directory, files, content, target, check() {} });
    await server.stop();
    await rm(files.directory, { recursive: true });
    await rename(aside, join(home, RESTORED_DIRECTORY));
    await syncPath(home);
    return lsn;
  } finally {
    // The files are removed next, so their writes need only end.
    await files.written().catch(() => {});
    directory.close();
    await rm(aside, { recursive: true, force: true });
  }
}

export type RecoverableContent = ArchiveContent & { readonly base: BaseCopy };

export interface ArchiveRecovery {
  readonly directory: ServerDirectory;
  readonly files: ArchiveFiles;
  readonly content: RecoverableContent;
  readonly target: RecoveryTarget;
  /** The WAL is known to have every commit before the target, so it may end there. */
  readonly coversTarget?: true;
  readonly parameters?: ServerParameters;
  /** Ends the work by throwing. */
  readonly check: () => void;
}

/** Resolves to a promoted server, which the caller stops, and to the position at which its recovery has ended. */
export async function recoverArchive(
  recovery: ArchiveRecovery,
): Promise<{ server: ServerProcess; lsn: number }> {
  const { directory, files, content, check } = recovery;
  let target = targetParameters(recovery.target, content.base);
  await unpackBaseCopy(directory, files, content, check);
  await writeSegments(recovery);
  await rm(join(directory.data, 'standby.signal'), { force: true });
  directory.writeFile('data/recovery.signal', '');
  let server = await promotedAt(recovery, target);
  if (server === undefined && recovery.coversTarget) {
    target = {};
    server = await promotedAt(recovery, target);
  }
  if (server === undefined)
    throw new Error(
      'the backup has no commit after this target, or no point of this name. Leave the target out to restore all of it',
    );
  try {
    const lsn = lastTimeline(await identify(server)).startLsn;
    const read = (at: number): Buffer => files.readWal(databaseOf(content.state), at, at + 4).bytes;
    if (
      Object.keys(target).length === 0 &&
      !isUnfinishedRecord(read, { fromLsn: lsn, endLsn: content.state.endLsn })
    )
      throw new Error(
        `the WAL is damaged at ${lsnText(lsn)}. Choose an earlier target, or take a backup at another member`,
      );
    return { server, lsn };
  } catch (error) {
    await server.kill();
    throw error;
  }
}

async function readBackup(
  file: string,
  files: ArchiveFiles,
  warn: DatabaseRestore['warn'],
): Promise<RecoverableContent> {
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
async function writeSegments({
  directory,
  files,
  content: { state, firstLsn },
  check,
}: ArchiveRecovery): Promise<void> {
  const database = databaseOf(state);
  for (const { id, startLsn } of database.timelines) {
    const endLsn = timelineAfter(database.timelines, id)?.startLsn ?? state.endLsn;
    for (let start = Math.max(firstLsn, segmentStart(startLsn)); start < endLsn; start += SEGMENT_BYTES) {
      await nextTurn();
      check();
      directory.writeFile(
        `data/pg_wal/${segmentName(id, start)}`,
        files.readSegment(database, start, endLsn),
      );
    }
  }
}

/** Resolves to undefined if the WAL ends before the target. */
async function promotedAt(
  { directory, content, parameters, check }: ArchiveRecovery,
  target: ServerParameters,
): Promise<ServerProcess | undefined> {
  const server = new ServerProcess(directory, {
    parameters: {
      ...parameters,
      ...target,
      // All WAL is in place, so there is nothing to fetch.
      restore_command: 'false',
      recovery_target_action: 'promote',
      // A subscription would take changes that its publisher then never sends again. No library with jobs is loaded.
      max_logical_replication_workers: '0',
    },
    capacitiesMin: databaseOf(content.state).capacities,
    printed: () => {},
  });
  const isRecovering = async (): Promise<string> =>
    server.withConnection((connection) => connection.value('select pg_is_in_recovery()')).catch(() => 't');
  try {
    while ((await isRecovering()) === 't') {
      await sleep(RETRY_FIRST_MS);
      check();
      server.checkRunning();
    }
    return server;
  } catch (error) {
    await server.kill();
    if ((error as Error).message.includes('before configured recovery target')) return undefined;
    throw error;
  }
}
