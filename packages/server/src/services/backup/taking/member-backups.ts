/** Backups in a running member: its calls, history, health, metrics and schedule. The rest loads at the first backup. */

import { question } from '@synod/coordination/control/questions.ts';
import { ignoreTimeout } from '@synod/coordination/waiting/waits.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { crashOnBug } from '@synod/runtime/time/runtime.ts';
import { UNREF } from '@synod/runtime/time/waiting.ts';
import type { RunningCapability } from '../../../host/contract/capability.ts';
import type { BasicHost, Host, Protocol } from '../../../host/host.ts';
import { OwnCallError } from '../../../host/own-calls.ts';
import { currentPassphrases } from '../../access-keys/secret-seal.ts';
import type { BackupSummary } from '../repository/manifest.ts';
import { BackupHistory, eventOfBackup, lastVerified, lastWhole } from './backup-history.ts';
import type { BackupSchedule } from './backup-schedule.ts';
import type { BackupSessions } from './backup-sessions.ts';
import type { CaptureTerms } from './cluster-capture.ts';
import { BACKUP_CALLS, type MemberBackupActions, type RehearsalOutcome } from './declared-calls.ts';
import {
  HISTORY_EXCHANGE_MS,
  HISTORY_TEXT_LENGTH_MAX,
  IMAGE_STREAM,
  PREPARE_POLL_MS,
  STEP_MS_MAX,
} from './limits.ts';

/** Gives this process's copies of groups to the backups of any member. */
export function serveImages(host: BasicHost): void {
  host.streams.serve(IMAGE_STREAM, (stream) => {
    import('./placed-part.ts').then(({ giveImage }) => giveImage(host, stream)).catch(() => stream.destroy());
  });
}

export class MemberBackups implements Protocol {
  private readonly host: Host;
  private readonly capabilities: ReadonlyMap<string, RunningCapability>;
  private readonly history: BackupHistory;
  private schedule: BackupSchedule | undefined;
  private sessions: Promise<BackupSessions> | undefined;
  private preparing: Promise<unknown> = Promise.resolve();
  private isStopped = false;

  constructor(host: Host, capabilities: ReadonlyMap<string, RunningCapability>) {
    const { backups } = host.config;
    const history = new BackupHistory(host);
    this.host = host;
    this.capabilities = capabilities;
    this.history = history;
    host.calls.serveAll(BACKUP_CALLS, ({ action, input }) =>
      this.act(action, input as object).catch((error: Error) => {
        crashOnBug(error);
        throw new OwnCallError(STATUS.failedPrecondition, error.message);
      }),
    );
    // Members answer each other in JSON, whatever the client takes.
    host.members.serve(SESSION, async (call) =>
      (await this.load()).answer(call.action === 'next' ? { ...call, takesBinary: false } : call),
    );
    serveImages(host);
    host.checks.ofCluster.push(async () => {
      const { backupFindings, practiceFindings } = await import('./backup-findings.ts');
      return [
        ...backupFindings(history.events, backups, host.time.nowMs(), host.config.isManaged),
        ...practiceFindings(history.rehearsal, host.config),
      ];
    });
    host.metrics.gauge(
      'synod_backup_last_success_timestamp_seconds',
      'When the newest whole backup of the cluster was begun; 0: there was none.',
      () => (lastWhole(history.events)?.atMs ?? 0) / 1000,
    );
    host.metrics.gauge(
      'synod_backup_last_verified_timestamp_seconds',
      'When the newest verified backup of the cluster was begun; 0: there was none.',
      () => (lastVerified(history.events)?.atMs ?? 0) / 1000,
    );
    host.metrics.gauge(
      'synod_backup_last_rehearsal_timestamp_seconds',
      'When the last rehearsal of a restore ended; 0: there was none, or it failed.',
      () => (history.rehearsal?.tookMs ? history.rehearsal.atMs / 1000 : 0),
    );
    host.metrics.counter(
      'synod_backup_failures_total',
      'Scheduled backups that failed at this member.',
      () => this.schedule?.failures ?? 0,
    );
  }

  async listen(): Promise<void> {
    const { host, history } = this;
    const { schedule } = host.config.backups;
    if (schedule === undefined) return;
    const { BackupSchedule } = await import('./backup-schedule.ts');
    this.schedule = new BackupSchedule(host, schedule, history, (action, input) => this.act(action, input));
  }

