/** The data directory of a machine in a set. Nobody is there to clear it, so the machine does what `synod join` leaves to an operator (MS5). */
import { existsSync, renameSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { JOURNAL_DIRECTORY } from '@synod/consensus';
import { makeDirectory, syncNames, writeWhole } from '@synod/network/files/durable-files.ts';
import { hasIdentityFile, readIdentityFile } from '@synod/runtime/start/identity-file.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { takeDirectories } from '@synod/runtime/start/taken-directories.ts';
import { MemberHome } from '../member-home.ts';

export function removedDirectory(directory: string): string {
  return `${directory}.removed`;
}

/** Undefined: the machine must enter the cluster. @throws ConfigFailure, StartFailure */
export function openHome(directory: string): MemberHome | undefined {
  const home = MemberHome.open(directory);
  const hasRun = hasIdentityFile(directory) || existsSync(join(directory, JOURNAL_DIRECTORY));
  if (existsSync(restoreMark(directory))) {
    if (home === undefined && hasRun) locked(directory, () => rmSync(directory, { recursive: true }));
    removeMark(directory);
  }
  if (home === undefined) return undefined;
  if (home.record.removal !== undefined) locked(directory, () => setAside(directory));
  // It was admitted and has never run, so it has no data. The cluster may have dropped it since.
  else if (home.record.clusterId !== undefined && !hasRun) locked(directory, () => rmSync(home.files.record));
  else return home;
  return undefined;
}

/** A restore that is killed at its very end leaves data without a home. The mark tells those from the data of `synod start`. */
export async function markingRestore(directory: string, restore: () => Promise<unknown>): Promise<void> {
  makeDirectory(dirname(directory));
  writeWhole(restoreMark(directory), '');
  await restore();
  removeMark(directory);
}

/** For a machine that has joined again. */
export async function deleteIfHandedOver({ directory, record }: MemberHome): Promise<void> {
  const removed = removedDirectory(directory);
  const hasLeft = MemberHome.open(removed)?.record.removal === 'left';
  if (!hasLeft || readIdentityFile(removed)?.clusterId !== record.clusterId) return;
  await rm(removed, { recursive: true });
}

function setAside(directory: string): void {
  rmSync(removedDirectory(directory), { recursive: true, force: true });
  renameSync(directory, removedDirectory(directory));
  syncNames(dirname(directory));
}

function restoreMark(directory: string): string {
  return `${directory}.restoring`;
}

function removeMark(directory: string): void {
  rmSync(restoreMark(directory));
  syncNames(dirname(directory));
}

function locked(directory: string, change: () => void): void {
  const lock = takeDirectories({ dataDirectory: directory });
  try {
    change();
  } catch (error) {
    throw new StartFailure(
      `it cannot clear ${directory} for a new member (${(error as Error).message}). Give a subdirectory of the volume as --data-dir.`,
    );
  } finally {
    lock.release();
  }
}
