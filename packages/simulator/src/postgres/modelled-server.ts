/** A model of a running PostgreSQL, with its feed, its tap and a client that commits. */
import { FEED_INTERVAL_MS, QUESTION_MS, QUORUM_WAIT_MS } from '@synod/coordination/postgres/limits.ts';
import { databaseOf, lastTimeline } from '@synod/coordination/postgres/log/log-state.ts';
import type { WalTimeline } from '@synod/coordination/postgres/log/positions.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import type { RolePorts } from '@synod/coordination/postgres/roles/role-ports.ts';
import type {
  PrimarySteps,
  RecoveredFiles,
  StandbySteps,
} from '@synod/coordination/postgres/roles/server-steps.ts';
import { require } from '../model/rule-broken.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { ModelledFiles } from './modelled-files.ts';
import type { WalHistory } from './wal-history.ts';

/** One life of a member, as its server sees it. */
export interface ServerSite {
  readonly title: string;
  readonly ports: RolePorts;
  readonly files: ModelledFiles;
  readonly history: WalHistory;
  readonly random: SeededRandom;
  /** Takes time. A fault may strike the machine meanwhile. */
  pass(): Promise<void>;
  /** As `pass`, and the step may fail. */
  attempt(step: string): Promise<void>;
  /** @throws Error while the database makes every promotion fail */
  checkDatabase(reign: Reign): void;
  /** Whether the WAL has a transaction that keeps a standby closed, if it starts now. */
  hasOverflow(): boolean;
  committed(): void;
}

const RECORDS_A_FEED_MAX = 200;
const CLIENT_MS = 150;

export class ModelledStandby implements StandbySteps {
  failure: Error | undefined;
  isRunning = true;
  private readonly site: ServerSite;
  private isPromoted = false;
  private reign: Reign | undefined;
  /** It stays closed until the log has a further timeline, or the transaction has ended. */
  private readonly closedOn: number | undefined;

  constructor(site: ServerSite) {
    this.site = site;
    // PostgreSQL syncs its files when it starts.
    site.files.isSynced = true;
    this.closedOn = site.hasOverflow() ? this.timelinesInLog : undefined;
    site.ports.clock.after(FEED_INTERVAL_MS, () => this.feed());
  }

  get replayedLsn(): number {
    return this.site.files.wal.length;
  }

  abandon(failure: Error): void {
    this.failure = failure;
  }

  check(): void {
    this.site.ports.stopped.throwIfAborted();
    if (this.failure !== undefined) throw this.failure;
    if (!this.isRunning) throw new Error('PostgreSQL has ended');
  }

  async catchUp(): Promise<boolean> {
    const { files, history, ports, title } = this.site;
    await this.untilReplayed(ports.archive.state.endLsn);
    files.check(history, title);
    return (
      this.closedOn !== this.timelinesInLog ||
      (history.state.primary !== undefined && !this.site.hasOverflow())
    );
  }

  watch(): undefined {}

  async beginPromotion(): Promise<boolean> {
    await this.site.attempt('the end of the readers');
    return this.site.random.chance(0.3);
  }

  async restartUnsynced(): Promise<void> {
    this.site.files.isSynced = false;
    await this.site.attempt('the restart');
  }

  receive(endLsn: number, reign: Reign): Promise<void> {
    this.reign = reign;
    return this.untilReplayed(endLsn);
  }

  async promote(): Promise<readonly WalTimeline[]> {
    const { files, history } = this.site;
    this.isPromoted = true;
    files.timelines = [...files.timelines, { id: lastTimeline(files).id + 1, startLsn: files.wal.length }];
    files.write(history.newWriter());
    await this.site.attempt('the promotion');
    return files.timelines;
  }

  async settleRestore(): Promise<boolean> {
    return this.site.random.chance(0.1);
  }

  async restartAsPrimary(_workers: string, check: () => void): Promise<RecoveredFiles> {
    await this.site.attempt('the recovery');
    check();
    this.isRunning = true;
    return recoveryOf(this.site.files);
  }

  async skipTransactionIds(): Promise<void> {
    await this.site.pass();
    this.site.checkDatabase(this.reign!);
  }

  stop(): Promise<void> {
    return this.kill();
  }

  kill(): Promise<void> {
    this.isRunning = false;
    return this.site.pass();
  }

