/**
 * Lets only one process use a directory. Uses a kernel lock on `synod.lock`, which works across containers and ends
 * with the process, and `synod.pid` for operators and for releases that know only that file. Held from before the
 * journal is read until the process ends.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { DiskError } from '@synod/consensus';
import { makeDirectory } from '@synod/network/files/durable-files.ts';
import { toDiskError } from './disk-error.ts';
import { type KernelLock, lockFile, lockHolder } from './kernel-lock.ts';
import { processIdIn, takeProcessIdFile } from './process-id-file.ts';

export const PROCESS_ID_FILE = 'synod.pid';
export const LOCK_FILE = 'synod.lock';

const WORKER_LOCK = /^synod\.worker-\d+\.lock$/;
const ORPHAN_END_MS = 5_000;

export type DataDirectoryError =
  | { readonly kind: 'inUse'; readonly directory: string; readonly processId: number }
  /** The process belongs to another container or host, so its id is unknown. */
  | { readonly kind: 'inUseElsewhere'; readonly directory: string; readonly processId: number | undefined }
  /** The directory cannot exist, for example because a part of its path is a file. */
  | { readonly kind: 'noPlace'; readonly directory: string; readonly detail: string }
  | { readonly kind: 'disk'; readonly directory: string; readonly error: DiskError };

export type DataDirectoryResult =
  | { readonly ok: true; readonly lock: DataDirectoryLock }
  | { readonly ok: false; readonly error: DataDirectoryError };

export interface DataDirectoryLock {
  /**
   * Why only the process id protects the directory, which does not work across containers. Undefined if the kernel lock
   * does.
   */
  readonly weakness: string | undefined;
  /** Releases the directory. */
  release(): void;
}

/** Locks held by this process, by the real path of the directory. */
const heldHere = new Set<string>();

const NO_PLACE: ReadonlySet<string> = new Set(['EEXIST', 'ENOTDIR', 'ENOENT', 'ENAMETOOLONG', 'ELOOP']);

/**
 * Creates the directory if needed (mode 0700), and locks it for this process.
 * @param lock for tests
 */
export function lockDataDirectory(
  directory: string,
  lock: (path: string) => KernelLock = lockFile,
): DataDirectoryResult {
  try {
    makeDirectory(directory);
    return take(directory, fs.realpathSync(directory), lock);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (NO_PLACE.has(code ?? ''))
      return { ok: false, error: { kind: 'noPlace', directory, detail: message } };
    const diskError = toDiskError(directory, error as NodeJS.ErrnoException);
    return { ok: false, error: { kind: 'disk', directory, error: diskError } };
  }
}

/**
 * A worker outlives a killed member for a moment, or longer if it hangs. Its own lock lets the next member find it.
 * @returns what releases it. @throws Error
 */
export function lockForWorker(directory: string, number: number): () => void {
  const lock = lockFile(join(directory, `synod.worker-${number}.lock`));
  if (lock.kind === 'held') return lock.release;
  throw new Error(
    lock.kind === 'taken'
      ? `an earlier worker still uses ${directory}`
      : `--workers needs file locks in ${directory}, and ${lock.detail}. Leave the flag out`,
  );
}

/** The path of a lock that a worker still holds. The caller has the member's lock, so that worker has lost its member. */
function heldByWorker(directory: string): string | undefined {
  const paths = fs
    .readdirSync(directory)
    .flatMap((name) => (WORKER_LOCK.test(name) ? join(directory, name) : []));
  return paths.find((path) => {
    if (!isTaken(path)) return false;
    const endMs = performance.now() + (killOrphan(path) ? ORPHAN_END_MS : 0);
    while (isTaken(path) && performance.now() < endMs)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
    return isTaken(path);
  });
}

function isTaken(path: string): boolean {
  const lock = lockFile(path);
  if (lock.kind === 'held') lock.release();
  return lock.kind === 'taken';
}

/** A worker that hangs cannot end itself. @returns false if its process is not known for certain */
function killOrphan(path: string): boolean {
  const processId = lockHolder(path);
  if (typeof processId !== 'number') return false;
  try {
    const files = `/proc/${processId}/fd`;
    const hasLock = fs.readdirSync(files).some((file) => fs.readlinkSync(join(files, file)) === path);
    return hasLock && process.kill(processId, 'SIGKILL');
  } catch {
    // It has ended meanwhile, or belongs to another user.
    return false;
  }
}

/** Describes the process that holds the directory. */
export function describeHolder(
  error: Extract<DataDirectoryError, { kind: 'inUse' | 'inUseElsewhere' }>,
): string {
  if (error.kind === 'inUse') return `process ${error.processId}`;
  const id = error.processId === undefined ? '' : ` (${error.processId} there)`;
  return `a process of another container or host${id}`;
}

function take(directory: string, realPath: string, lock: (path: string) => KernelLock): DataDirectoryResult {
  const inUse = (processId: number): DataDirectoryResult => ({
    ok: false,
    error: { kind: 'inUse', directory, processId },
  });
  if (heldHere.has(realPath)) return inUse(process.pid);
  const processIdPath = join(realPath, PROCESS_ID_FILE);
  const lockPath = join(realPath, LOCK_FILE);
  const kernelLock = lock(lockPath);
  const unlock = (): void => {
    if (kernelLock.kind === 'held') kernelLock.release();
  };
  const takenPath = kernelLock.kind === 'taken' ? lockPath : heldByWorker(realPath);
  if (takenPath !== undefined) {
    unlock();
    const processId = processIdIn(processIdPath);
    const holder = lockHolder(takenPath) ?? processId;
    if (typeof holder === 'number') return inUse(holder);
    return { ok: false, error: { kind: 'inUseElsewhere', directory, processId } };
  }
  try {
    const holder = takeProcessIdFile(processIdPath);
    if (holder !== undefined) {
      unlock();
      return inUse(holder);
    }
  } catch (error) {
    unlock();
    throw error;
  }
  heldHere.add(realPath);
  return {
    ok: true,
    lock: {
      weakness: kernelLock.kind === 'none' ? kernelLock.detail : undefined,
      release: () => {
        if (!heldHere.delete(realPath)) return;
        fs.rmSync(processIdPath, { force: true });
        unlock();
      },
    },
  };
}
