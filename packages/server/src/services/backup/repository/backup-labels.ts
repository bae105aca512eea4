/**
 * The order and the keys of a target's backups. Each backup has a label: an empty file whose name holds the backup's number and the
 * name of its key. One listing therefore gives both, without a clock and without a key.
 */
import { BACKUP_ID } from './manifest.ts';

/** Each manifest has an empty file with this ending beside it, so that its loss is noticed. */
export const WITNESS = '.done';
const LABEL = /^(.+)\.label1-(\d+)-(\w+)$/;

export interface BackupLabel {
  readonly id: string;
  /** Infinity: an earlier release wrote the backup. It is newer than the others, because a writer first labels all that it finds. */
  readonly number: number;
  readonly keyName: string;
}

export function labelPath({ id, number, keyName }: BackupLabel): string {
  return `backups/${id}.label1-${number}-${keyName}`;
}

/** Oldest first. Backups without a label have the target's first key. */
export function labelsOf(fileNames: readonly string[], firstKeyName: string): BackupLabel[] {
  const labels = new Map<string, BackupLabel>();
  for (const id of fileNames.map((name) => name.replace(WITNESS, '')).sort())
    if (BACKUP_ID.test(id)) labels.set(id, { id, number: Infinity, keyName: firstKeyName });
  for (const name of fileNames) {
    const [, id = '', number, keyName = ''] = LABEL.exec(name) ?? [];
    if (labels.has(id)) labels.set(id, { id, number: Number(number), keyName });
  }
  return [...labels.values()].sort((one, other) => one.number - other.number || 0);
}