  private get timelinesInLog(): number {
    return databaseOf(this.site.ports.archive.state).timelines.length;
  }

  private async untilReplayed(endLsn: number): Promise<void> {
    for (this.check(); this.replayedLsn < endLsn; this.check()) await this.site.pass();
  }

  /** The standby lags by up to a second. */
  private feed(): void {
    const { files, history, ports, random, title } = this.site;
    const { state } = ports.archive;
    if (!this.isRunning || this.isPromoted || this.failure !== undefined) return;
    const endLsn = Math.min(state.endLsn, files.wal.length + RECORDS_A_FEED_MAX);
    if (endLsn > files.wal.length) {
      const { systemId, timelines } = databaseOf(state);
      require(systemId === files.systemId, 'PG15', () => `${title} gives WAL to a server of an old version`);
      files.wal.push(...history.wal.slice(files.wal.length, endLsn));
      files.timelines = timelines.filter(({ startLsn }) => startLsn < endLsn);
    }
    ports.clock.after(random.skewed(FEED_INTERVAL_MS, 1_000), () => this.feed());
  }
}

export class ModelledPrimary implements PrimarySteps {
  readonly reign: Reign;
  readonly loginProblem = undefined;
  readonly problem = undefined;
  private readonly site: ServerSite;
  private readonly server: ModelledStandby;
  /** The positions of the commits that wait at the gate. */
  private readonly held: number[] = [];
  private confirmedAtMs: number;
  private isClosed = false;

  constructor(site: ServerSite, server: ModelledStandby, reign: Reign) {
    this.site = site;
    this.server = server;
    this.reign = reign;
    this.confirmedAtMs = site.ports.clock.nowMs();
    this.serve();
  }

  get isRunning(): boolean {
    return this.server.isRunning;
  }

  get isCutOff(): boolean {
    return this.site.ports.clock.nowMs() - this.confirmedAtMs > QUORUM_WAIT_MS;
  }

  watch(): void {}

  writePages(): Promise<void> {
    return this.site.pass();
  }

  async stepDown(): Promise<boolean> {
    await this.site.pass();
    this.close();
    return this.isRunning && stopIntoLog(this.site, this.reign);
  }

  async syncFiles(): Promise<boolean> {
    await this.site.pass();
    this.site.files.isSynced = true;
    return true;
  }

  close(): void {
    this.isClosed = true;
  }

  private serve(): void {
    const { site, reign, held } = this;
    const { files, history, ports, random, title } = site;
    if (this.isClosed || !this.isRunning) return;
    for (; (held[0] ?? Number.POSITIVE_INFINITY) < reign.acceptedLsn; held.shift()) {
      const lsn = held[0]!;
      require(history.wal[lsn] === files.wal[lsn], 'PG1', () =>
        `${title} answers a commit that the log lacks`);
      site.committed();
    }
    runTap(files, reign);
    const askedAtMs = ports.clock.nowMs();
    reign.confirm((isConfirmed) => {
      if (isConfirmed) this.confirmedAtMs = Math.max(this.confirmedAtMs, askedAtMs);
    });
    held.push(files.wal.length);
    files.write(files.wal.at(-1)!);
    ports.clock.after(random.below(2 * CLIENT_MS), () => this.serve());
  }
}

export function recoveryOf(files: ModelledFiles): RecoveredFiles {
  return { timelineId: lastTimeline(files).id, lsn: files.wal.length };
}

/** Writes the checkpoint of a clean stop. Resolves to whether the log has taken all WAL. */
export async function stopIntoLog({ files, ports }: ServerSite, reign: Reign): Promise<boolean> {
  files.write(files.wal.at(-1)!);
  runTap(files, reign);
  return ports.changes.until(() => reign.acceptedLsn >= files.wal.length, QUESTION_MS);
}

function runTap(files: ModelledFiles, reign: Reign): void {
  const { id, startLsn } = lastTimeline(files);
  const lsn = Math.max(startLsn, reign.proposedLsn);
  if (lsn === files.wal.length || !reign.isCurrent) return;
  const bytes = Uint8Array.from(files.wal.slice(lsn));
  reign.proposeWal(
    lsn === startLsn ? { kind: 'timeline', id, lsn, capacities: {} } : { kind: 'wal', lsn },
    bytes,
  );
}
