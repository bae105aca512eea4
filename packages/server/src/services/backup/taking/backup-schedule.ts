/** The backups that the leader of group 0 takes by itself. */
import { randomUUID } from 'node:crypto';
import { isAbsolute } from 'node:path';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { Backoff } from '@synod/coordination/waiting/waits.ts';
import { durationText } from '@synod/dashboard/text/quantities.ts';
import { type HealthFinding, warning } from '../../../host/health.ts';
import type { Host } from '../../../host/host.ts';
import type { BackupPlan } from '../../../host/member-config.ts';
import { BackupProblem, EMPTY_TARGET, OWN_STORE_PROBLEM } from '../backup-problem.ts';
import { targetFindings } from './backup-findings.ts';
import {
  ageOfBackupMs,
  type BackupEvent,
  type BackupHistory,
  eventOfBackup,
  PRESENT_LOGS,
  savedSpans,
} from './backup-history.ts';
import { type BackupJob, type BackupOutcome, BackupProcess, type CallsOfSchedule } from './backup-process.ts';
import {
  FAILURE_PAUSE_FIRST_MS,
  FAILURE_PAUSE_LAST_MS,
  PROGRESS_LOG_MS,
  SCHEDULE_POLL_MS,
  TARGET_SLOW_MS,
} from './limits.ts';

export class BackupSchedule {
  /** Since the member started. */
  failures = 0;
  private readonly host: Host;
  private readonly plan: BackupPlan;
  private readonly history: BackupHistory;
  private readonly act: CallsOfSchedule['act'];
  private working: Promise<void> | undefined;
  private process: BackupProcess | undefined;
  private isStopped = false;
  /** Each new log makes one backup due. After a failure the usual pauses apply. */
  private readonly triedLogs = new Set<string>();

  constructor(host: Host, plan: BackupPlan, history: BackupHistory, act: CallsOfSchedule['act']) {
    this.host = host;
    this.plan = plan;
    this.history = history;
    this.act = act;
    host.checks.ofMember.push(() => this.findings());
  }

  begin(): void {
    this.host.tasks.every('look whether a backup is due', SCHEDULE_POLL_MS, () => {
      if (this.working !== undefined) return;
      this.working = this.takeIfDue().finally(() => (this.working = undefined));
      return this.working;
    });
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    this.process?.interrupt();
    await this.working;
  }

  private findings(): HealthFinding[] {
    const { target, intervalMs } = this.plan;
    const waitedMs = this.process?.waitedMs() ?? 0;
    if (waitedMs < Math.min(intervalMs / 2, TARGET_SLOW_MS)) return [];
    return [
      warning(
        `Its backup has waited ${durationText(waitedMs / 1000)} for an answer from ${target}.`,
        'Repair the mount or the network, or set another `backup-target`.',
      ),
    ];
  }

  private async takeIfDue(): Promise<void> {
    const { host, plan, history } = this;
    if (host.service.status().leader !== host.service.memberId) return;
    // The moments of a new log can be reached only from its first backup on.
    const logs = await host.members.ask(host.service.memberId, PRESENT_LOGS, null).catch(() => []);
    const isNew = (log: string) =>
      !this.triedLogs.has(log) && !savedSpans(history.events, plan.target).some((span) => span.log === log);
    const isOurTurn = () =>
      !this.isStopped &&
      host.service.status().leader === host.service.memberId &&
      (logs.some(isNew) || isDue(history.events, plan, host.time.nowMs()));
    // A former leader may have taken it, or be taking it.
    if (!isOurTurn() || (await history.exchange()).running !== undefined || !isOurTurn()) return;
    for (const log of logs) this.triedLogs.add(log);
    const { name: member } = host.config;
    const { target } = plan;
    const atMs = host.time.nowMs();
    history.running = { member, doing: 'beginning', share: 0, bytes: 0, writtenBytes: 0 };
    try {
      const { summary, ...report } = await host.tasks.track('take the scheduled backup', () => this.take());
      const event = { ...eventOfBackup(summary, target), atMs, member, report };
      const isDamaged = report.check !== undefined && report.check.verifiedId !== summary.id;
      await this.record(isDamaged ? { ...event, problem: report.check?.unrestorable?.cause } : event);
    } catch (error) {
      if (this.isStopped) return;
      const event = { id: randomUUID(), atMs: host.time.nowMs(), target, member, isScheduled: true };
      await this.record({ ...event, problem: (error as Error).message, bytes: 0, writtenBytes: 0 });
    } finally {
      history.running = undefined;
    }
  }

