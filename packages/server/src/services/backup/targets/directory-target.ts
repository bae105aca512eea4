/** Backups in a directory. */
import { open, readdir, rm, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { makeDirectory, replaceFile } from '@synod/network/files/durable-files.ts';
import { spaceIn } from '../../../base/disk/volume-space.ts';
import { BackupProblem } from '../backup-problem.ts';
import type { BackupTarget, FileSpan, TargetFile } from './backup-target.ts';

/** The space that must stay free on a member's disk. */
export interface KeptFree {
  /** As `stat` numbers them. */
  readonly devices: readonly number[];
  readonly bytes: number;
}

export class DirectoryTarget implements BackupTarget {
  readonly address: string;
  keptFree: KeptFree | undefined;

  constructor(address: string) {
    this.address = address;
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
      makeDirectory(dirname(path));
      await this.needRoom(bytes.length);
      await replaceFile(path, bytes);
    } catch (error) {
      await rm(`${path}.new`, { force: true }).catch(() => {});
      throw new BackupProblem(`could not write to ${this.address}: ${(error as Error).message}`);
    }
  }

  async remove(name: string): Promise<void> {
    await this.using(name, (path) => rm(path));
  }

  private async needRoom(bytes: number): Promise<void> {
    const { keptFree, address } = this;
    if (!keptFree?.devices.includes((await stat(address)).dev)) return;
    const { freeBytes } = spaceIn(await statfs(address));
    if (freeBytes - bytes < keptFree.bytes)
      throw new Error(
        `it is on the member's own disk, where ${keptFree.bytes} bytes must stay free. Back up to another disk, or keep fewer backups`,
      );
  }

  private using<Result>(name: string, use: (path: string) => Promise<Result>): Promise<Result | undefined> {
    return use(join(this.address, name)).catch(({ code, message }: NodeJS.ErrnoException) => {
      if (code === 'ENOENT') return undefined;
      const why =
        code === 'ENOTDIR'
          ? 'it is not a directory. Backups are directories, and snapshot files are for `synod snapshot`'
          : message;
      throw new BackupProblem(`could not use ${this.address}: ${why}`);
    });
  }
}
