/** Opens a member's directories: takes them for this process, and opens the disk and the backend in them. */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describeDiskError, JOURNAL_DIRECTORY } from '@synod/consensus';
import { atOnce, type LoadSteps } from '@synod/coordination/state/load-steps.ts';
import { syncNames } from '@synod/network/files/durable-files.ts';
import { Damage } from '@synod/runtime/start/damage.ts';
import { ConfigurationFault, StartFailure } from '@synod/runtime/start/start-failure.ts';
import { type TakenDirectories, takeDirectories } from '@synod/runtime/start/taken-directories.ts';
import { toDiskError } from '@synod/runtime/storage/disk-error.ts';
import { EndRecordingDisk } from '@synod/runtime/storage/journal-end.ts';
import { claimJournalPlace, type JournalPlace } from '@synod/runtime/storage/journal-place.ts';
import type { NodeDisk } from '@synod/runtime/storage/node-disk.ts';
import { LOCK_FILE, PROCESS_ID_FILE } from '@synod/runtime/storage/node-disk-lock.ts';
import { LmdbBackend, type LmdbBackendOptions, STATE_FILE } from '../engine/storage/lmdb-backend.ts';
import { describeStoreDamage, describeStoreError, provesDamage } from '../engine/storage/store-error.ts';
import { prepareStoreFileInSteps } from '../engine/storage/store-file.ts';
import { finishReplacement } from './replace-identity.ts';

export interface MemberStorage {
  readonly disk: NodeDisk;
  readonly backend: LmdbBackend;
  /** About the directories, as messages for the log. */
  readonly warnings: readonly string[];
  /** Runs code that reads the whole state, and explains damage that it finds. @throws StartFailure */
  load<Loaded>(load: () => Loaded): Loaded;
  /** Closes both and releases the directories. */
  close(): Promise<void>;
}

/** Gets how long operations of the journal and the store take. */
export interface StorageObserver
  extends Pick<LmdbBackendOptions, 'committed' | 'defragmented' | 'viewClosed'> {
  readonly journalTimed?: (writeMs: number, syncMs: number) => void;
}

/** @param directories are released with the storage, or if it cannot be opened @throws StartFailure */
export function openStorage(
  place: JournalPlace & { readonly forceNewCluster?: boolean; readonly diskFloorBytes?: number | undefined },
  { journalTimed, ...told }: StorageObserver,
  directories: TakenDirectories = takeDirectories(place),
): MemberStorage {
  const { dataDirectory, journalDirectory } = place;
  const warnings = [...directories.warnings];
  try {
    if (place.finalDirectory !== undefined) removeUnfinished(dataDirectory);
    // A start that was killed may have renamed a file without a sync. Nothing may build on a name that can still be lost.
    syncNames(dataDirectory);
    const refusal = claimJournalPlace(place);
    if (refusal !== undefined)
      throw new (refusal.mayPass ? StartFailure : ConfigurationFault)(refusal.message);
    finishReplacement(place);
    const elsewhere = journalDirectory === undefined ? {} : { [JOURNAL_DIRECTORY]: journalDirectory };
    const disk = new EndRecordingDisk(dataDirectory, elsewhere, (path, writeMs, syncMs) => {
      if (path.startsWith(`${JOURNAL_DIRECTORY}/`)) journalTimed?.(writeMs, syncMs);
    });
    const backend = openBackend(
      {
        directory: dataDirectory,
        floorBytes: place.diskFloorBytes,
        acceptsWrongRows: place.forceNewCluster === true,
        ...told,
      },
      (warning) => warnings.push(warning),
    );
    return {
      disk,
      backend,
      warnings,
      load(load) {
        try {
          return load();
        } catch (error) {
          const damage = describeStoreDamage(error, join(dataDirectory, STATE_FILE));
          throw damage === undefined ? error : storeFailure(error as Error, damage);
        }
      },
      async close() {
        await backend.close();
        disk.close();
        directories.release();
      },
    };
  } catch (error) {
    directories.release();
    if (error instanceof StartFailure) throw error;
    throw new StartFailure(describeDiskError(toDiskError(dataDirectory, error as NodeJS.ErrnoException)));
  }
}

/** A directory without its final name is from a restoration that was killed. */
function removeUnfinished(directory: string): void {
  for (const name of readdirSync(directory))
    if (name !== LOCK_FILE && name !== PROCESS_ID_FILE) rmSync(join(directory, name), { recursive: true });
}

/** @throws StartFailure */
export function openBackend(options: LmdbBackendOptions, warn: (warning: string) => void): LmdbBackend {
  return atOnce(openBackendInSteps(options, warn));
}

/** @throws StartFailure */
export function* openBackendInSteps(
  options: LmdbBackendOptions,
  warn: (warning: string) => void,
): LoadSteps<LmdbBackend> {
  const path = join(options.directory, STATE_FILE);
  try {
    const mended = yield* prepareStoreFileInSteps(path, options.acceptsWrongRows);
    if (mended !== undefined) warn(`the state in ${path}: ${mended}`);
    return new LmdbBackend(options);
  } catch (error) {
    throw storeFailure(error as Error, describeStoreError(error as Error, path));
  }
}

function storeFailure(cause: Error, message: string): StartFailure {
  return provesDamage(cause) ? new Damage('state', message) : new StartFailure(message);
}
