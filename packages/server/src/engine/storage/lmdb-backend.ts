/**
 * The Backend port over LMDB. Writes go to an overlay in memory and are visible at once. `commit` seals the overlay and
 * writes it in one synced transaction. So the file always holds the state of one commit, never a mixture or an unsynced
 * page. (Some rows of a large commit are written ahead, without effect: see commit-parts.ts.) Reads look into the
 * overlays, newest first, and then into the file.
 *
 * This relies on two facts about LMDB: transactions copy pages and take effect by one checksummed page, and a reader
 * sees the tree as it was when it began.
 */
import { chmodSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '@synod/consensus';
import type {
  Backend,
  BackendReader,
  BackendReplacement,
  BackendView,
  Row,
  ScanOptions,
  Table,
} from '@synod/coordination';
import { closeToOthers } from '@synod/network/files/durable-files.ts';
import { RESERVE_BYTES_MAX } from '@synod/runtime/volume/limits.ts';
import { mebibytes, spaceNow } from '@synod/runtime/volume/volume-space.ts';
import { CACHE_FILE, CacheFile } from './cache-file.ts';
import { commitParts } from './commit-parts.ts';
import { LmdbEnvironment, onDisk, removeEnvironment, syncDirectory } from './lmdb-environment.ts';
import { mergedScan } from './merged-scan.ts';
import { Overlay, REMOVED } from './overlay.ts';
import { LmdbReceivedStores } from './received-stores.ts';

/** In the backend's directory: the store in use, and one that is being filled. */
export const STATE_FILE = 'state.lmdb';
const ASIDE = 'state.new.lmdb';
/**
 * Holds a copy without unused pages while it is made. LMDB makes files readable for others, so the directory must keep
 * them out.
 */
const COPY = 'state.copy.lmdb';
/** Left by an earlier start. Earlier releases used the first name for the copy itself, and let others read every store. */
const UNFINISHED_COPY = /^state\.copy\.lmdb(-lock)?$/;
const STORE = /^state\..*lmdb(-lock)?$/;

export interface DefragmentationFacts {
  readonly milliseconds: number;
  readonly bytesBefore: number;
  readonly bytesAfter: number;
}

export interface LmdbBackendOptions {
  /** Absolute. Must exist. */
  readonly directory: string;
  /** `--min-free-bytes`. */
  readonly floorBytes?: number | undefined;
  /** The operator has no better copy, so rows that do not match their checksum get a new one. */
  readonly acceptsWrongRows?: boolean;
  /** Called with the duration of each commit. */
  readonly committed?: (facts: { readonly rows: number; readonly milliseconds: number }) => void;
  /** Called with the duration of each defragmentation, and the size of the store on disk before and after. */
  readonly defragmented?: (facts: DefragmentationFacts) => void;
  /** Called with the time for which each view was open. */
  readonly viewClosed?: (milliseconds: number) => void;
}

type StoreSizes = ReturnType<Backend['sizes']>;

/** A sealed overlay, and the callbacks to run once it is in the file. */
interface SealedOverlay {
  readonly overlay: Overlay;
  readonly done: (error: Error | undefined) => void;
}

export interface RowWatcher {
  /** Undefined: the row was removed. */
  written(table: Table, key: Uint8Array, value: Uint8Array | undefined): void;
  /** Reads see the rows of a snapshot now. */
  replaced(): void;
}

export class LmdbBackend implements Backend {
  watcher: RowWatcher | undefined = undefined;
  readonly received: LmdbReceivedStores;
  readonly cache: CacheFile;
  private readonly options: LmdbBackendOptions;
  private environment: LmdbEnvironment;
  /** Rows written since the last call of `commit`. */
  private fresh = new Overlay();
  /** Sealed overlays, oldest first. The first one is being written to the file. */
  private readonly sealed: SealedOverlay[] = [];
  /** Whether sealed overlays are being written. */
  private writing: Promise<void> | undefined = undefined;
  /**
   * Sizes of the file, kept until a commit ends or the file is replaced. The rows of a running commit count as pending, and must not
   * be counted twice.
   */
  private knownSizes: StoreSizes | undefined = undefined;
  /** Whether the store is being copied. No commit begins meanwhile. */
  private copying: Promise<void> | undefined = undefined;
  /** Callbacks that wait for the end of the copy. */
  private defragmenting: ((error: Error | undefined) => void)[] = [];
  /** The error of a failed commit. Nothing is written after it, and the member stops. */
  private failure: Error | undefined = undefined;
  private closed = false;
  /** Views that are not closed yet. */
  private openViews = 0;
  private transactions = 0;

  /** @throws the error of LMDB if the store cannot be opened */
  constructor(options: LmdbBackendOptions) {
    this.options = options;
    removeEnvironment(join(options.directory, ASIDE));
    tidy(options.directory);
    this.received = new LmdbReceivedStores(options.directory, (...store) => this.replaceBy(...store));
    this.environment = new LmdbEnvironment(join(options.directory, STATE_FILE));
    this.cache = new CacheFile(options, () => this.environment);
    if (!options.acceptsWrongRows) return;
    this.environment.acceptRows();
    // The file trusts the checksum that the rows no longer have.
    rmSync(join(options.directory, CACHE_FILE), { force: true });
  }

  get openViewCount(): number {
    return this.openViews;
  }

  get isDefragmenting(): boolean {
    return this.copying !== undefined;
  }

  get progress(): number {
    const copy =
      this.copying && statSync(join(this.options.directory, COPY, STATE_FILE), { throwIfNoEntry: false });
    return this.transactions + (copy?.size ?? 0);
  }

  /** Rows that are not in the file yet. */
  get pendingRows(): number {
    return this.overlays().reduce((rows, overlay) => rows + overlay.rowCount, 0);
  }

  /** Bytes of their keys and values, which the overlays keep in memory. */
  get pendingBytes(): number {
    return this.overlays().reduce((bytes, overlay) => bytes + overlay.bytes, 0);
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    return getThrough(this.overlays(), this.environment, table, key);
  }

  scan(table: Table, options: ScanOptions): Iterable<Row> {
    return scanThrough(this.overlays(), this.environment, table, options);
  }

  put(table: Table, key: Uint8Array, value: Uint8Array): void {
    this.fresh.put(table, key, value);
    this.watcher?.written(table, key, value);
  }

  remove(table: Table, key: Uint8Array): void {
    this.fresh.put(table, key, REMOVED);
    this.watcher?.written(table, key, undefined);
  }

  commit(done: (error: Error | undefined) => void): void {
    this.seal(done, () => {
      const { fresh } = this;
      this.fresh = new Overlay();
      return fresh;
    });
  }

  writeAhead(done: (error: Error | undefined) => void): void {
    this.seal(done, () => this.fresh.takeRevisions());
  }

  /** Replaces the file by a copy without unused pages. Rows written meanwhile stay visible in the overlays. */
  defragment(done: (error: Error | undefined) => void): void {
    assert(!this.closed, 'a closed backend is not defragmented');
    this.defragmenting.push(done);
    this.copying ??= this.copy();
  }

  view(): BackendView {
    const reader = this.environment.beginRead();
    // Sealed overlays never change. The current one does, so it is copied.
    const overlays = [this.fresh.copy(), ...this.overlays().slice(1)];
    const openedMs = performance.now();
    const before = this.sizes();
    let isOpen = true;
    this.openViews++;
    return {
      heldBytes: () => {
        const { totalBytes, usedBytes } = this.sizes();
        return Math.max(0, totalBytes - before.totalBytes - Math.max(0, usedBytes - before.usedBytes));
      },
      get: (table, key) => getThrough(overlays, reader, table, key),
      scan: (table, options) => scanThrough(overlays, reader, table, options),
      close: () => {
        if (!isOpen) return;
        isOpen = false;
        reader.close();
        this.openViews--;
        this.options.viewClosed?.(performance.now() - openedMs);
      },
    };
  }

  /** @throws DiskFailure, as do `put` and `finish` */
  beginReplace(): BackendReplacement {
    const aside = join(this.options.directory, ASIDE);
    removeEnvironment(aside);
    const environment = onDisk(aside, () => new LmdbEnvironment(aside));
    return {
      put: (table, key, value) => onDisk(aside, () => environment.fill(table, key, value)),
      rows: () => {
        onDisk(aside, () => environment.endFill());
        return environment;
      },
      finish: (done) => this.replaceBy(environment, aside, done),
      abort: () => {
        removeEnvironment(aside);
        void environment.close();
      },
    };
  }

  sizes(): StoreSizes {
    this.knownSizes ??= this.environment.sizes();
    return this.knownSizes;
  }

  /** Waits for the running commit. Uncommitted rows are lost, as in a power cut. */
  async close(): Promise<void> {
    if (this.closed) return;
    this.closed = true;
    await this.copying;
    await this.writing;
    await this.cache.close();
    await this.received.close();
    await this.environment.close();
  }

  /** Newest first, which is the order in which reads look into them. */
  private overlays(): Overlay[] {
    const overlays = [this.fresh];
    for (let index = this.sealed.length - 1; index >= 0; index--) overlays.push(this.sealed[index]!.overlay);
    return overlays;
  }

  private seal(done: SealedOverlay['done'], take: () => Overlay): void {
    assert(!this.closed, 'a closed backend is not committed');
    if (this.failure !== undefined) {
      done(this.failure);
      return;
    }
    this.sealed.push({ overlay: take(), done });
    this.writeSealed();
  }

  /** Writes sealed overlays one after the other. Only one call runs at a time. */
  private writeSealed(): void {
    if (this.closed || this.copying !== undefined || this.sealed.length === 0) return;
    this.writing ??= this.writeAllSealed().finally(() => {
      this.writing = undefined;
      // Requested since the last one ended.
      if (this.failure === undefined) this.writeSealed();
    });
  }

  private async writeAllSealed(): Promise<void> {
    for (
      let next = this.sealed[0];
      next !== undefined && !this.closed && this.copying === undefined;
      next = this.sealed[0]
    ) {
      const startedMs = performance.now();
      this.knownSizes ??= this.environment.sizes();
      this.failure ??= await this.write(next.overlay);
      this.knownSizes = undefined;
      // After a failure the overlay stays, so that its rows remain visible until the member stops.
      if (this.failure !== undefined) {
        this.tellSealed(this.failure);
        return;
      }
      // A replacement of the store drops the overlays, but their callbacks must still run.
      this.sealed.shift();
      const milliseconds = performance.now() - startedMs;
      this.options.committed?.({ rows: next.overlay.rowCount, milliseconds });
      next.done(undefined);
    }
  }

  /** @returns the error, if there was one */
  private async write(overlay: Overlay): Promise<Error | undefined> {
    const { environment } = this;
    for (const part of commitParts(overlay)) {
      const error = await environment.write(part);
      this.transactions++;
      // The store was replaced meanwhile, and is already durable.
      if (error !== undefined || this.environment !== environment) return error;
    }
    return undefined;
  }

  /** Keep the overlays. */
  private tellSealed(failure: Error): void {
    const told = this.sealed.map(({ done }) => done);
    for (const [index, { overlay }] of this.sealed.entries())
      this.sealed[index] = { overlay, done: waitsNoMore };
    for (const done of told) done(failure);
  }

  private async copy(): Promise<void> {
    await this.writing;
    const startedMs = performance.now();
    const bytesBefore = this.sizes().totalBytes;
    const error = this.failure ?? (await this.takeCopy().catch((thrown: Error) => thrown));
    const milliseconds = performance.now() - startedMs;
    if (error === undefined && !this.closed)
      this.options.defragmented?.({ milliseconds, bytesBefore, bytesAfter: this.sizes().totalBytes });
    this.copying = undefined;
    const waiting = this.defragmenting;
    this.defragmenting = [];
    for (const done of waiting) done(error);
    this.writeSealed();
  }

  /** @returns the reason if the old store stays in use */
  private async takeCopy(): Promise<Error | undefined> {
    const source = this.environment;
    const { directory } = this.options;
    const { usedBytes } = this.sizes();
    const { freeBytes } = spaceNow(directory);
    // A copy that filled the disk would stop the journals.
    const neededBytes = usedBytes + Math.min(usedBytes, RESERVE_BYTES_MAX);
    if (freeBytes < neededBytes)
      return new Error(
        `no space left on the device: a copy of the store needs ${mebibytes(neededBytes)}, and ${directory} has ${mebibytes(freeBytes)} free. Delete and compact more, or enlarge the disk`,
      );
    const aside = join(directory, COPY);
    mkdirSync(aside, { mode: 0o700 });
    try {
      const path = join(aside, STATE_FILE);
      const error = await source.copyTo(path);
      // The store was replaced meanwhile. It has no unused pages either, and the copy is outdated.
      if (error !== undefined || this.closed || this.environment !== source) return error;
      chmodSync(path, 0o600);
      const copy = new LmdbEnvironment(path, source);
      try {
        renameSync(path, join(this.options.directory, STATE_FILE));
      } catch (thrown) {
        void copy.close();
        return thrown as Error;
      }
      this.environment = copy;
      this.knownSizes = undefined;
    } finally {
      rmSync(aside, { recursive: true, force: true });
    }
    void source.close();
    // Wait for the rename to be durable before the next commit. Otherwise that commit could be lost with the new file
    // if a power cut restores the old name.
    this.failure ??= await new Promise<Error | undefined>((synced) =>
      syncDirectory(this.options.directory, synced),
    );
    return this.failure;
  }

  /**
   * Syncs the new store, renames it over the old one, and uses it. The rename happens before this returns, and is
   * durable when `done` is called. After a power cut either store is there, complete.
   */
  private replaceBy(
    environment: LmdbEnvironment,
    path: string,
    done: (error: Error | undefined) => void,
  ): void {
    const lateError = onDisk(path, () => environment.syncNow());
    onDisk(path, () => renameSync(path, join(this.options.directory, STATE_FILE)));
    const old = this.environment;
    this.environment = environment;
    this.knownSizes = undefined;
    this.fresh = new Overlay();
    for (const [index, waiting] of this.sealed.entries())
      this.sealed[index] = { overlay: new Overlay(), done: waiting.done };
    void old.close();
    syncDirectory(this.options.directory, async (error) =>
      process.nextTick(done, error ?? (await lateError)),
    );
    this.watcher?.replaced();
  }
}

function waitsNoMore(): void {}

/** Removes unfinished copies of an earlier start, and makes the stores readable for their owner only. */
function tidy(directory: string): void {
  for (const name of readdirSync(directory)) {
    const path = join(directory, name);
    if (UNFINISHED_COPY.test(name)) rmSync(path, { recursive: true, force: true });
    else if (STORE.test(name)) closeToOthers(path);
  }
}

function getThrough(
  overlays: readonly Overlay[],
  file: BackendReader,
  table: Table,
  key: Uint8Array,
): Uint8Array | undefined {
  for (const overlay of overlays) {
    const written = overlay.get(table, key);
    if (written !== undefined) return written === REMOVED ? undefined : written;
  }
  return file.get(table, key);
}

function scanThrough(
  overlays: readonly Overlay[],
  file: BackendReader,
  table: Table,
  options: ScanOptions,
): Iterable<Row> {
  const written = overlays.flatMap((overlay) => overlay.sequences(table, options));
  if (written.length === 0) return file.scan(table, options);
  // Apply the limit to the merged rows, since an overlay may remove rows of the file.
  const { limit: _, ...unlimited } = options;
  return mergedScan(file.scan(table, unlimited), written, options);
}
