/**
 * The Disk port over files. Uses positioned writes, and fdatasync on the thread pool. It syncs directories to make
 * names durable. Operations on one file run in the order of the calls. Nothing is retried (pitfall 26).
 */
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { type Disk, type DiskCallback, DiskFailure, lengthOfAll } from '@synod/consensus';
import { syncAhead } from '@synod/network/files/durable-files.ts';
import { SPARE_TIME } from '../time/spare-time.ts';
import { toDiskError } from './disk-error.ts';

/** Zeros are synced after this many, so that no other sync has to wait for all of them. */
const ZEROS_A_SYNC = 4 * 1024 * 1024;
/** Linux caches a file in units as large as the writes that made it. Each later write and sync walks through a whole unit. */
const ZEROS = new Uint8Array(128 * 1024);

/** Copying this much to the page cache takes less time than a trip through the thread pool. */
const DIRECT_WRITE_BYTES_MAX = 64 * 1024;
/** A direct write that takes this long has waited for the disk. Then the pool writes for a while, to keep the loop free. */
const DIRECT_WRITE_MS_MAX = 20;
const DIRECT_WRITE_PAUSE_MS = 10_000;

/** Called with the durations of writing and syncing for each durable write. */
export type WriteTimes = (path: string, writeMs: number, syncMs: number) => void;

type Finish = (error: NodeJS.ErrnoException | null) => void;

/** Operations by path, in order. */
interface PathQueue {
  readonly waiting: (() => void)[];
  running: boolean;
}

export class NodeDisk implements Disk {
  protected readonly root: string;
  private readonly elsewhere: Readonly<Record<string, string>>;
  private readonly timed: WriteTimes | undefined;
  /** Files open for writing. Closed when they are renamed or removed, or when the disk is closed. */
  private readonly descriptors = new Map<string, number>();
  private readonly queues = new Map<string, PathQueue>();
  private writesDirectlyFromMs = 0;
  /** By path: the last sync that `beginSync` has started. */
  private readonly begunSyncs = new Map<string, ReturnType<typeof syncAhead>>();

  /**
   * `root` must exist; see lockDataDirectory.
   * @param elsewhere directories of the disk that are at another path, which exists
   */
  constructor(root: string, elsewhere: Readonly<Record<string, string>> = {}, timed?: WriteTimes) {
    this.root = root;
    this.elsewhere = elsewhere;
    this.timed = timed;
  }

  /** Closes all files. No operation may be running. */
  close(): void {
    for (const descriptor of this.descriptors.values()) fs.closeSync(descriptor);
    this.descriptors.clear();
  }

  list(directory: string): string[] {
    return this.guard(directory, () => {
      try {
        return fs.readdirSync(this.absolute(directory)).sort();
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
        throw error;
      }
    });
  }

  size(path: string): number | undefined {
    return this.guard(path, () => fs.statSync(this.absolute(path), { throwIfNoEntry: false })?.size);
  }

  read(path: string, offset: number, length: number): Uint8Array {
    return this.guard(path, () => {
      const descriptor = fs.openSync(this.absolute(path), 'r');
      try {
        const bytes = new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
        let filled = 0;
        while (filled < length) {
          const count = fs.readSync(descriptor, bytes, filled, length - filled, offset + filled);
          if (count === 0) break;
          filled += count;
        }
        return filled === length ? bytes : bytes.slice(0, filled);
      } finally {
        fs.closeSync(descriptor);
      }
    });
  }

  create(
    path: string,
    sizeBytes: number,
    done: DiskCallback,
    maySkipZeros = false,
    isAwaited = () => false,
  ): void {
    this.enqueue(path, done, (finish) => {
      fs.mkdir(dirname(this.absolute(path)), { recursive: true, mode: 0o700 }, (directoryError) => {
        if (directoryError !== null) return finish(directoryError);
        fs.open(this.absolute(path), 'wx+', 0o600, (openError, descriptor) => {
          if (openError !== null) return finish(openError);
          this.descriptors.set(path, descriptor);
          writeZeros(
            descriptor,
            sizeBytes,
            () => maySkipZeros || isAwaited(),
            (zeroError) => {
              if (zeroError === null) this.syncDirectories(path, finish);
              else finish(zeroError);
            },
          );
        });
      });
    });
  }

