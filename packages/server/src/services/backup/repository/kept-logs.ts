/** Keeps the logs of removed backups, so that the moments between the remaining backups can be reached (B9). */
import type { BackupSpan } from '../../../host/contract/backup.ts';
import type { BackupManifest, PackUse, StoredPart } from './manifest.ts';
import { type BackupRepository, DamagedFile } from './repository.ts';

/** The manifest of a removed backup, with only the parts that have a span. */
export interface KeptLog extends BackupManifest {
  /** That of the backup's label. */
  readonly number: number;
}

type Numbered = Pick<KeptLog, 'number' | 'clusterId' | 'isScheduled'>;

const FOLDER = 'logs';
/** The number is the version of the format. */
const ENDING = '.log1';

export const keptLogPath = (id: string): string => `${FOLDER}/${id}${ENDING}`;

export function unreadableLog({ target }: BackupRepository, id: string): DamagedFile {
  return new DamagedFile(target, keptLogPath(id), 'is damaged, or has another key');
}

/** A log is of use only after an older backup. One that was taken by hand does not count, because it may stay for ever. */
export function isLogNeeded(log: Numbered, backups: readonly Numbered[]): boolean {
  return backups.some(
    ({ isScheduled, clusterId, number }) => isScheduled && clusterId === log.clusterId && number < log.number,
  );
}

/** Call it before the backup is removed. The log of a backup whose recipes are damaged is lost with it. */
export async function keepLog(repository: BackupRepository, id: string, number: number): Promise<void> {
  try {
    const manifest = await repository.manifest(id);
    const parts = manifest.parts.filter(({ span }) => span !== undefined);
    if (!manifest.isScheduled || parts.length === 0) return;
    const packs: Record<string, PackUse> = {};
    for (const page of parts.flatMap(({ recipe }) => recipe))
      for (const [, pack] of [page, ...(await repository.page(page))]) packs[pack] = manifest.packs[pack]!;
    const text = JSON.stringify({ ...manifest, parts, packs, number } satisfies KeptLog);
    const path = keptLogPath(id);
    // This is the seal that has opened the backup. A pruner that lacks its key leaves the packs alone.
    await repository.target.write(path, repository.seals[0]!.close(Buffer.from(text), path, 0));
  } catch (error) {
    if (!(error instanceof DamagedFile)) throw error;
  }
}

/** A log that is damaged or has another key comes without its content. */
export async function* keptLogs(
  repository: BackupRepository,
): AsyncGenerator<{ id: string; log: KeptLog | undefined }> {
  const { current, hidden } = await repository.files.names(FOLDER);
  // An earlier release may have pruned the older logs, without a note.
  const since = hidden.length > 0 && (await repository.listLabels()).find((one) => one.needsNote)?.id;
  for (const name of [...current, ...hidden.filter((one) => since && one > since)]) {
    if (!name.endsWith(ENDING)) continue;
    const path = `${FOLDER}/${name}`;
    const stored = await repository.readSealed(path);
    const json = stored && repository.unseal(stored, path, 0);
    yield { id: name.slice(0, -ENDING.length), log: json && JSON.parse(json.toString()) };
  }
}

/** One span for each log. The parts of a log are adjacent, and the latest comes first. */
export function spansOf(parts: readonly StoredPart[]): BackupSpan[] {
  const byLog = Map.groupBy(
    parts.flatMap(({ span }) => span ?? []),
    ({ log }) => log,
  );
  return [...byLog.values()].map((spans) => ({ ...spans[0]!, from: spans.at(-1)!.from }));
}

/** What to tell the operator if a backup does not continue the logs of the one before it. */
export function gapsAfter(
  saved: readonly BackupSpan[],
  { parts, id }: Pick<BackupManifest, 'parts' | 'id'>,
): string[] {
  return spansOf(parts)
    .filter(({ log, from }) => saved.some((before) => before.log === log && before.to < from))
    .map(
      ({ log }) =>
        `The ${parts.find(({ span }) => span?.log === log)?.name} has a gap before the backup ${id}, and \`synod undo\` cannot reach the moments in it. The members had too little free disk to keep it, or backups are too rare`,
    );
}