  serve(): void {
    if (this.isStopped) return;
    void this.history.exchange();
    this.host.tasks.every('exchange the history of backups', HISTORY_EXCHANGE_MS, () =>
      this.history.exchange(),
    );
    this.schedule?.begin();
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.schedule?.stop();
    (await this.sessions)?.stop();
    await this.history.close();
  }

  private async act(action: string, input: object): Promise<object> {
    switch (action as keyof MemberBackupActions) {
      case 'prepare':
        return {
          isReady: await this.isPrepared('isAgain' in input && input.isAgain === true),
          formerKeyNames: await this.formerKeyNames(),
        };
      case 'begin':
      case 'next':
      case 'renew':
      case 'end':
        return await (await this.load()).call({ ...input, action } as SessionCall);
      case 'record':
        await this.record(input as { summary: BackupSummary; target: string });
        return {};
      case 'rehearsed':
        await this.recordRehearsal(input as RehearsalOutcome);
        return {};
      case 'history': {
        const { target, intervalMs } = this.host.config.backups.schedule ?? {};
        const known = await this.history.exchange();
        return { ...known, target, intervalMs, verifiedAtMs: lastVerified(known.events)?.atMs };
      }
      case 'groups':
        return { groups: this.host.groups.list().map(({ name }) => name) };
    }
  }

  private isPrepared(isAgain: boolean): Promise<boolean> {
    if (!isAgain)
      this.preparing = Promise.all([...this.capabilities.values()].map((one) => one.beforeBackup?.()));
    const prepared = this.preparing.then(() => true);
    return UNREF.withTimeout(prepared, PREPARE_POLL_MS, 'preparing').catch(
      (error) => ignoreTimeout(error) ?? false,
    );
  }

  private async formerKeyNames(): Promise<string[]> {
    const { BackupSeal } = await import('../repository/seal.ts');
    const [, ...former] = currentPassphrases(this.host.config.accessKeyPassphrases);
    return former.map((passphrase) => new BackupSeal(passphrase).keyName);
  }

  private async record({ summary, target }: { summary?: BackupSummary; target: string }): Promise<void> {
    if (summary?.clusterId !== this.host.service.clusterId)
      throw new Error('the backup is of another cluster');
    const { id, takenAtMs: atMs, member, bytes, writtenBytes, gaps } = summary;
    const isText = (text: unknown) => typeof text === 'string' && text.length <= HISTORY_TEXT_LENGTH_MAX;
    const isCount = (count: number) => Number.isSafeInteger(count) && count >= 0;
    const isTime = !Number.isNaN(new Date(atMs).getTime());
    if (
      ![id, member, target, ...gaps].every(isText) ||
      ![atMs, bytes, writtenBytes].every(isCount) ||
      !isTime
    )
      throw new Error('this is no summary of a backup');
    await this.history.add({ ...eventOfBackup(summary, target), isScheduled: false });
  }

  private recordRehearsal({ clusterId, tookMs, problem }: RehearsalOutcome): Promise<void> {
    if (clusterId !== this.host.service.clusterId) throw new Error('the backup is of another cluster');
    return this.history.addRehearsal(
      Number.isSafeInteger(tookMs)
        ? { tookMs }
        : { problem: String(problem).slice(0, HISTORY_TEXT_LENGTH_MAX) },
    );
  }

  private async load(): Promise<BackupSessions> {
    this.sessions ??= import('./backup-sessions.ts').then(
      ({ BackupSessions }) => new BackupSessions(this.host, this.capabilities),
    );
    const sessions = await this.sessions;
    if (this.isStopped) throw new Error(`${this.host.config.name} is stopping. Ask another member`);
    return sessions;
  }
}

export type SessionCall =
  | ({ readonly action: 'begin' } & CaptureTerms)
  | {
      readonly action: 'next' | 'renew' | 'end';
      readonly session: string;
      readonly skips?: boolean;
      readonly takesBinary?: boolean;
    };

/** How a member passes the calls of a backup on to the member that takes it. */
export const SESSION = question<SessionCall, object>('backup-session', STEP_MS_MAX);