  writeDurably(path: string, offset: number, chunks: readonly Uint8Array[], done: DiskCallback): void {
    SPARE_TIME.noteDemand();
    this.enqueue(path, done, (finish) => {
      this.withDescriptor(path, finish, (descriptor) => {
        const startedMs = performance.now();
        this.writeSoon(descriptor, chunks, offset, (error) => {
          if (error !== null) return finish(error);
          const writtenMs = performance.now();
          fs.fdatasync(descriptor, (syncError) => {
            if (syncError === null) this.timed?.(path, writtenMs - startedMs, performance.now() - writtenMs);
            finish(syncError);
          });
        });
      });
    });
  }

  write(path: string, offset: number, chunks: readonly Uint8Array[], done: DiskCallback): void {
    this.enqueue(path, done, (finish) => {
      this.withDescriptor(path, finish, (descriptor) => writeFully(descriptor, chunks, offset, finish));
    });
  }

  sync(path: string, done: DiskCallback): void {
    this.afterBegunSync(path, done, (finish) => {
      this.withDescriptor(path, finish, (descriptor) => fs.fdatasync(descriptor, finish));
    });
  }

  beginSync(path: string, done: DiskCallback): void {
    this.afterBegunSync(path, done, (finish) => {
      this.begunSyncs.set(path, syncAhead(this.absolute(path)));
      finish(null);
    });
  }

  rename(from: string, to: string, done: DiskCallback): void {
    this.enqueue(from, done, (finish) => {
      if (from !== to) {
        this.forget(from);
        this.forget(to);
      }
      fs.rename(this.absolute(from), this.absolute(to), (error) => {
        // Deno reports the success of `rename` and `unlink` with undefined, not null.
        if (!error) this.syncDirectories(to, finish);
        else finish(error);
      });
    });
  }

  truncate(path: string, sizeBytes: number, done: DiskCallback): void {
    this.enqueue(path, done, (finish) => {
      this.withDescriptor(path, finish, (descriptor) => resize(descriptor, sizeBytes, finish));
    });
  }

  remove(path: string, done: DiskCallback): void {
    this.enqueue(path, done, (finish) => {
      this.forget(path);
      fs.unlink(this.absolute(path), (error) => {
        if (!error) this.syncDirectories(path, finish);
        else finish(error.code === 'ENOENT' ? null : error);
      });
    });
  }

  /** As `writeFully`, but small writes are made directly. */
  protected writeSoon(
    descriptor: number,
    chunks: readonly Uint8Array[],
    offset: number,
    finish: Finish,
  ): void {
    const startedMs = performance.now();
    const isSmall = lengthOfAll(chunks) <= DIRECT_WRITE_BYTES_MAX;
    let written = 0;
    if (isSmall && startedMs >= this.writesDirectlyFromMs) {
      try {
        written = fs.writevSync(descriptor, chunks, offset);
      } catch (error) {
        setImmediate(finish, error as NodeJS.ErrnoException);
        return;
      }
      const endedMs = performance.now();
      if (endedMs - startedMs > DIRECT_WRITE_MS_MAX)
        this.writesDirectlyFromMs = endedMs + DIRECT_WRITE_PAUSE_MS;
    }
    writeFully(descriptor, unwritten(chunks, written), offset + written, finish);
  }

  private absolute(path: string): string {
    const [first = '', ...rest] = path.split('/');
    return Object.hasOwn(this.elsewhere, first)
      ? join(this.elsewhere[first]!, ...rest)
      : join(this.root, path);
  }

  private enqueue(path: string, done: DiskCallback, operation: (finish: Finish) => void): void {
    const queue = this.queues.get(path) ?? { waiting: [], running: false };
    this.queues.set(path, queue);
    queue.waiting.push(() =>
      operation((error) => {
        queue.running = false;
        this.next(path, queue);
        done(error === null ? undefined : toDiskError(path, error));
      }),
    );
    this.next(path, queue);
  }

