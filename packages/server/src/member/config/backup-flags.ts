/** The settings of scheduled backups. */

import { resolve } from 'node:path';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { durationMsOf, invalid, valueOfVariable } from '../../base/flags/flag-values.ts';
import { passphrasesIn } from '../../base/flags/passphrase-file.ts';
import type { BackupPlan, BackupSettings } from '../../host/member-config.ts';
import { BackupProblem } from '../../services/backup/backup-problem.ts';
import { parseRetention, RETENTION_FORM } from '../../services/backup/repository/retention.ts';
import { s3Place } from '../../services/backup/targets/s3-place.ts';
import type { ConfigSources } from './config-sources.ts';
import type { Values } from './values.ts';

const INTERVAL_MS_MIN = 1_000;
const UNSCHEDULED_AGE_MS_MAX = 7 * 24 * 3_600_000;

export const NO_BACKUPS: BackupSettings = { schedule: undefined, ageMsMax: undefined };

/** `complain` gets what is wrong with the key file. Backups then fail, but a member that has data must still start. */
export function backupSettings(
  values: Values,
  sources: ConfigSources,
  complain: (message: string) => void,
): BackupSettings {
  const schedule = values.of('backup-target').text === '' ? undefined : backupPlan(values, sources, complain);
  const age = values.of('backup-warning-age');
  const usualMs = schedule === undefined ? UNSCHEDULED_AGE_MS_MAX : 2 * schedule.intervalMs;
  return { schedule, ageMsMax: age.text === '' ? usualMs : durationMsOf(age) || undefined };
}

/** The `AWS_` variables, if the backups need them. */
export function backupVariables(values: Values, { environment }: ConfigSources): readonly GivenValue[] {
  if (!/^s3:/i.test(values.of('backup-target').text)) return [];
  return Object.entries(environment)
    .filter(([name]) => name.startsWith('AWS_'))
    .map(([name, given = '']) => valueOfVariable(name, given.trim()));
}

function backupPlan(values: Values, sources: ConfigSources, complain: (message: string) => void): BackupPlan {
  const target = values.of('backup-target');
  const interval = values.of('backup-interval');
  const keep = values.of('backup-keep');
  const variables = Object.fromEntries(
    backupVariables(values, sources).map(({ origin, text }) => [origin, text]),
  );
  let isDirectory: boolean;
  try {
    isDirectory = s3Place(target.text) === undefined;
  } catch (error) {
    if (!(error instanceof BackupProblem)) throw error;
    invalid(target, error.message);
  }
  const intervalMs = durationMsOf(interval);
  if (intervalMs < INTERVAL_MS_MIN) invalid(interval, 'it must be at least 1s');
  if (parseRetention(keep.text) === undefined) invalid(keep, `it must be ${RETENTION_FORM}`);
  const keyFile = values.of('backup-key-file');
  let passphrases: string[] = [];
  try {
    passphrases = passphrasesIn(keyFile, sources);
  } catch (error) {
    complain((error as Error).message);
  }
  return {
    target: isDirectory ? resolve(sources.workingDirectory, target.text) : target.text,
    variables,
    intervalMs,
    retention: keep.text,
    verifyPeriodMs: durationMsOf(values.of('backup-verify-period')),
    keyFile: keyFile.text && resolve(sources.workingDirectory, keyFile.text),
    passphrases,
  };
}
