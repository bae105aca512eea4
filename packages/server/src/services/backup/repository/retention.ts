/** Which backups are kept. */
import { type BackupSummary, needsLaterRelease } from './manifest.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** Backups in one period have the same number. Periods are in UTC, and weeks begin on Monday. */
const PERIODS = {
  last: (_timeMs: number, place: number) => place,
  hourly: (timeMs: number) => Math.floor(timeMs / HOUR_MS),
  daily: (timeMs: number) => Math.floor(timeMs / DAY_MS),
  weekly: (timeMs: number) => Math.floor((timeMs / DAY_MS + 3) / 7),
  monthly: (timeMs: number) => 12 * new Date(timeMs).getUTCFullYear() + new Date(timeMs).getUTCMonth(),
  yearly: (timeMs: number) => new Date(timeMs).getUTCFullYear(),
};

/** Each rule keeps the newest backup of so many of the latest periods that have one. */
export type BackupRetention = readonly (readonly [period: keyof typeof PERIODS, count: number])[];

export const RETENTION_FORM = `a number from 1, or rules such as last=3,daily=7, of ${Object.keys(PERIODS).join(', ')}`;

/** Undefined: the text is not of RETENTION_FORM. */
export function parseRetention(text: string): BackupRetention | undefined {
  const rules = text.split(',').map((rule) => /^\s*(?:([a-z]+)\s*=\s*)?([1-9]\d{0,8})\s*$/.exec(rule));
  if (!rules.every((rule) => rule !== null && Object.hasOwn(PERIODS, rule[1] ?? 'last'))) return undefined;
  return rules.map((rule) => [(rule![1] ?? 'last') as keyof typeof PERIODS, Number(rule![2])]);
}

/**
 * Each cluster counts alone, so that a new and empty one never displaces the backups of a lost one. Nor does a backup
 * with gaps or without a quorum displace a whole one.
 * Backups of later releases stay, and displace none.
 * @param all oldest first
 */
export function expiredOf(all: readonly BackupSummary[], retention: BackupRetention): string[] {
  const backups = all.filter((backup) => !needsLaterRelease(backup));
  const newestFirst = backups.toReversed();
  const kept = new Set<string>();
  for (const ofCluster of Map.groupBy(newestFirst, ({ clusterId }) => clusterId).values()) {
    const whole = ofCluster.filter(({ gaps, withoutQuorum }) => gaps.length + withoutQuorum.length === 0);
    for (const candidates of [ofCluster, whole])
      for (const [period, count] of retention) {
        const periods = Map.groupBy(candidates, ({ takenAtMs }, place) => PERIODS[period](takenAtMs, place));
        for (const [newest] of [...periods.values()].slice(0, count)) kept.add(newest!.id);
      }
  }
  return backups.map(({ id }) => id).filter((id) => !kept.has(id));
}