  /** As `enqueue`. The operation waits for the file's begun sync, and fails with that sync. */
  private afterBegunSync(path: string, done: DiskCallback, operation: (finish: Finish) => void): void {
    this.enqueue(path, done, async (finish) => {
      const error = await this.begunSyncs.get(path);
      process.nextTick(() => (error === undefined ? operation(finish) : finish(error)));
    });
  }

  private next(path: string, queue: PathQueue): void {
    if (queue.running) return;
    const operation = queue.waiting.shift();
    if (operation === undefined) {
      this.queues.delete(path);
      return;
    }
    queue.running = true;
    operation();
  }

  /** Opens the file for writing when it is first used. */
  private withDescriptor(path: string, finish: Finish, use: (descriptor: number) => void): void {
    const open = this.descriptors.get(path);
    if (open !== undefined) {
      use(open);
      return;
    }
    fs.open(this.absolute(path), 'r+', (error, descriptor) => {
      if (error !== null) return finish(error);
      this.descriptors.set(path, descriptor);
      use(descriptor);
    });
  }

  private forget(path: string): void {
    this.begunSyncs.delete(path);
    const descriptor = this.descriptors.get(path);
    if (descriptor === undefined) return;
    this.descriptors.delete(path);
    fs.closeSync(descriptor);
  }

  /** Makes a name durable by syncing its directory, and the root, which contains that directory's name. */
  private syncDirectories(path: string, finish: Finish): void {
    const directory = dirname(this.absolute(path));
    syncDirectory(directory, (error) => {
      if (error !== null || directory === this.root) finish(error);
      else syncDirectory(this.root, finish);
    });
  }

  /** @throws DiskFailure for any error of the operating system */
  private guard<Result>(path: string, call: () => Result): Result {
    try {
      return call();
    } catch (error) {
      throw new DiskFailure(toDiskError(path, error as NodeJS.ErrnoException));
    }
  }
}

function writeFully(descriptor: number, chunks: readonly Uint8Array[], offset: number, finish: Finish): void {
  if (chunks.length === 0) {
    finish(null);
    return;
  }
  fs.writev(descriptor, chunks, offset, (error, written) => {
    if (error !== null) return finish(error);
    const rest = unwritten(chunks, written);
    // A full disk first causes a short write. Writing the rest returns the actual error.
    writeFully(descriptor, rest, offset + written, finish);
  });
}

function unwritten(chunks: readonly Uint8Array[], written: number): Uint8Array[] {
  const rest: Uint8Array[] = [];
  for (const chunk of chunks) {
    if (written < chunk.length) rest.push(chunk.subarray(written));
    written = Math.max(0, written - chunk.length);
  }
  return rest;
}

function resize(descriptor: number, sizeBytes: number, finish: Finish): void {
  fs.ftruncate(descriptor, sizeBytes, (error) => {
    if (error === null) fs.fsync(descriptor, finish);
    else finish(error);
  });
}

/** Write the zeros. In a file that only has the size, every later sync would have to allocate blocks. */
function writeZeros(descriptor: number, sizeBytes: number, skipsRest: () => boolean, finish: Finish): void {
  const writeFrom = (offset: number): void => {
    if (offset >= sizeBytes) {
      fs.fsync(descriptor, finish);
      return;
    }
    if (skipsRest()) {
      resize(descriptor, sizeBytes, finish);
      return;
    }
    const piece = ZEROS.subarray(0, sizeBytes - offset);
    writeFully(descriptor, [piece], offset, (error) => {
      if (error !== null) return finish(error);
      const end = offset + piece.length;
      if (end % ZEROS_A_SYNC !== 0) return writeFrom(end);
      fs.fdatasync(descriptor, (syncError) => {
        if (syncError === null) writeFrom(end);
        else finish(syncError);
      });
    });
  };
  writeFrom(0);
}

function syncDirectory(directory: string, finish: Finish): void {
  fs.open(directory, 'r', (openError, descriptor) => {
    if (openError !== null) return finish(openError);
    fs.fsync(descriptor, (syncError) =>
      fs.close(descriptor, (closeError) => finish(syncError ?? closeError)),
    );
  });
}
