/** Backups in a directory. */
import { constants, type FileHandle, mkdir, open, readdir, rename, rm, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { makeDirectory, syncPath } from '@synod/network/files/durable-files.ts';
import { spaceIn } from '@synod/runtime/volume/volume-space.ts';
import { BackupProblem, TargetRefusal } from '../backup-problem.ts';
import type { BackupTarget, FileSpan, KeptFree, TargetFile } from './backup-target.ts';

export class DirectoryTarget implements BackupTarget {
  readonly address: string;
  private keptFree: KeptFree | undefined;
  /** Of the directory at the first write. */
  private device: number | undefined;

  constructor(address: string) {
    this.address = address;
  }

  keepFree(space: KeptFree): void {
    this.keptFree = space;
  }

  async list(folder: string): Promise<TargetFile[]> {
    const files: TargetFile[] = [];
    for (const name of (await this.using(folder, (path) => readdir(path))) ?? []) {
      const found = await this.using(join(folder, name), (path) => stat(path));
      if (found?.isFile()) files.push({ name, bytes: found.size, modifiedMs: found.mtimeMs });
    }
    return files;
  }

  read(name: string, span?: FileSpan): Promise<Buffer | undefined> {
    return this.using(name, async (path) => {
      const file = await open(path);
      try {
        if (span === undefined) return await file.readFile();
        const bytes = Buffer.allocUnsafe(span.end - span.start);
        return bytes.subarray(0, (await file.read(bytes, 0, bytes.length, span.start)).bytesRead);
      } finally {
        await file.close();
      }
    });
  }

  async write(name: string, bytes: Uint8Array): Promise<void> {
    const path = join(this.address, name);
    try {
      await this.needSameMount();
      await makeFolder(dirname(path));
      await this.needRoom(bytes.length);
      await rm(`${path}.new`, { force: true });
      const file = await open(`${path}.new`, 'wx', 0o600);
      try {
        await inheritAccess(file, dirname(path), 0o660);
        // `writeFile` would need a turn of this busy thread for each half MiB.
        for (let done = 0; done < bytes.length; ) done += (await file.write(bytes, done)).bytesWritten;
        await file.sync();
      } finally {
        await file.close();
      }
      await rename(`${path}.new`, path);
      await syncPath(dirname(path));
    } catch (error) {
      // The first error is the one to report.
      await rm(`${path}.new`, { force: true }).catch(() => {});
      throw new BackupProblem(`could not write to ${this.address}: ${causeOf(error as Error)}`);
    }
  }

  async remove(name: string): Promise<void> {
    await this.using(name, (path) => rm(path));
  }

  private async needSameMount(): Promise<void> {
    if (this.device === undefined) makeDirectory(this.address);
    const { dev } = await stat(this.address);
    this.device ??= dev;
    if (dev !== this.device) throw new Error('its mount has changed meanwhile. Check the mount');
  }

  private async needRoom(bytes: number): Promise<void> {
    const { keptFree, address } = this;
    if (!keptFree?.devices.includes(this.device!)) return;
    const { freeBytes } = spaceIn(await statfs(address));
    if (freeBytes - bytes < keptFree.bytes)
      throw new Error(
        `it is on the member's own disk, where ${keptFree.bytes} bytes must stay free. Back up to another disk, or keep fewer backups`,
      );
  }

  private using<Result>(name: string, use: (path: string) => Promise<Result>): Promise<Result | undefined> {
    return use(join(this.address, name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined;
      const kind = error.code === 'EACCES' && error.syscall === 'open' ? TargetRefusal : BackupProblem;
      throw new kind(`could not use ${this.address}: ${causeOf(error)}`);
    });
  }
}

async function makeFolder(path: string): Promise<void> {
  try {
    await mkdir(path, 0o700);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    // Its creator may have been killed before the sync.
    return await syncPath(dirname(path)).catch(() => {});
  }
  const folder = await open(path, constants.O_DIRECTORY | constants.O_NOFOLLOW);
  await inheritAccess(folder, dirname(path), 0o770).finally(() => folder.close());
  await syncPath(dirname(path));
}

/**
 * Keeps one user's backup usable for the others. What root writes belongs to the owner of the directory. A group that may write to
 * the directory gets access too.
 */
async function inheritAccess(file: FileHandle, directory: string, sharedMode: number): Promise<void> {
  const { uid, gid, mode } = await stat(directory);
  // This user may not be in the group, and some shares have no owners.
  await file.chown(process.getuid?.() === 0 ? uid : -1, gid).catch(() => {});
  // Some shares have no modes.
  if (mode & constants.S_IWGRP && (await file.stat()).gid === gid)
    await file.chmod(sharedMode).catch(() => {});
}

function causeOf({ code = '', message }: NodeJS.ErrnoException): string {
  if (code === 'ENOTDIR')
    return 'it is not a directory. Backups are directories, and snapshot files are for `synod snapshot`';
  const remedy = {
    EACCES: `Give the user ${process.getuid?.()} access to the target and its files`,
    EROFS:
      'Mount the target for writing. If a unit of systemd limits the writable paths, list the target in ReadWritePaths, and restart the unit',
    ENOSPC: 'Enlarge the target, or run `synod backup prune`',
  }[code];
  return remedy === undefined ? message : `${message}. ${remedy}`;
}
