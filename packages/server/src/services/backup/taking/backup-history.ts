/**
 * The latest backups and failures. Each member keeps them in a file, and members merge their lists. They are in no log, so
 * a survivor without a quorum can note a backup, and an older release can still read the state.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { askAll, question } from '@synod/coordination/control/questions.ts';
import { replaceFile } from '@synod/network/files/durable-files.ts';
import type { BackupSpan } from '../../../host/contract/backup.ts';
import { membersOf } from '../../../host/health.ts';
import type { Host } from '../../../host/host.ts';
import type { TargetCheck } from '../repository/check-target.ts';
import type { BackupProgress } from '../repository/create-backup.ts';
import type { BackupSummary } from '../repository/manifest.ts';
import { BACKUP_SKEW_MS_MAX, HISTORY_ENTRIES_MAX, HISTORY_TEXT_LENGTH_MAX } from './limits.ts';

export interface BackupEvent {
  /** Of the backup, or random. */
  readonly id: string;
  readonly atMs: number;
  /** Orders the events. It is `atMs`, or just above the order of the events before it. Earlier releases leave it out. */
  readonly order?: number;
  readonly target: string;
  readonly member: string;
  readonly isScheduled: boolean;
  /** Why it failed, or what it lacks. Undefined: it is whole. */
  readonly problem?: string | undefined;
  readonly bytes: number;
  readonly writtenBytes: number;
  readonly report?: TargetReport;
}

/** What a scheduled backup has learnt of its target. */
export interface TargetReport {
  /** An earlier backup that the target should have. */
  readonly missingId?: string | undefined;
  readonly check?: TargetCheck | undefined;
  /** What failed after the backup was written. */
  readonly troubles: readonly string[];
  readonly keyWarning?: string | undefined;
  /** The logs in this backup, if it is sound. */
  readonly spans?: readonly BackupSpan[] | undefined;
}

/** Of `synod backup rehearse`. It has either a duration or a problem. */
export interface RestoreRehearsal {
  readonly atMs: number;
  readonly tookMs?: number | undefined;
  readonly problem?: string | undefined;
}

export interface KnownBackups {
  /** The last one. */
  readonly rehearsal?: RestoreRehearsal | undefined;
  /** Newest first. */
  readonly events: readonly BackupEvent[];
  /** Of the scheduled backup that the member is taking. */
  readonly running?: (BackupProgress & { readonly member: string }) | undefined;
}

/** Each of the two members learns of the other's backups. */
export const HISTORY = question<readonly BackupEvent[], KnownBackups>('backup-history', 3_000);
/** So that all members know of it at once. One that is down learns of it from `HISTORY`. */
const REHEARSED = question<RestoreRehearsal, object>('backup-rehearsed', 3_000);
/** The logs of which a backup would have a span now. A member asks itself, and gets an error if no capability has logs. */
export const PRESENT_LOGS = question<null, string[]>('backup-logs', 1_000);
const FILE = 'backups.json';
const VERSION = 1;

/** The ages of the cluster's newest whole backup and newest verified backup, and its last rehearsal. Needs no leader. */
export async function backupAges({ members, service, time }: Host) {
  const { events, rehearsal } = await members.ask(service.memberId, HISTORY, []);
  const secondsOf = (event: { atMs: number } | undefined) => {
    const ageMs = event && ageOfBackupMs(event, time.nowMs());
    return ageMs && Math.round(ageMs / 1000);
  };
  return {
    backupAgeSeconds: secondsOf(lastWhole(events)),
    verifiedBackupAgeSeconds: secondsOf(lastVerified(events)),
    rehearsal: rehearsal?.tookMs
      ? { ageSeconds: secondsOf(rehearsal) ?? 0, tookSeconds: rehearsal.tookMs / 1000 }
      : undefined,
  };
}

/** Undefined: the event lies in the future, so a clock was or is wrong. */
export function ageOfBackupMs({ atMs }: Pick<BackupEvent, 'atMs'>, nowMs: number): number | undefined {
  return atMs > nowMs + BACKUP_SKEW_MS_MAX ? undefined : Math.max(0, nowMs - atMs);
}

export function eventOfBackup(summary: BackupSummary, target: string): BackupEvent {
  const { id, takenAtMs: atMs, member, isScheduled, bytes, writtenBytes, gaps } = summary;
  const problem =
    gaps.length === 0 ? undefined : `it lacks ${gaps.join('; ')}`.slice(0, HISTORY_TEXT_LENGTH_MAX);
  return { id, atMs, target, member, isScheduled, problem, bytes, writtenBytes };
}

/** Damage that was found later may be in the same files, and so undoes a verification. */
export function lastVerified(events: readonly BackupEvent[]): BackupEvent | undefined {
  const checked = events.filter(({ report }) => report?.check);
  const damaged = checked.findIndex(({ id, report }) => report?.check?.verifiedId !== id);
  return lastWhole(damaged < 0 ? checked : checked.slice(0, damaged));
}

