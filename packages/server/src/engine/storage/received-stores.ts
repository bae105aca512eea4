/**
 * The stores that other members have sent. A store arrives under one name, and gets the name of its index once it is durable. It waits
 * there until the log begins after that index, and then takes the place of the state.
 */
import { readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import type { DiskCallback } from '@synod/consensus';
import type { ArrivingStore, FilledStore, ReceivedStores } from '@synod/coordination/backend/backend.ts';
import { toDiskError } from '@synod/runtime/storage/disk-error.ts';
import { LmdbEnvironment, onDisk, removeEnvironment, syncDirectory } from './lmdb-environment.ts';
import { prepareStoreFile } from './store-file.ts';
import { DamagedStore } from './store-pages.ts';

const ARRIVING = 'state.arriving.lmdb';
const KEPT = /^state\.received-(\d+)\.lmdb$/;

type TakeStore = (
  environment: LmdbEnvironment,
  path: string,
  done: (error: Error | undefined) => void,
) => void;

export class LmdbReceivedStores implements ReceivedStores {
  private readonly directory: string;
  private readonly take: TakeStore;
  /** By index. Undefined: an earlier start has kept it, and it is not open. */
  private readonly kept = new Map<number, LmdbEnvironment | undefined>();

  /** @param take makes a store the state */
  constructor(directory: string, take: TakeStore) {
    this.directory = directory;
    this.take = take;
    removeEnvironment(join(directory, ARRIVING));
    for (const name of readdirSync(directory)) {
      const [, index] = KEPT.exec(name) ?? [];
      if (index !== undefined) this.kept.set(Number(index), undefined);
    }
  }

  begin(index: number): ArrivingStore {
    const path = join(this.directory, ARRIVING);
    const environment = onDisk(path, () => new LmdbEnvironment(path));
    let isArriving = true;
    const abort = (): void => {
      if (!isArriving) return;
      isArriving = false;
      removeEnvironment(path);
      void environment.close();
    };
    const rename = (done: DiskCallback): void => {
      // A restore may be reading the store that is there, which has the same state.
      if (this.kept.get(index) !== undefined) abort();
      else {
        renameSync(path, this.pathOf(index));
        isArriving = false;
        this.kept.set(index, environment);
        // Its table of readers has kept the old name.
        removeEnvironment(path);
      }
      syncDirectory(this.directory, (error) => done(error && toDiskError(path, error)));
    };
    return {
      put: (table, key, value) => onDisk(path, () => environment.fill(table, key, value)),
      waits: (resume) => environment.waitsForDisk(resume),
      keep(done) {
        onDisk(path, () => environment.endFill());
        environment
          .syncFill()
          .then(() => isArriving && rename(done))
          .catch((error) => done(toDiskError(path, error)));
      },
      abort,
    };
  }

  open(index: number): FilledStore | undefined {
    if (!this.kept.has(index)) return undefined;
    const path = this.pathOf(index);
    const environment = this.kept.get(index) ?? onDisk(path, () => openIfSound(path));
    if (environment === undefined) {
      this.kept.delete(index);
      return undefined;
    }
    this.kept.set(index, environment);
    return {
      rows: () => environment,
      finish: (done) => {
        this.take(environment, path, done);
        this.kept.delete(index);
        removeEnvironment(path);
      },
      abort() {},
    };
  }

  discard(isStale: (index: number) => boolean): void {
    for (const [index, environment] of this.kept) {
      if (!isStale(index)) continue;
      this.kept.delete(index);
      onDisk(this.pathOf(index), () => removeEnvironment(this.pathOf(index)));
      void environment?.close();
    }
  }

  async close(): Promise<void> {
    for (const environment of this.kept.values()) await environment?.close();
  }

  private pathOf(index: number): string {
    return join(this.directory, `state.received-${index}.lmdb`);
  }
}

/** Removes a damaged store. A repair would go back to an earlier commit, which lacks rows. */
function openIfSound(path: string): LmdbEnvironment | undefined {
  try {
    if (prepareStoreFile(path) === undefined) return new LmdbEnvironment(path);
  } catch (error) {
    if (!(error instanceof DamagedStore)) throw error;
  }
  removeEnvironment(path);
  return undefined;
}
