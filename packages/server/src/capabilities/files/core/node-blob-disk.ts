/** The directory of blobs in the file system. */
import { type FileHandle, mkdir, open, readdir, rename, stat, statfs, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { BlobDisk } from '@synod/coordination/files/blobs/keeper-ports.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { RAISE_OPEN_FILES } from '@synod/network/sockets/connection-budget.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { UncachedWriter } from '@synod/runtime/volume/uncached-writer.ts';
import { floorOf, spaceIn } from '@synod/runtime/volume/volume-space.ts';
import { JobSlots } from '../../../base/runtime/job-slots.ts';

/** All threads of a process share one pool for files. Even of Node's four threads, these leave one for the journals. */
const WRITES_MAX = 2;
const READS_MAX = Number(process.env['UV_THREADPOOL_SIZE']) >= 16 ? 4 : 1;
/** After a failed write the disk offers no room for this long, so that its copies are planned elsewhere. */
const FAILED_MS = 5_000;
const REPORT_INTERVAL_MS = 10_000;
const DESCRIPTOR_RETRY_MS = 100;

export interface BlobDiskOptions {
  readonly directory: string;
  /** `--min-free-bytes`. Undefined: the default. */
  readonly floorBytes?: number | undefined;
  /** Blobs leave this much free if it is more than the floor. */
  readonly reserveBytes: number;
  readonly failed: (problem: string, detail: string) => void;
}

export class NodeBlobDisk implements BlobDisk {
  private readonly options: BlobDiskOptions;
  private readonly writes = new JobSlots(WRITES_MAX);
  private readonly reads = new JobSlots(READS_MAX);
  private readonly uncached = new UncachedWriter();
  /** Directories whose own names are durable. */
  private readonly made = new Set<string>();
  /** By directory: a sync that has not begun, which later callers can share. */
  private readonly plannedSyncs = new Map<string, Promise<void>>();
  private failedUntilMs = 0;
  private quietUntilMs = 0;

  constructor(options: BlobDiskOptions) {
    this.options = options;
  }

  writeSynced(path: string, bytes: Uint8Array): Promise<void> {
    return this.writing(async () => {
      await this.makeDirectory(dirname(path));
      await this.withFile(path, 'w', async (file) => {
        await this.uncached.write(file, this.absolute(path), bytes);
        await file.datasync();
      });
    });
  }

  rename(from: string, to: string): Promise<void> {
    return this.writing(async () => {
      await this.makeDirectory(dirname(to));
      await rename(this.absolute(from), this.absolute(to));
    });
  }

  syncNames(directory: string): Promise<void> {
    const planned = this.plannedSyncs.get(directory) ?? this.planSync(directory);
    this.plannedSyncs.set(directory, planned);
    return planned;
  }

  read(path: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    return this.reading(() =>
      this.withFile(path, 'r', async (file) => {
        const bytes = Buffer.allocUnsafeSlow(length);
        const { bytesRead } = await file.read(bytes, 0, length, offset);
        return bytes.subarray(0, bytesRead);
      }),
    );
  }

  size(path: string): Promise<number | undefined> {
    return this.reading(async () => (await stat(this.absolute(path))).size);
  }

  remove(path: string): Promise<void> {
    return this.writing(() => unlink(this.absolute(path)).catch(tolerate('ENOENT')));
  }

  async list(directory: string): Promise<string[]> {
    return (await this.reading(() => readdir(this.absolute(directory)))) ?? [];
  }

  async freeBytes(): Promise<number> {
    const { directory, floorBytes, reserveBytes } = this.options;
    const space = await this.reading(() => statfs(directory).then(spaceIn));
    if (space === undefined || performance.now() < this.failedUntilMs) return 0;
    return Math.max(0, space.freeBytes - Math.max(floorOf(space, floorBytes), reserveBytes));
  }

  private async planSync(directory: string): Promise<void> {
    // The caller notes the plan first.
    await Promise.resolve();
    await this.writing(() => {
      this.plannedSyncs.delete(directory);
      return this.withFile(directory, 'r', (file) => file.sync());
    });
  }

  private async makeDirectory(directory: string): Promise<void> {
    if (this.made.has(directory)) return;
    await mkdir(this.absolute(directory), { mode: 0o700 }).catch(tolerate('EEXIST'));
    await this.withFile('.', 'r', (file) => file.sync());
    this.made.add(directory);
  }

  private async withFile<Result>(
    path: string,
    flags: string,
    use: (file: FileHandle) => Promise<Result>,
  ): Promise<Result> {
    const file = await open(this.absolute(path), flags, 0o600);
    try {
      return await use(file);
    } finally {
      await file.close();
    }
  }

  private writing(job: () => Promise<void>): Promise<void> {
    return this.writes
      .run(() => this.withDescriptors(job))
      .catch((error: NodeJS.ErrnoException) => {
        // A directory that has vanished is made again.
        this.made.clear();
        if (error.code !== 'ENOENT') this.failedUntilMs = performance.now() + FAILED_MS;
        return this.refuse(error);
      });
  }

  /** Undefined: there is no such file. */
  private reading<Result>(job: () => Promise<Result>): Promise<Result | undefined> {
    return this.reads
      .run(() => this.withDescriptors(job))
      .catch((error: NodeJS.ErrnoException) => (error.code === 'ENOENT' ? undefined : this.refuse(error)));
  }

  /** Repeats a job that finds no file descriptor. A refusal would make the disk count as failed, or a blob as damaged. */
  private async withDescriptors<Result>(job: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        return await job();
      } catch (error) {
        const { code, message } = error as NodeJS.ErrnoException;
        if (code !== 'EMFILE' && code !== 'ENFILE') throw error;
        this.report(
          `blobs wait for a file descriptor. The disk is not at fault. ${RAISE_OPEN_FILES}`,
          message,
        );
      }
      await sleep(DESCRIPTOR_RETRY_MS);
    }
  }

  private report(problem: string, detail: string): void {
    if (performance.now() < this.quietUntilMs) return;
    this.quietUntilMs = performance.now() + REPORT_INTERVAL_MS;
    this.options.failed(problem, detail);
  }

  private refuse({ code, message }: NodeJS.ErrnoException): never {
    this.report('the disk of the blobs fails', message);
    throw new FileRefusal(code === 'ENOSPC' || code === 'EDQUOT' ? 'noSpace' : 'unavailable', message);
  }

  private absolute(path: string): string {
    return join(this.options.directory, path);
  }
}

function tolerate(code: string): (error: NodeJS.ErrnoException) => void {
  return (error) => {
    if (error.code !== code) throw error;
  };
}
