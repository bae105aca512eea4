/**
 * The order and the keys of a target's backups. Each backup has a label: an empty file whose name holds the backup's number and the
 * name of its key. One listing therefore gives both, without a clock and without a key.
 */
import type { FolderNames } from './kept-files.ts';
import { BACKUP_ID, type BackupSummary } from './manifest.ts';

/** Each manifest has a file with this ending beside it, so that its loss is noticed. */
export const WITNESS = '.done';
const LABEL = /^(.+)\.label1-(\d+)-(\w+)$/;
/** Pruners of earlier cluster versions leave no note. They remove no backup of this version or a later one. */
const NOTES_VERSION = 13;

export interface BackupLabel {
  readonly id: string;
  /** Infinity: an earlier release wrote the backup. It is newer than the others, because a writer first labels all that it finds. */
  readonly number: number;
  readonly keyName: string;
  /** Its files were deleted, but not by a pruning, and the bucket has kept them. */
  readonly isHidden?: boolean;
  /** Whoever prunes it leaves a note. Only then does a deletion without a note show harm. */
  readonly needsNote?: boolean;
}

/** A deleted backup from before `NOTES_VERSION`. Nothing shows whether a pruning has deleted it. */
export interface DoubtfulBackup {
  readonly id: string;
  /** By the target's clock. */
  readonly wholeAtMs: number;
}

export function labelPath({ id, number, keyName }: BackupLabel): string {
  return `backups/${id}.label1-${number}-${keyName}`;
}

/** A listing shows its size, and so `needsNote`. */
export function witnessOf({ clusterVersion = 0 }: BackupSummary): Uint8Array {
  return Buffer.from(clusterVersion >= NOTES_VERSION ? '\n' : '');
}

/** Oldest first. Backups without a label have the target's first key. */
export function labelsOf(
  { current, hidden, firstVersion }: FolderNames,
  firstKeyName: string,
): BackupLabel[] {
  const needsNote = (id: string) => Boolean(firstVersion(id + WITNESS)?.bytes);
  const writtenMs = (id: string) => firstVersion(id)?.modifiedMs ?? 0;
  // A hidden witness may outlast the kept version of its manifest.
  const fileNames = [...hidden.filter((name) => !name.endsWith(WITNESS)), ...current];
  const labels = new Map<string, BackupLabel>();
  for (const id of fileNames.map((name) => name.replace(WITNESS, '')).sort())
    if (BACKUP_ID.test(id)) labels.set(id, { id, number: Infinity, keyName: firstKeyName });
  for (const name of fileNames) {
    const [, id = '', number, keyName = ''] = LABEL.exec(name) ?? [];
    if (labels.has(id)) labels.set(id, { id, number: Number(number), keyName });
  }
  const shownIds = new Set(current.map((name) => name.replace(WITNESS, '')));
  const shown = [...labels.values()].filter(({ id }) => shownIds.has(id));
  // S3 gives its times in whole seconds.
  const isLater = (one: string, other: string) =>
    (writtenMs(one) - writtenMs(other) || one.localeCompare(other)) > 0;
  // A writer that cannot see the hidden backups gives their numbers again.
  const placeOf = ({ id, number }: BackupLabel): number => {
    const later = shownIds.has(id) ? [] : shown.filter((one) => isLater(one.id, id));
    return Math.min(number, ...later.map((one) => one.number - 0.5));
  };
  return [...labels.values()]
    .map((label) => ({ ...label, isHidden: !shownIds.has(label.id), needsNote: needsNote(label.id) }))
    .filter((label) => !label.isHidden || label.needsNote)
    .map((label) => ({ label, place: placeOf(label) }))
    .sort((one, other) => one.place - other.place || 0)
    .map(({ label }) => label);
}

export function newestDoubtful({ hidden, firstVersion }: FolderNames): DoubtfulBackup | undefined {
  const ids = hidden.filter((name) => BACKUP_ID.test(name) && firstVersion(name + WITNESS)?.bytes === 0);
  const id = ids.sort().at(-1);
  // The witness is written last.
  return id === undefined ? undefined : { id, wholeAtMs: firstVersion(id + WITNESS)!.modifiedMs };
}
