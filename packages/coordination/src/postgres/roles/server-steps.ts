/** The steps that the roles take with PostgreSQL. The server runs its programs, and the simulator a model of its files. */
import type { MemberId } from '@synod/consensus';
import type { DatabaseFacts } from '../log/log-state.ts';
import type { WalTimeline } from '../log/positions.ts';
import type { Reign } from '../reign/reign.ts';
import type { PrimaryMark } from './role-ports.ts';

export interface ServerSteps<Standby extends StandbySteps, Primary extends PrimarySteps> extends FileSteps {
  /** Resolves when PostgreSQL can run, or the group closes. */
  waitForPrograms(tell: (problem: string | undefined) => void): Promise<void>;
  hasRestored(): boolean;
  /** Puts a new or restored database into the log. */
  found(reign: Reign): Promise<void>;
  /** Chooses programs that fit the database, and removes what earlier runs have left. */
  prepare(database: DatabaseFacts): Promise<void>;
  /** Starts the server on the files. It gets WAL only from the archive. */
  startStandby(): Promise<Standby>;
  /** Lets a promoted server take clients. */
  openPrimary(promoted: Standby, reign: Reign, timeline: WalTimeline): Primary;
  measureDisk(): Promise<void>;
  /** Begins the checks and base copies that are due. Called regularly. */
  tend(standby: Standby, primary: Primary | undefined): void;
  troubles(): MachineTroubles;
}

export interface MachineTroubles {
  /** The progress of a transfer of the archive to this member. */
  readonly transfer?: string | undefined;
  readonly shortage?: string | undefined;
  /** Another member would be a better primary, for the sake of its disk or its programs. */
  readonly isBetterElsewhere: boolean;
}

/** Only while no server runs, except for `isUnfinishedRecord`. */
export interface FileSteps {
  hasWholeSegments(): Promise<boolean>;
  /** Replaces the files by the archive's base copy. */
  rebuild(): Promise<void>;
  /** Undefined: the programs can rewind. */
  whyNoRewind(): string | undefined;
  /**
   * Recovers a former primary's files without clients, and stops cleanly.
   * @param judge ends the recovery by throwing
   * @param reign gets the WAL that the log lacks
   */
  recover(mark: PrimaryMark, judge: (recovered: RecoveredFiles) => void, reign?: Reign): Promise<void>;
  /** Undoes the WAL after the fork with pages of a primary, and syncs. Resolves to a position after all that it has copied. */
  rewind(forkLsn: number, source: { readonly member: MemberId; readonly reign: number }): Promise<number>;
  /** Whether the log's WAL between these positions is nothing, or one record without an end. */
  isUnfinishedRecord(fromLsn: number, endLsn: number): boolean;
}

export interface RecoveredFiles {
  readonly timelineId: number;
  /** The end of the WAL that PostgreSQL has replayed. Infinite after a clean stop, which needs no replay. */
  readonly lsn: number;
}

/** One run of a server on the member's files. It begins as a standby, and may be promoted. */
export interface StandbySteps {
  readonly replayedLsn: number;
  /** Why the archive cannot serve these files. */
  readonly failure: Error | undefined;
  /** Gives the server no more WAL, and sets `failure`. */
  abandon(failure: Error): void;
  /** @throws Error if this run cannot go on */
  check(): void;
  /**
   * Waits until the server has replayed what the log has now.
   * @returns false if it has that WAL, and still takes no connections
   */
  catchUp(): Promise<boolean>;
  /** Call it regularly after `catchUp`. @returns what is wrong with the standby */
  watch(): string | undefined;
  /** Ends the readers' sessions. Resolves to whether the promotion needs `restartUnsynced`. */
  beginPromotion(): Promise<boolean>;
  /** From here on the server does not sync its files. */
  restartUnsynced(): Promise<void>;
  /** Waits until the server has the log's WAL up to here, or the reign is over. */
  receive(endLsn: number, reign: Reign): Promise<void>;
  /** From here on the server does not sync its files. Resolves to its timelines, with the new one. */
  promote(): Promise<readonly WalTimeline[]>;
  /** PG17. Resolves to whether the server needs `restartAsPrimary` before it serves. */
  settleRestore(): Promise<boolean>;
  /** @param check ends the recovery by throwing */
  restartAsPrimary(workers: 'withWorkers' | 'withoutWorkers', check: () => void): Promise<RecoveredFiles>;
  /** Uses up the ids that a lost transaction may have had. */
  skipTransactionIds(): Promise<void>;
  stop(): Promise<void>;
  /** Ends this run, also after `stop`. */
  kill(): Promise<void>;
}

export interface PrimarySteps {
  readonly reign: Reign;
  readonly isRunning: boolean;
  /** No quorum has confirmed the reign for a long time (PG10). */
  readonly isCutOff: boolean;
  /** Why new sessions fail, if they do. */
  readonly loginProblem: string | undefined;
  readonly problem: string | undefined;
  /** Call it regularly. @throws Error if the server has failed */
  watch(): void;
  /** Writes the changed pages while clients are still served. */
  writePages(): Promise<void>;
  /** Lets the sessions move away, and stops the server. Resolves to whether the log has all of its WAL. */
  stepDown(): Promise<boolean>;
  /** Resolves to whether all of the server's writes have reached the disk. */
  syncFiles(): Promise<boolean>;
  close(): void;
}
