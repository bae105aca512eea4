/** One attempt of a primary to upgrade the database: its part in the log and in the roles (PG15). */
import { assert, type MemberId } from '@synod/consensus';
import { WATCH_MS } from '../limits.ts';
import { databaseOf, type WalCommand, type WalLogState } from '../log/log-state.ts';
import type { Reign } from '../reign/reign.ts';
import type { RolePorts } from './role-ports.ts';

export interface UpgradeOrder {
  /** Undefined: the latest that all members have. */
  readonly major: number | undefined;
  readonly isCheck: boolean;
  readonly rehearses: boolean;
}

export interface UpgradeProgress {
  readonly id: string;
  readonly member: MemberId;
  readonly reign: number;
  readonly fromMajor: number;
  /** For the operator. Only grows. */
  readonly lines: string[];
  /** How far the step of the last line has come. */
  detail?: string | undefined;
  /** Set at the end. Only the log says whether the database was upgraded. */
  ending?: { readonly failure?: string };
}

export interface UpgradeParts {
  readonly id: string;
  readonly order: UpgradeOrder;
  readonly supervisor: {
    readonly parts: RolePorts;
    readonly primary: object | undefined;
    readonly isStopping: boolean;
  };
  readonly primary: { readonly reign: Reign };
  /** Runs the checks and the tools. It calls `freeze` and `decide`, and leaves no file or process. */
  readonly work: (attempt: UpgradeAttempt) => Promise<void>;
  /** Ends the tools of the work. */
  readonly abort: (reason: Error) => void;
}

export class UpgradeAttempt {
  readonly order: UpgradeOrder;
  readonly reign: Reign;
  readonly progress: UpgradeProgress;
  /** Resolves when the work has ended. Never rejects. */
  readonly ended: Promise<void>;
  private readonly parts: UpgradeParts;
  private readonly ports: RolePorts;
  /** Only moves forward. */
  private stage: 'checking' | 'ready' | 'stopped' | 'frozen' = 'checking';
  private abortion: Error | undefined;

  constructor(parts: UpgradeParts) {
    const { id, order, supervisor, primary } = parts;
    const { self, archive, log } = supervisor.parts;
    this.parts = parts;
    this.ports = supervisor.parts;
    this.order = order;
    this.reign = primary.reign;
    const fromMajor = databaseOf(archive.state).major;
    this.progress = { id, member: self, reign: this.reign.number, fromMajor, lines: [] };
    this.ended = parts.work(this).then(
      () => {
        this.progress.ending = {};
      },
      (error: Error) => {
        const failure = (this.abortion ?? error).message;
        log.warn(`gives up the upgrade of PostgreSQL: ${failure}`);
        this.progress.ending = { failure };
      },
    );
    this.watch();
  }

  /** Whether all checks have passed, and this primary should step down. */
  awaitsStopOf(primary: object): boolean {
    return this.stage === 'ready' && primary === this.parts.primary && this.abortion === undefined;
  }

  /** Call it when the server has stopped with all of its WAL in the log. Resolves as `ended`. */
  proceed(): Promise<void> {
    this.stage = 'stopped';
    this.ports.changes.notify();
    return this.ended;
  }

  abort(reason: string): void {
    this.abortion ??= new Error(reason);
    this.parts.abort(this.abortion);
    if (this.hasStopped) this.reign.end();
  }

  readonly say = (line: string): void => {
    this.progress.lines.push(line);
    this.progress.detail = undefined;
    this.ports.log.info(`upgrade of PostgreSQL: ${line}`);
  };

  /** Resolves when the primary has stopped, the log has fixed the end of its WAL, and its files are free for the tools. */
  async freeze(): Promise<void> {
    const { archive, changes, directory } = this.ports;
    this.stage = 'ready';
    changes.notify();
    await this.until(() => this.hasStopped);
    if (archive.state.slots?.list.length)
      throw new Error('A logical slot was created after the checks. Drop it');
    await this.enter('upgrading', { kind: 'freeze', lsn: this.reign.proposedLsn });
    await directory.distrust();
    this.stage = 'frozen';
  }

  /** Call it when all pieces of the upgraded base copy are proposed. Resolves when the log has the new database. */
  async decide(command: Extract<WalCommand, { kind: 'upgrade' }>, wal: Uint8Array): Promise<void> {
    assert(this.stage === 'frozen', 'PG15: an upgrade is decided only after the WAL is frozen');
    await this.enter('upgraded', command, wal);
    this.ports.log.info(`has upgraded the database to PostgreSQL ${command.database.major}`);
  }

  private get hasStopped(): boolean {
    return this.stage === 'stopped' || this.stage === 'frozen';
  }

  private watch(): void {
    const { supervisor, primary } = this.parts;
    if (this.progress.ending !== undefined) return;
    if (this.ports.stopped.aborted || supervisor.isStopping)
      this.abort('The primary was stopped. Run the command again');
    else if (this.hasStopped ? !this.reign.isCurrent : supervisor.primary !== primary)
      this.abort('The primary has changed or restarted. Run the command again');
    this.ports.clock.after(WATCH_MS, () => this.watch());
  }

  private enter(phase: WalLogState['phase'], command: WalCommand, bytes?: Uint8Array): Promise<void> {
    const isAccepted = (): boolean => this.ports.archive.state.phase === phase;
    if (this.abortion !== undefined) throw this.abortion;
    this.reign.propose(command, isAccepted, bytes);
    return this.until(isAccepted);
  }

  private async until(holds: () => boolean): Promise<void> {
    while (!holds()) {
      if (this.abortion !== undefined) throw this.abortion;
      await this.ports.changes.next(WATCH_MS);
    }
  }
}
