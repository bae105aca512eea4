/**
 * Runs one scheduled backup in a process of its own. A thread would not do: a hanging mount would hold threads of the pool that the
 * journal needs, and only a kill ends such a wait.
 */

import { getCompileCacheDir } from 'node:module';
import { dirname, extname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { CallChannel, type ChannelLetter } from '../../../engine/threads/call-channel.ts';
import { endOfChild, spawnWithoutFiles } from '../../../host/child-stdio.ts';
import type { BackupSpan } from '../../../host/contract/backup.ts';
import type { Host } from '../../../host/host.ts';
import type { BackupPlan } from '../../../host/member-config.ts';
import { missingFlags, SMALL_HEAP_FLAGS } from '../../../terminal/process/runtime-settings.ts';
import type { TargetCheck } from '../repository/check-target.ts';
import type { BackupProgress } from '../repository/create-backup.ts';
import type { BackupSummary } from '../repository/manifest.ts';
import type { TargetReport } from './backup-history.ts';
import { CLEAN_UP_MS, TARGET_WAIT_MS_MAX } from './limits.ts';

export interface BackupJob {
  readonly plan: BackupPlan;
  readonly temporaryDirectory: string;
  /** Whether an empty target is a new one. */
  readonly mayCreate: boolean;
  /** The target must have one of these backups. Newest first. */
  readonly expectedIds: readonly string[];
  /** The last backup to this target that the cluster has heard of. */
  readonly lastId: string;
  readonly lastCheck: TargetCheck;
  /** What the backup's logs should continue. */
  readonly saved?: readonly BackupSpan[];
}

export interface BackupOutcome extends TargetReport {
  readonly summary: BackupSummary;
}

export interface CallsOfBackupWorker {
  run(job: BackupJob): Promise<BackupOutcome>;
  interrupt(): void;
}

export interface CallsOfSchedule {
  act(action: string, input: object): Promise<object>;
  progress(progress: BackupProgress): void;
  log(text: string): void;
  beginRequest(): number;
  endRequest(number: number): void;
}

export class BackupProcess {
  readonly outcome: Promise<BackupOutcome>;
  private readonly channel: CallChannel<CallsOfBackupWorker>;
  /** When each open request to the target began, by its number. */
  private readonly requests = new Map<number, number>();
  private requestCount = 0;

  constructor(job: BackupJob, calls: Pick<CallsOfSchedule, 'act' | 'progress'>, log: Host['log']) {
    const program = fileURLToPath(
      new URL(`./backup-worker${extname(import.meta.filename)}`, import.meta.url),
    );
    const cache = getCompileCacheDir();
    const flags = missingFlags(SMALL_HEAP_FLAGS, process.env['NODE_OPTIONS']);
    const child = spawnWithoutFiles(process.execPath, [...flags, '--no-warnings', program], {
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      serialization: 'advanced',
      env: { ...(cache && { NODE_COMPILE_CACHE: dirname(cache) }), ...process.env, ...job.plan.variables },
    });
    const served: CallsOfSchedule = {
      ...calls,
      log: (text) => log.warn(text),
      beginRequest: () => {
        this.requests.set(++this.requestCount, performance.now());
        return this.requestCount;
      },
      endRequest: (number) => this.requests.delete(number),
    };
    const post = (letters: ChannelLetter[]) => child.connected && child.send(letters, () => {});
    const channel = new CallChannel<CallsOfBackupWorker>({ served, post, errorClasses: [] });
    child.on('message', (letters: ChannelLetter[]) => channel.receive(letters));
    void endOfChild(child, log).then((why) => channel.end(new Error(`its process has ended (${why})`)));
    const watch = setInterval(() => {
      if (this.waitedMs() > TARGET_WAIT_MS_MAX) channel.end(new Error(`${job.plan.target} does not answer`));
    }, TARGET_WAIT_MS_MAX / 10);
    this.channel = channel;
    this.outcome = channel.remote.run(job).finally(() => {
      clearInterval(watch);
      // Nothing waits for the end, because a mount can hold even a killed process.
      if (child.pid !== undefined) child.kill('SIGKILL');
      child.stderr?.destroy();
      child.channel?.unref();
      child.unref();
    });
  }

  /** The age of the oldest open request to the target. */
  waitedMs(): number {
    const [oldest = performance.now()] = this.requests.values();
    return performance.now() - oldest;
  }

  interrupt(): void {
    this.channel.tell.interrupt();
    setTimeout(() => this.channel.end(new Error('interrupted')), CLEAN_UP_MS).unref();
  }
}
