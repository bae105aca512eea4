/** Finds out whether a member ever took part in its cluster. */
import { type Disk, describeDiskError, JOURNAL_DIRECTORY, recoverJournal } from '@synod/consensus';
import { type BackendReader, readMeta } from '@synod/coordination';
import { JOURNAL_END_FILE } from '../storage/journal-end.ts';
import { StartFailure } from './start-failure.ts';

export interface ReadableStorage {
  readonly disk: Disk;
  readonly backend: BackendReader;
}

/**
 * True if the member has a vote, an entry of the log or a state. Then other members may rely on its data. Unreadable data count too.
 */
export function hasTakenPart({ disk, backend }: ReadableStorage): boolean {
  // Reading the state is cheaper than reading the journal, and enough for most members.
  return hasState(backend) || hasRecords(disk);
}

/** True if the journal has a vote, an entry or a snapshot, or cannot be read. */
export function hasRecords(disk: ReadableStorage['disk']): boolean {
  const recovery = recoverJournal(disk);
  if (!recovery.ok) return true;
  const { identity, hardState, base } = recovery.journal.state;
  if (identity === undefined) return false;
  return (
    hardState !== undefined || base !== undefined || recovery.journal.state.log(identity).entries.length > 0
  );
}

function hasState(backend: ReadableStorage['backend']): boolean {
  try {
    return (readMeta(backend)?.appliedIndex ?? 0) > 0;
  } catch {
    return true;
  }
}

/** A `--wal-dir` also has a lock and the name of its owner, even before it has a journal. */
export function journalFiles(disk: Pick<Disk, 'list'>): string[] {
  return disk.list(JOURNAL_DIRECTORY).filter((name) => /(\.log|prepared)$/.test(name));
}

/** For a member that never took part. What is left is equivalent to an empty directory. */
export async function removeJournal({ disk }: Pick<ReadableStorage, 'disk'>): Promise<void> {
  const segments = journalFiles(disk).map((name) => `${JOURNAL_DIRECTORY}/${name}`);
  for (const path of [JOURNAL_END_FILE, ...segments])
    await new Promise<void>((resolve, reject) =>
      disk.remove(path, (error) =>
        error === undefined ? resolve() : reject(new StartFailure(describeDiskError(error))),
      ),
    );
}