/** How far the scheduled backups in a target have the logs. @param events newest first */
export function savedSpans(events: readonly BackupEvent[], target: string): readonly BackupSpan[] {
  return events.find((event) => event.target === target && event.report?.spans?.length)?.report?.spans ?? [];
}

export function lastWhole(events: readonly BackupEvent[]): BackupEvent | undefined {
  return events.find(({ problem }) => problem === undefined);
}

export class BackupHistory implements KnownBackups {
  events: readonly BackupEvent[] = [];
  running: KnownBackups['running'];
  rehearsal: RestoreRehearsal | undefined;
  private readonly host: Host;
  private readonly path: string;
  /** Writes of the file run in turn. */
  private saving: Promise<void> = Promise.resolve();
  private isClosed = false;

  constructor(host: Host) {
    this.host = host;
    this.path = join(host.config.dataDirectory, FILE);
    try {
      const { version, clusterId, events, rehearsal } = JSON.parse(readFileSync(this.path, 'utf8'));
      if (version === VERSION && clusterId === host.service.clusterId) {
        this.events = merged(events);
        this.rehearsal = rehearsal;
      }
    } catch {
      // The other members have the list too.
    }
    host.members.serve(HISTORY, async (theirs) => {
      await this.merge(theirs);
      return { events: this.events, running: this.running, rehearsal: this.rehearsal };
    });
    host.members.serve(REHEARSED, (rehearsal) => this.merge([], [rehearsal]).then(() => ({})));
  }

  async addRehearsal(outcome: Omit<RestoreRehearsal, 'atMs'>): Promise<void> {
    await this.exchange();
    const rehearsal = { ...outcome, atMs: Math.max(this.host.time.nowMs(), (this.rehearsal?.atMs ?? 0) + 1) };
    await askAll(this.host, await membersOf(this.host.service), REHEARSED, rehearsal);
  }

  async add(event: BackupEvent): Promise<void> {
    const { id, target, problem, bytes, writtenBytes } = event;
    const hasFailed = problem !== undefined && event.isScheduled;
    if (hasFailed) this.host.log.error(`the scheduled backup failed: ${problem}`, { target });
    // Events are ordered by their start. But a new event follows those dated in the future, and scheduled backups follow each other.
    const before = this.events.filter(
      (one) => orderOf(one) > this.host.time.nowMs() || (one.isScheduled && event.isScheduled),
    );
    const order = Math.max(event.atMs, ...before.map((earlier) => orderOf(earlier) + 1));
    await this.merge([{ ...event, order }]);
    if (!hasFailed)
      this.host.log.info('a backup is complete', { id, target, bytes, 'written-bytes': writtenBytes });
    await this.exchange();
  }

  /** With all members that answer. Never rejects. */
  async exchange(): Promise<KnownBackups> {
    const { service } = this.host;
    const others = (await membersOf(service)).filter(({ id }) => id !== service.memberId);
    const answers = [...(await askAll(this.host, others, HISTORY, this.events)).values()];
    await this.merge(
      answers.flatMap((known) => known?.events ?? []),
      answers.flatMap((known) => known?.rehearsal ?? []),
    );
    return {
      events: this.events,
      rehearsal: this.rehearsal,
      running: [this, ...answers].find((known) => known?.running)?.running,
    };
  }

  close(): Promise<void> {
    this.isClosed = true;
    return this.saving;
  }

  private merge(more: readonly BackupEvent[], rehearsals: readonly RestoreRehearsal[] = []): Promise<void> {
    const events = merged([...this.events, ...more]);
    const rehearsal = rehearsals.reduce<RestoreRehearsal | undefined>(
      (last, one) => (one.atMs > (last?.atMs ?? 0) ? one : last),
      this.rehearsal,
    );
    const isKnown = rehearsal === this.rehearsal && events.every(({ id }, at) => id === this.events[at]?.id);
    if (this.isClosed || isKnown) return this.saving;
    this.events = events;
    this.rehearsal = rehearsal;
    const text = JSON.stringify({
      version: VERSION,
      clusterId: this.host.service.clusterId,
      events,
      rehearsal,
    });
    this.saving = this.saving
      .then(() => replaceFile(this.path, text))
      .catch(({ message }: Error) => this.host.log.warn(`could not save the list of backups: ${message}`));
    return this.saving;
  }
}

function orderOf({ order, atMs }: BackupEvent): number {
  return order ?? atMs;
}

/** Failures do not displace successes, and backups by hand do not displace scheduled ones. */
function merged(events: readonly BackupEvent[]): BackupEvent[] {
  const newestFirst = (one: BackupEvent, other: BackupEvent) =>
    orderOf(other) - orderOf(one) || one.id.localeCompare(other.id);
  const unique = [...new Map(events.map((event) => [event.id, event])).values()].sort(newestFirst);
  const kinds = Map.groupBy(unique, ({ problem, isScheduled }) => `${problem === undefined} ${isScheduled}`);
  return [...kinds.values()].flatMap((kind) => kind.slice(0, HISTORY_ENTRIES_MAX)).sort(newestFirst);
}
