/**
 * Creates directories and small files durably. A file appears whole or not at all, and is durable when the call
 * returns.
 */
import {
  accessSync,
  chmodSync,
  closeSync,
  constants,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { open, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';

/** Replaces the file if it exists. @throws Error of the file system */
export function writeWhole(path: string, text: string): void {
  const aside = `${path}.new`;
  // An existing file would keep its mode.
  rmSync(aside, { force: true });
  const descriptor = openSync(aside, 'wx', 0o600);
  try {
    writeFileSync(descriptor, text);
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
  renameSync(aside, path);
  syncNames(dirname(path));
}

/** Makes the names in a directory durable. @throws Error of the file system */
export function syncNames(directory: string): void {
  const descriptor = openSync(directory, 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** As `writeWhole`, for a member that is serving and must not block. */
export async function replaceFile(path: string, content: string | Uint8Array): Promise<void> {
  const aside = `${path}.new`;
  await rm(aside, { force: true });
  await writeFile(aside, content, { flag: 'wx', mode: 0o600, flush: true });
  await rename(aside, path);
  await syncPath(dirname(path));
}

/** Syncs a file, or the names in a directory, without blocking. */
export async function syncPath(path: string): Promise<void> {
  const file = await open(path, 'r');
  await file.sync().finally(() => file.close());
}

/**
 * Leaves less to do for a later sync, so it may skip a file that does not open.
 * @returns the error of the sync, which some systems do not report to the later sync again
 */
export function syncAhead(path: string): Promise<NodeJS.ErrnoException | undefined> {
  return syncPath(path).then(
    () => undefined,
    (error: NodeJS.ErrnoException) => (error.syscall === 'open' ? undefined : error),
  );
}

/**
 * Creates a directory that only its owner may enter, and its parents. Node's recursive mkdir does not sync names. It
 * also never returns if the file system reports that a child does not exist although its parent does, as /proc does.
 * @throws Error of the file system
 */
export function makeDirectory(directory: string): void {
  if (!isDirectory(directory)) makeWithParents(directory);
  else if (readdirSync(directory).length > 0) return;
  // An operator, or a start that was killed, may have created any part of the path without a sync.
  for (let path = realpathSync(directory); path !== dirname(path); path = dirname(path))
    syncNamesIfPossible(dirname(path));
}

function makeWithParents(directory: string): void {
  const parent = dirname(directory);
  try {
    mkdirSync(directory, { mode: 0o700 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || isDirectory(parent)) throw error;
    makeWithParents(parent);
    mkdirSync(directory, { mode: 0o700 });
  }
}

/** A parent may be unreadable, or on a file system that cannot sync, such as a read-only root. */
const CANNOT_SYNC = new Set(['EACCES', 'EPERM', 'EINVAL', 'EROFS', 'ENOTSUP', 'ERR_ACCESS_DENIED']);

function syncNamesIfPossible(directory: string): void {
  try {
    syncNames(directory);
  } catch (error) {
    if (!CANNOT_SYNC.has((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}

/** Follows links. False for one that leads nowhere, or in a circle. */
export function isDirectory(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}

/** Whether this user may write in a directory, or could create it. Creates nothing. */
export function mayWriteIn(directory: string): boolean {
  if (!existsSync(directory) && dirname(directory) !== directory) return mayWriteIn(dirname(directory));
  try {
    accessSync(`${directory}/.`, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** An earlier release made the file readable for others. A file of another owner stays as it is. */
export function closeToOthers(path: string): void {
  const { mode } = statSync(path);
  if ((mode & 0o077) === 0) return;
  try {
    chmodSync(path, mode & 0o700);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') throw error;
  }
}
