/** The backups that the leader of group 0 takes by itself. A thread hashes, compresses and writes them. */
import { randomUUID } from 'node:crypto';
import { extname } from 'node:path';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import type { Host } from '../../../host/host.ts';
import type { BackupPlan } from '../../../host/member-config.ts';
import { BackupProblem, OWN_STORE_PROBLEM } from '../backup-problem.ts';
import type { BackupEvent, BackupHistory } from './backup-history.ts';
import type { BackupThreadData, FromBackupThread, ToBackupThread } from './backup-worker.ts';
import { CLEAN_UP_MS, FAILURE_PAUSE_FIRST_MS, FAILURE_PAUSE_LAST_MS, SCHEDULE_POLL_MS } from './limits.ts';

type Act = (action: string, input: object) => Promise<object>;

export class BackupSchedule {
  /** Since the member started. */
  failures = 0;
  private readonly host: Host;
  private readonly plan: BackupPlan;
  private readonly history: BackupHistory;
  private readonly act: Act;
  private readonly stopping = new AbortController();
  private timer: NodeJS.Timeout | undefined;
  private working: Promise<void> | undefined;

  constructor(host: Host, plan: BackupPlan, history: BackupHistory, act: Act) {
    this.host = host;
    this.plan = plan;
    this.history = history;
    this.act = act;
  }

  begin(): void {
    this.timer = setInterval(() => {
      this.working ??= this.takeIfDue().finally(() => {
        this.working = undefined;
      });
    }, SCHEDULE_POLL_MS).unref();
  }

  async stop(): Promise<void> {
    clearInterval(this.timer);
    this.stopping.abort();
    await this.working;
  }

  private async takeIfDue(): Promise<void> {
    const { host, plan, history } = this;
    const isOurTurn = () =>
      host.service.status().leader === host.service.memberId && isDue(history.events, plan, Date.now());
    // A former leader may have taken it, or be taking it.
    if (!isOurTurn() || (await history.exchange()).running !== undefined || !isOurTurn()) return;
    const { name: member } = host.config;
    history.running = { member, doing: 'beginning', share: 0, bytes: 0, writtenBytes: 0 };
    try {
      // The member was started in a shell that had sourced `admin.env`.
      if (
        /^s3:/i.test(plan.target) &&
        host.passwords.isLoginSecret(ROOT, plan.variables['AWS_SECRET_ACCESS_KEY'] ?? '')
      )
        throw new BackupProblem(OWN_STORE_PROBLEM);
      await this.runThread();
      if (history.events.find(({ isScheduled }) => isScheduled)?.problem !== undefined) this.failures++;
    } catch (error) {
      if (this.stopping.signal.aborted) return;
      const { target } = plan;
      const problem = (error as Error).message;
      this.failures++;
      host.log.error(`the scheduled backup failed: ${problem}`, { target });
      const event = { id: randomUUID(), atMs: Date.now(), target, member, isScheduled: true, problem };
      await history.add({ ...event, bytes: 0, writtenBytes: 0 });
    } finally {
      history.running = undefined;
    }
  }

  private async runThread(): Promise<void> {
    const { host, history } = this;
    const { signal } = this.stopping;
    const { Worker } = await import('node:worker_threads');
    signal.throwIfAborted();
    const workerData: BackupThreadData = { plan: this.plan, temporaryDirectory: host.config.dataDirectory };
    const source = new URL(`./backup-worker${extname(import.meta.filename)}`, import.meta.url);
    const worker = new Worker(source, { workerData });
    const tell = (message: ToBackupThread): void => worker.postMessage(message);
    const ended = Promise.withResolvers<void>();
    const interrupt = (): void => {
      tell({ kind: 'interrupt' });
      setTimeout(ended.resolve, CLEAN_UP_MS).unref();
    };
    signal.addEventListener('abort', interrupt);
    worker.on('error', ended.reject).on('message', (message: FromBackupThread) => {
      if (message.kind === 'done') ended.resolve();
      else if (message.kind === 'warning') host.log.warn(message.text);
      else if (message.kind === 'progress') history.running &&= { ...history.running, ...message.progress };
      else
        this.act(message.action, message.input).then(
          (output) => tell({ kind: 'answer', number: message.number, output }),
          (error: Error) => tell({ kind: 'answer', number: message.number, error: error.message }),
        );
    });
    try {
      await ended.promise;
    } finally {
      signal.removeEventListener('abort', interrupt);
      await worker.terminate();
    }
  }
}

/** @param events newest first */
export function isDue(
  events: readonly BackupEvent[],
  { target, intervalMs }: Pick<BackupPlan, 'target' | 'intervalMs'>,
  nowMs: number,
): boolean {
  const scheduled = events.filter((event) => event.isScheduled && event.target === target);
  const [last] = scheduled;
  if (last === undefined) return true;
  const newest = events.find(({ isScheduled }) => isScheduled)!;
  // Health warns of a failure at a former target until a backup succeeds.
  if (newest !== last && newest.problem !== undefined && nowMs > newest.atMs) return true;
  const success = scheduled.findIndex(({ problem }) => problem === undefined);
  const failures = success < 0 ? scheduled.length : success;
  const pauseMs = Math.min(FAILURE_PAUSE_FIRST_MS * 2 ** (failures - 1), FAILURE_PAUSE_LAST_MS, intervalMs);
  return nowMs - last.atMs >= (failures === 0 ? intervalMs : pauseMs);
}
