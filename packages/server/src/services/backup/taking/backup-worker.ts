/** The thread of one scheduled backup. It fails by throwing. */
import { parentPort, workerData } from 'node:worker_threads';
import type { BackupPlan } from '../../../host/member-config.ts';
import { actionsOver } from '../repository/backup-feed.ts';
import { type BackupProgress, createBackup } from '../repository/create-backup.ts';
import { pruneAfter } from '../repository/prune.ts';
import { BackupRepository } from '../repository/repository.ts';
import { parseRetention } from '../repository/retention.ts';
import { openTarget } from '../targets/open-target.ts';

export interface BackupThreadData {
  readonly plan: BackupPlan;
  readonly temporaryDirectory: string;
}

export type FromBackupThread =
  | { readonly kind: 'call'; readonly number: number; readonly action: string; readonly input: object }
  | { readonly kind: 'progress'; readonly progress: BackupProgress }
  | { readonly kind: 'warning'; readonly text: string }
  | { readonly kind: 'done' };

export type ToBackupThread =
  | { readonly kind: 'answer'; readonly number: number; readonly output?: object; readonly error?: string }
  | { readonly kind: 'interrupt' };

const { plan, temporaryDirectory } = workerData as BackupThreadData;
const tell = (message: FromBackupThread): void => parentPort!.postMessage(message);
const interruption = new AbortController();
const calls = new Map<number, PromiseWithResolvers<unknown>>();
let callCount = 0;

parentPort!.on('message', (message: ToBackupThread) => {
  if (message.kind === 'interrupt') return interruption.abort();
  const call = calls.get(message.number)!;
  calls.delete(message.number);
  if (message.error === undefined) call.resolve(message.output);
  else call.reject(new Error(message.error));
});

const member = actionsOver((action, input) => {
  const call = Promise.withResolvers();
  calls.set(++callCount, call);
  tell({ kind: 'call', number: callCount, action, input });
  return call.promise;
});

const target = openTarget(plan.target, plan.variables);
const repository = await BackupRepository.open(target, plan.passphrases, { creates: true });
const summary = await createBackup({
  repository,
  member,
  isScheduled: true,
  // One lost file must not leave everything else without backups. Such a backup counts as failed.
  allowsGaps: true,
  temporaryDirectory,
  progress: (progress) => tell({ kind: 'progress', progress }),
  interrupted: interruption.signal,
});
await member.record({ summary, target: plan.target });
// The backup is whole, so this is no reason to take it again.
const hindrance = await pruneAfter(repository, summary, parseRetention(plan.retention)).then(
  (pruned) => pruned.hindrance,
  (error: Error) => error.message,
);
if (hindrance !== undefined)
  tell({ kind: 'warning', text: `the space of old backups is not freed: ${hindrance}` });
tell({ kind: 'done' });
