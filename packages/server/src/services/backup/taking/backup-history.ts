/**
 * The latest backups and failures. Each member keeps them in a file, and members merge their lists. They are in no log, so
 * a survivor without a quorum can note a backup, and an older release can still read the state.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { askAll, question } from '@synod/coordination/control/questions.ts';
import { replaceFile } from '@synod/network/files/durable-files.ts';
import { membersOf } from '../../../host/health.ts';
import type { Host } from '../../../host/host.ts';
import type { BackupProgress } from '../repository/create-backup.ts';
import { HISTORY_ENTRIES_MAX } from './limits.ts';

export interface BackupEvent {
  /** Of the backup, or random. */
  readonly id: string;
  readonly atMs: number;
  readonly target: string;
  readonly member: string;
  readonly isScheduled: boolean;
  /** Why it failed, or what it lacks. Undefined: it is whole. */
  readonly problem?: string | undefined;
  readonly bytes: number;
  readonly writtenBytes: number;
}

export interface KnownBackups {
  /** Newest first. */
  readonly events: readonly BackupEvent[];
  /** Of the scheduled backup that the member is taking. */
  readonly running?: (BackupProgress & { readonly member: string }) | undefined;
}

/** Each of the two members learns of the other's backups. */
const HISTORY = question<readonly BackupEvent[], KnownBackups>('backup-history', 3_000);
const FILE = 'backups.json';
const VERSION = 1;

/** When the newest whole backup of the cluster was begun, by the wall clock. Undefined: there was none. Needs no leader. */
export async function lastBackupMs({ members, service }: Host): Promise<number | undefined> {
  const known = await members.ask(service.memberId, HISTORY, []);
  return lastWhole(known.events)?.atMs;
}

export function lastWhole(events: readonly BackupEvent[]): BackupEvent | undefined {
  return events.find(({ problem }) => problem === undefined);
}

export class BackupHistory implements KnownBackups {
  events: readonly BackupEvent[] = [];
  running: KnownBackups['running'];
  private readonly host: Host;
  private readonly path: string;
  /** Writes of the file run in turn. */
  private saving: Promise<void> = Promise.resolve();
  private isClosed = false;

  constructor(host: Host) {
    this.host = host;
    this.path = join(host.config.dataDirectory, FILE);
    try {
      const { version, clusterId, events } = JSON.parse(readFileSync(this.path, 'utf8'));
      if (version === VERSION && clusterId === host.service.clusterId) this.events = merged(events);
    } catch {
      // The other members have the list too.
    }
    host.members.serve(HISTORY, async (theirs) => {
      await this.merge(theirs);
      return { events: this.events, running: this.running };
    });
  }

  async add(event: BackupEvent): Promise<void> {
    await this.merge([event]);
    await this.exchange();
  }

  /** With all members that answer. Never rejects. */
  async exchange(): Promise<KnownBackups> {
    const { service } = this.host;
    const others = (await membersOf(service)).filter(({ id }) => id !== service.memberId);
    const answers = [...(await askAll(this.host, others, HISTORY, this.events)).values()];
    await this.merge(answers.flatMap((known) => known?.events ?? []));
    return { events: this.events, running: [this, ...answers].find((known) => known?.running)?.running };
  }

  close(): Promise<void> {
    this.isClosed = true;
    return this.saving;
  }

  private merge(more: readonly BackupEvent[]): Promise<void> {
    const events = merged([...this.events, ...more]);
    if (this.isClosed || events.every(({ id }, at) => id === this.events[at]?.id)) return this.saving;
    this.events = events;
    const text = JSON.stringify({ version: VERSION, clusterId: this.host.service.clusterId, events });
    this.saving = this.saving
      .then(() => replaceFile(this.path, text))
      .catch(({ message }: Error) => this.host.log.warn(`could not save the list of backups: ${message}`));
    return this.saving;
  }
}

/** Failures do not displace successes, and backups by hand do not displace scheduled ones. */
function merged(events: readonly BackupEvent[]): BackupEvent[] {
  const newestFirst = (one: BackupEvent, other: BackupEvent) =>
    other.atMs - one.atMs || one.id.localeCompare(other.id);
  const unique = [...new Map(events.map((event) => [event.id, event])).values()].sort(newestFirst);
  const kinds = Map.groupBy(unique, ({ problem, isScheduled }) => `${problem === undefined} ${isScheduled}`);
  return [...kinds.values()].flatMap((kind) => kind.slice(0, HISTORY_ENTRIES_MAX)).sort(newestFirst);
}
