/**
 * A disk in memory that loses unsynced writes in a power cut. The journal and the replica run on it in tests; the simulator adds
 * durations and damage.
 */
import type { Disk, DiskCallback, DiskError } from '../core/ports.ts';
import { DiskFailure } from './journal-error.ts';
import { MemoryFile } from './memory-file.ts';

export { SECTOR_BYTES } from './memory-file.ts';

export type DiskOperation = 'create' | 'write' | 'sync' | 'rename' | 'truncate' | 'remove';

interface PendingOperation {
  readonly operation: DiskOperation;
  readonly run: () => DiskError | undefined;
}

export interface MemoryDiskOptions {
  /** Must run the completions in the order in which it gets them. Default: they wait for `settle`. */
  readonly schedule?: (job: () => void) => void;
  /** Creating or growing a file beyond this sum of all sizes fails as `full`. Default: no limit. */
  readonly capacityBytes?: number;
}

export class MemoryDisk implements Disk {
  protected readonly files = new Map<string, MemoryFile>();
  private readonly schedule: (job: () => void) => void;
  private readonly jobs: (() => void)[] = [];
  private pending: PendingOperation[] = [];
  /** Rises with every crash, so that completions from before it do nothing. */
  private life = 0;
  private readonly failures = new Map<DiskOperation, DiskError['kind']>();
  capacityBytes: number;
  /** Syncs completed, for tests that count them. */
  syncs = 0;

  constructor(options: MemoryDiskOptions = {}) {
    this.schedule = options.schedule ?? ((job) => this.jobs.push(job));
    this.capacityBytes = options.capacityBytes ?? Number.POSITIVE_INFINITY;
  }

  /** Runs all waiting completions and those that they cause. Only without a `schedule` of your own. */
  settle(): void {
    for (let job = this.jobs.shift(); job !== undefined; job = this.jobs.shift()) job();
  }

  /** True if no completion waits. Only without a `schedule` of your own. */
  get isIdle(): boolean {
    return this.jobs.length === 0;
  }

  /** Runs the next `count` completions. */
  settleSome(count: number): void {
    for (let i = 0; i < count; i++) this.jobs.shift()?.();
  }

  /** Makes every further operation of this kind fail; `undefined` ends that. */
  failOn(operation: DiskOperation, kind: DiskError['kind'] | undefined): void {
    if (kind === undefined) this.failures.delete(operation);
    else this.failures.set(operation, kind);
  }

  /**
   * The power is cut. Operations under way never call back. `survives` decides for each unsynced sector and for each create,
   * rename, truncate or remove under way whether it took effect. Default: none did.
   */
  crash(survives: () => boolean = () => false): void {
    this.abandonPending(survives);
    for (const file of this.files.values()) file.loseUnsynced(survives);
  }

  /** The process ends, the power stays on: written bytes stay readable and are still not synced. */
  kill(): void {
    this.abandonPending(() => false);
  }

  private abandonPending(survives: () => boolean): void {
    this.life++;
    this.jobs.length = 0;
    for (const { operation, run } of this.pending)
      if (operation === 'write') run();
      else if (operation !== 'sync' && survives()) run();
    this.pending = [];
  }

  /** Bit rot: flips bits of a durable byte. */
  corrupt(path: string, offset: number, flippedBits = 0xff): void {
    const file = this.file(path);
    file.damage(
      offset,
      file.read(offset, 1).map((byte) => byte ^ flippedBits),
    );
  }

  get usedBytes(): number {
    let used = 0;
    for (const file of this.files.values()) used += file.length;
    return used;
  }

  freeBytes(): number {
    return this.capacityBytes - this.usedBytes;
  }

  /** Every path, sorted. */
  paths(): string[] {
    return [...this.files.keys()].sort();
  }

  list(directory: string): string[] {
    const prefix = `${directory}/`;
    const names: string[] = [];
    for (const path of this.files.keys())
      if (path.startsWith(prefix) && !path.includes('/', prefix.length))
        names.push(path.slice(prefix.length));
    return names.sort();
  }

  size(path: string): number | undefined {
    return this.files.get(path)?.length;
  }

  read(path: string, offset: number, length: number): Uint8Array {
    return this.file(path).read(offset, length);
  }

  create(path: string, sizeBytes: number, done: DiskCallback): void {
    this.begin('create', path, done, () => {
      if (this.files.has(path)) return { kind: 'exists', path, detail: 'the file exists' };
      if (!this.hasSpace(sizeBytes)) return full(path);
      this.files.set(path, new MemoryFile(sizeBytes));
      return undefined;
    });
  }

  writeDurably(path: string, offset: number, chunks: readonly Uint8Array[], done: DiskCallback): void {
    this.write(path, offset, chunks, (writeError) => {
      if (writeError !== undefined) done(writeError);
      else this.sync(path, done);
    });
  }

  write(path: string, offset: number, chunks: readonly Uint8Array[], done: DiskCallback): void {
    // Copied now: the caller may reuse its buffer.
    const bytes = concatenated(chunks);
    this.begin('write', path, done, () => {
      const file = this.file(path);
      if (!this.hasSpace(offset + bytes.length - file.length)) return full(path);
      file.write(offset, bytes);
      return undefined;
    });
  }

  sync(path: string, done: DiskCallback): void {
    const run = (): undefined => {
      this.file(path).sync();
      this.syncs++;
      return undefined;
    };
    this.begin('sync', path, done, run, () => this.file(path).failSync());
  }

  rename(from: string, to: string, done: DiskCallback): void {
    this.begin('rename', from, done, () => {
      this.move(from, to);
      return undefined;
    });
  }

  protected move(from: string, to: string): void {
    const file = this.file(from);
    this.files.delete(from);
    this.files.set(to, file);
  }

  truncate(path: string, sizeBytes: number, done: DiskCallback): void {
    this.begin('truncate', path, done, () => {
      this.file(path).resize(sizeBytes);
      return undefined;
    });
  }

  remove(path: string, done: DiskCallback): void {
    this.begin('remove', path, done, () => {
      this.files.delete(path);
      return undefined;
    });
  }

  private begin(
    operation: DiskOperation,
    path: string,
    done: DiskCallback,
    run: () => DiskError | undefined,
    failed: () => void = () => {},
  ): void {
    const pending: PendingOperation = { operation, run };
    this.pending.push(pending);
    const { life } = this;
    this.scheduleCompletion(operation, () => {
      if (life !== this.life) return;
      this.pending.splice(this.pending.indexOf(pending), 1);
      const kind = this.failures.get(operation);
      if (kind !== undefined) failed();
      done(kind === undefined ? run() : { kind, path, detail: 'the disk does not answer' });
    });
  }

  protected scheduleCompletion(_operation: DiskOperation, job: () => void): void {
    this.schedule(job);
  }

  private file(path: string): MemoryFile {
    const file = this.files.get(path);
    if (file === undefined) throw new DiskFailure({ kind: 'failed', path, detail: 'no such file' });
    return file;
  }

  private hasSpace(moreBytes: number): boolean {
    return moreBytes <= 0 || this.usedBytes + moreBytes <= this.capacityBytes;
  }
}

function full(path: string): DiskError {
  return { kind: 'full', path, detail: 'no space left' };
}

function concatenated(chunks: readonly Uint8Array[]): Uint8Array {
  if (chunks.length === 1) return chunks[0]!.slice();
  const bytes = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  return bytes;
}