  private take(): Promise<BackupOutcome> {
    const { host, plan, history, act } = this;
    const { name: member, dataDirectory: temporaryDirectory } = host.config;
    // The member was started in a shell that had sourced `admin.env`.
    if (host.passwords.isLoginSecret(ROOT, plan.variables['AWS_SECRET_ACCESS_KEY'] ?? ''))
      throw new BackupProblem(OWN_STORE_PROBLEM);
    const saved = savedSpans(history.events, plan.target);
    const job = { plan, temporaryDirectory, saved, ...expectationsOf(history.events, plan.target, member) };
    const progress: CallsOfSchedule['progress'] = (now) => {
      history.running &&= { member, ...now };
    };
    this.process = new BackupProcess(job, { act, progress }, host.log);
    const logging = setInterval(
      () => host.log.info('a backup is running', { ...history.running }),
      PROGRESS_LOG_MS,
    ).unref();
    return this.process.outcome.finally(() => {
      clearInterval(logging);
      this.process = undefined;
    });
  }

  private record(event: BackupEvent): Promise<void> {
    if (event.problem !== undefined) this.failures++;
    for (const { problem, remedy } of targetFindings(event, this.plan.keyFile))
      this.host.log.warn(`${problem} ${remedy}`);
    return this.history.add(event);
  }
}

/** What the cluster knows of a target. @param events newest first */
export function expectationsOf(
  events: readonly BackupEvent[],
  target: string,
  member: string,
): Omit<BackupJob, 'plan' | 'temporaryDirectory'> {
  const written = events.filter((event) => event.target === target && event.bytes > 0);
  const sinceScheduled = written.slice(0, written.findIndex(({ isScheduled }) => isScheduled) + 1);
  const scheduled = written.filter(({ isScheduled }) => isScheduled);
  const writers = new Set(scheduled.map((event) => event.member));
  // Members that share no mount each begin with an empty directory.
  const isShared = writers.size > 1 && scheduled.every(({ report }) => report && !report.missingId);
  const wasEmpty = events.find((event) => event.target === target)?.problem?.includes(EMPTY_TARGET);
  return {
    mayCreate: !isAbsolute(target) || !(writers.has(member) || isShared || wasEmpty),
    expectedIds: sinceScheduled.map(({ id, report }) => report?.missingId ?? id),
    lastId: written[0]?.id ?? '',
    lastCheck: written.find(({ report }) => report?.check)?.report?.check ?? { damaged: [] },
  };
}

/** @param events newest first */
export function isDue(
  events: readonly BackupEvent[],
  { target, intervalMs }: Pick<BackupPlan, 'target' | 'intervalMs'>,
  nowMs: number,
): boolean {
  const ofTarget = events.filter((event) => event.target === target);
  const scheduled = ofTarget.filter(({ isScheduled }) => isScheduled);
  const [last] = scheduled;
  if (last === undefined) return true;
  const newest = events.find(({ isScheduled }) => isScheduled)!;
  // A warning lasts until the next scheduled backup. The operator may have ended its cause, with another target or a backup by hand.
  if (newest !== ofTarget[0] && (newest.problem !== undefined || targetFindings(newest).length > 0))
    return true;
  const success = scheduled.findIndex(({ problem }) => problem === undefined);
  const failures = success < 0 ? scheduled.length : success;
  const pauseMs = Backoff.pauseMs(
    FAILURE_PAUSE_FIRST_MS,
    Math.min(FAILURE_PAUSE_LAST_MS, intervalMs),
    failures,
  );
  return (ageOfBackupMs(last, nowMs) ?? Infinity) >= (failures === 0 ? intervalMs : pauseMs);
}
