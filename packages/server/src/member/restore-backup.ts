/**
 * Creates a member's data directory from a backup. It gets the backup's state and a journal that begins after the backup's last entry,
 * in a new cluster. Members restored from the same file continue from the same state. Others get it from them as a snapshot.
 */

import { randomBytes } from 'node:crypto';
import { existsSync, lstatSync, readdirSync, realpathSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import {
  type Disk,
  describeJournalError,
  epoch,
  GROUP_ZERO,
  type GroupNumber,
  type Journal,
  logIndex,
  MalformedBytes,
  openJournal,
  type ProtocolName,
  simpleMembership,
  clusterId as toClusterId,
  memberId as toMemberId,
} from '@synod/consensus';
import { DiskFailure } from '@synod/consensus/journal/journal-error.ts';
import {
  type Backend,
  type BackendReplacement,
  type BackupFacts,
  BackupImage,
  type RevisionChange,
} from '@synod/coordination';
import { LaterRelease } from '@synod/coordination/state/later-release.ts';
import { isDirectory, makeDirectory } from '@synod/network/files/durable-files.ts';
import type { FoundedCluster } from '@synod/runtime/start/founding-ids.ts';
import { writeIdentityFile } from '@synod/runtime/start/identity-file.ts';
import { LOCK_FILE, PROCESS_ID_FILE } from '@synod/runtime/storage/node-disk-lock.ts';
import { CLOCK } from '@synod/runtime/time/runtime.ts';
import { syncDirectory } from '../engine/storage/lmdb-environment.ts';
import { otherDisksIn } from '../engine/storage/other-disks.ts';
import type { BackupFile } from '../services/backup/backup-file.ts';
import { BackupProblem } from '../services/backup/backup-problem.ts';
import { type MemberStorage, openStorage } from './storage.ts';

export interface Restoration extends RestoredMember {
  readonly file: BackupFile;
}

export interface RestoredMember {
  /** Absolute; must have no files. */
  readonly dataDirectory: string;
  /** Likewise; undefined if the journal is in the data directory. */
  readonly journalDirectory: string | undefined;
  readonly protocol: ProtocolName;
  readonly cluster: FoundedCluster;
  readonly change: RevisionChange;
  readonly progress: (share: number) => void;
  readonly interrupted: AbortSignal;
  /** The size of the journal's files, which are allocated in full; undefined: the usual one. */
  readonly journalSegmentBytes?: number;
}

/** Of the last entry in the backup: below every epoch of the new cluster, and above 0, which stands for none. */
const EPOCH_BEFORE_ALL = epoch(1);

/** From a file of `snapshot save`, which has only group 0. */
export function restoreBackup(restoration: Restoration): Promise<BackupFacts> {
  const { file, change, progress, interrupted } = restoration;
  return createDataDirectory(restoration, file.path, (_, { backend }) =>
    fillStore(backend, file.image(progress, interrupted), (store) => new BackupImage(store, change)),
  );
}

/**
 * The directory gets its final name when all of it is durable, because a state without its journal must never be started. Leaves
 * nothing behind if it fails. @throws BackupProblem, StartFailure
 */
export async function createDataDirectory(
  member: RestoredMember,
  source: string,
  fill: (directory: string, storage: MemberStorage) => Promise<BackupFacts>,
): Promise<BackupFacts> {
  const { dataDirectory, journalDirectory } = member;
  requireNoFiles('data-dir', dataDirectory);
  requireNoFiles('wal-dir', journalDirectory);
  const links = linksIn(dataDirectory);
  const partial = `${dataDirectory}.part`;
  const storage = openStorage(
    { dataDirectory: partial, journalDirectory, finalDirectory: dataDirectory },
    {},
  );
  let made = partial;
  try {
    for (const { name, disk } of links) {
      makeDirectory(dirname(join(partial, name)));
      symlinkSync(disk, join(partial, name));
    }
    const facts = await fill(partial, storage);
    await beginJournal(storage.disk, member, { ...facts, group: GROUP_ZERO });
    const { clusterId, founders, self } = member.cluster;
    // With this file, the member can be started without the flags that found a cluster.
    writeIdentityFile(partial, { memberId: self.id, clusterId, founders, acquaintances: founders });
    // Everything is durable now. The lock is still held, so no other process can use it under either name.
    rmSync(dataDirectory, { recursive: true, force: true });
    renameSync(partial, dataDirectory);
    made = dataDirectory;
    await new Promise<void>((resolve, reject) =>
      syncDirectory(dirname(dataDirectory), (error) => (error === undefined ? resolve() : reject(error))),
    );
    for (const name of [PROCESS_ID_FILE, LOCK_FILE]) rmSync(join(dataDirectory, name), { force: true });
    await storage.close();
    return facts;
  } catch (error) {
    await storage.close();
    rmSync(made, { recursive: true, force: true });
    // They had no files before. The directories themselves stay, because they may be mount points.
    for (const directory of [journalDirectory, ...links.map(({ disk }) => disk)])
      for (const path of filesIn(directory)) rmSync(path);
    if (error instanceof LaterRelease) throw new BackupProblem(`${source} ${error.reason}.`);
    if (error instanceof MalformedBytes)
      throw new BackupProblem(`${source} is damaged: ${error.message}. Take another backup.`);
    if (error instanceof DiskFailure || (error as NodeJS.ErrnoException).syscall !== undefined)
      throw new BackupProblem(`could not write ${dataDirectory}: ${(error as Error).message}`);
    throw error;
  }
}

function requireNoFiles(flag: string, directory: string | undefined): void {
  const [found] = filesIn(directory);
  if (found !== undefined)
    throw new BackupProblem(
      `${flag} ${JSON.stringify(directory)} not empty or could not be read: it has ${found}. Give a new one with --${flag}.`,
    );
}

/** Follows links. A link whose disk is missing counts as a file. A new disk has `lost+found`, which does not count. */
function* filesIn(path: string | undefined): Generator<string> {
  if (path === undefined || lstatSync(path, { throwIfNoEntry: false }) === undefined) return;
  if (!isDirectory(path)) yield path;
  else for (const name of readdirSync(path)) if (name !== 'lost+found') yield* filesIn(join(path, name));
}

/** The operator's links to other disks, which the new directory gets too. It cannot take the place of a mount. */
function linksIn(dataDirectory: string): { readonly name: string; readonly disk: string }[] {
  if (!existsSync(dataDirectory)) return [];
  return otherDisksIn(dirname(dataDirectory), [basename(dataDirectory)]).map((path) => {
    if (path === dataDirectory)
      throw new BackupProblem(
        `data-dir ${JSON.stringify(path)} is a link, or where a disk is mounted. Give a directory in it with --data-dir.`,
      );
    if (!lstatSync(path).isSymbolicLink())
      throw new BackupProblem(
        `a disk is mounted at ${path}. Mount it elsewhere, and put a link to it there.`,
      );
    return { name: relative(dataDirectory, path), disk: realpathSync(path) };
  });
}

export async function fillStore(
  backend: Backend,
  pieces: AsyncIterable<Uint8Array>,
  imageFor: (store: BackendReplacement) => Pick<BackupImage, 'write' | 'end'>,
): Promise<BackupFacts> {
  const replacement = backend.beginReplace();
  const image = imageFor(replacement);
  for await (const piece of pieces) image.write(piece);
  const facts = image.end();
  await new Promise<void>((resolve, reject) =>
    replacement.finish((error) => (error === undefined ? resolve() : reject(error))),
  );
  return facts;
}

export interface JournalOwner extends Pick<RestoredMember, 'protocol' | 'journalSegmentBytes'> {
  readonly cluster: {
    readonly clusterId: string;
    readonly founders: readonly { readonly id: string }[];
    readonly self: { readonly id: string };
  };
}

export async function beginJournal(
  disk: Disk,
  { protocol, cluster, journalSegmentBytes }: JournalOwner,
  { appliedIndex, group }: { readonly appliedIndex: number; readonly group: GroupNumber },
): Promise<void> {
  const membership = simpleMembership({
    voters: cluster.founders.map(({ id }) => toMemberId(id)),
    learners: [],
  });
  const journal = await new Promise<Journal>((resolve, reject) =>
    openJournal(
      {
        disk,
        group,
        clock: CLOCK,
        identity: {
          protocol,
          clusterId: toClusterId(cluster.clusterId),
          memberId: toMemberId(cluster.self.id),
          foundingMembership: membership,
        },
        salt: randomBytes(4).readUInt32LE(),
        ...(journalSegmentBytes === undefined ? {} : { segmentBytes: journalSegmentBytes }),
      },
      (result) =>
        result.ok ? resolve(result.journal) : reject(new BackupProblem(describeJournalError(result.error))),
    ),
  );
  // A state from before the first entry fits the new journal as it is.
  if (appliedIndex > 0)
    await new Promise<void>((resolve, reject) => {
      journal.attach({
        durable: () => {},
        synced: () => resolve(),
        failed: (error) => reject(new BackupProblem(`the journal could not be written: ${error.kind}`)),
      });
      journal.trim({ index: logIndex(appliedIndex), epoch: EPOCH_BEFORE_ALL, membership });
    });
  await new Promise<void>((resolve) => journal.close(resolve));
}
