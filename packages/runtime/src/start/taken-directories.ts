/** Locks a member's directories for this process, or explains why that fails. */
import { describeDiskError } from '@synod/consensus/journal/journal-error.ts';
import { directoryConcerns } from '../storage/directory-concerns.ts';
import { toDiskError } from '../storage/disk-error.ts';
import type { JournalPlace } from '../storage/journal-place.ts';
import {
  type DataDirectoryError,
  type DataDirectoryLock,
  describeHolder,
  lockDataDirectory,
} from '../storage/node-disk-lock.ts';
import { releaseReserveIfFull } from '../volume/reserve-file.ts';
import { ConfigurationFault, StartFailure } from './start-failure.ts';

/** The locked directories of a member. Locking writes nothing about the member into them. */
export interface TakenDirectories {
  /** Messages for the log. */
  readonly warnings: readonly string[];
  release(): void;
}

/** @throws StartFailure */
export function takeDirectories({ dataDirectory, journalDirectory }: JournalPlace): TakenDirectories {
  if (process.platform === 'win32')
    throw new StartFailure(
      'a member cannot run on Windows, where Node cannot sync a directory. Use WSL 2 or the container image.',
    );
  const warnings: string[] = [];
  const locks: DataDirectoryLock[] = [];
  const take = (directory: string, words: DirectoryWords): void => {
    releaseReserveIfFull(directory);
    const lock = taken(directory, words);
    locks.push(lock);
    if (lock.weakness !== undefined) warnings.push(describeWeakness(lock.weakness, directory, words));
    warnings.push(...directoryConcerns(words.name, directory));
  };
  const release = (): void => {
    for (const lock of locks) lock.release();
  };
  try {
    take(dataDirectory, { name: 'the data directory', flag: '--data-dir' });
    if (journalDirectory !== undefined)
      take(journalDirectory, { name: "the journal's directory", flag: '--wal-dir' });
    return { warnings, release };
  } catch (error) {
    release();
    if (error instanceof StartFailure) throw error;
    throw new StartFailure(describeDiskError(toDiskError(dataDirectory, error as NodeJS.ErrnoException)));
  }
}

interface DirectoryWords {
  readonly name: string;
  readonly flag: string;
}

function taken(directory: string, words: DirectoryWords): DataDirectoryLock {
  const locked = lockDataDirectory(directory);
  if (locked.ok) return locked.lock;
  const message = describeDirectoryError(locked.error, words);
  throw locked.error.kind === 'noPlace' ? new ConfigurationFault(message) : new StartFailure(message);
}

function describeDirectoryError(error: DataDirectoryError, { name, flag }: DirectoryWords): string {
  switch (error.kind) {
    case 'inUse':
    case 'inUseElsewhere':
      return `${name} ${error.directory} is in use by ${describeHolder(error)}. Stop that member, or give this one its own ${flag}.`;
    case 'noPlace':
      return `${name} ${error.directory} cannot be made (${error.detail}). Give another place with ${flag}.`;
    case 'disk':
      return describeDiskError(error.error);
  }
}

function describeWeakness(weakness: string, directory: string, { name }: DirectoryWords): string {
  return `${name} ${directory} cannot be locked (${weakness}). Only synod.pid protects it, which does not stop processes of other containers or hosts. Make sure that no other member uses it.`;
}
