/** How long a core waits: for other members, and for its own disk. Its owner may ask for more patience at each tick. */
import type { MemberId } from '../vocabulary/numbers.ts';
import type { CoreTiming } from './core-options.ts';

/** The election timeout grows to at most this many times the configured one. */
export const PATIENCE_FACTOR_MAX = 10;

/** What the owner of a core has measured. It changes only when the core gives up or repeats something (W4). */
export interface Patience {
  readonly electionTimeoutTicks: number;
  readonly roundTripTicks: number;
  /** Members whose messages wait behind bytes that are still moving. */
  readonly backlogged: readonly MemberId[];
  /** More of a snapshot has arrived since the last tick, or its file is being verified. */
  readonly snapshotAdvances?: boolean;
  /** This leader's heartbeats are missing, but more of a large message has arrived from it (W9). */
  readonly arrivingFrom?: MemberId | undefined;
}

/** A number of ticks, or a function for one that follows the election timeout in force. */
export type Ticks = number | (() => number);

export function ticksNow(ticks: Ticks): number {
  return typeof ticks === 'number' ? ticks : ticks();
}

/** A request is repeated after this many heartbeat intervals and round trips. */
const RETRY_INTERVALS = 2;

/** A leader that has given way does not campaign for this many election timeouts. It has the longest log, and would win. */
const ABSTENTION_TIMEOUTS = 3;

export class Timeouts {
  private readonly configured: CoreTiming;
  private patience: Patience | undefined;
  /** The election timeout in force. */
  electionTicks: number;
  /** Ticks since a write became durable, while one is waiting. */
  private diskSilenceTicks = 0;
  /** Those of them in which a quorum had already written what this leader's disk has not. */
  private diskBehindTicks = 0;
  /** At a leader: how far a quorum has come, and for how many ticks that has not changed although entries wait. */
  private quorumProgress: number | undefined;
  private stuckTicks = 0;
  /** Doubles each time that this replica gives way, because its followers may only be slow. A quick commit resets it. */
  private stuckFactor = 1;
  private abstentionTicks = 0;

  constructor(configured: CoreTiming) {
    this.configured = configured;
    this.electionTicks = configured.electionTimeoutTicks;
  }

  /** Ticks without an answer after which a request counts as lost. */
  get retryTicks(): number {
    return RETRY_INTERVALS * (this.configured.heartbeatTicks + (this.patience?.roundTripTicks ?? 0));
  }

  /** The same for a request whose answer may be large. It leaves the transport time to notice a backlog (W2). */
  get fetchRetryTicks(): number {
    return 2 * this.retryTicks;
  }

  /** A replica whose disk hangs does not campaign: it could neither vote for itself nor lead (pitfall 31). */
  get diskHangs(): boolean {
    return this.diskSilenceTicks >= this.diskTicks;
  }

  /**
   * A leader gives way if its disk hangs while those of a quorum work. If all are slow, a successor would be no faster,
   * and in Paxos would write every open slot again (W2).
   */
  get diskIsUnfitToLead(): boolean {
    const { diskTimeoutTicks, electionTimeoutTicks } = this.configured;
    const silenceMax = Math.max(diskTimeoutTicks, PATIENCE_FACTOR_MAX * electionTimeoutTicks);
    return this.diskBehindTicks >= this.diskTicks || this.diskSilenceTicks >= silenceMax;
  }

  /** This replica has lately given way as a leader, so it must not campaign. */
  get isAbstaining(): boolean {
    return this.abstentionTicks > 0;
  }

  /**
   * W8. Heartbeats have a link of their own, so they may pass where entries do not. Call it at each tick of a leader.
   * @param progress changes whenever a quorum comes closer to a commit
   * @param othersCouldCommit whether the other voters that answer and pass the test are a quorum. Undefined: no entry waits
   * @returns whether the leader must give way
   */
  tickCommit(progress: number, othersCouldCommit?: (test: (id: MemberId) => boolean) => boolean): boolean {
    const usualTicks = this.electionTicks + this.diskTicks;
    const hasMoved = progress !== (this.quorumProgress ?? progress);
    if (hasMoved && this.stuckTicks < usualTicks) this.stuckFactor = 1;
    this.quorumProgress = progress;
    // Any write may be under way at one tick.
    const diskKeepsUp = this.diskSilenceTicks <= 1;
    if (hasMoved || !othersCouldCommit?.(() => true)) this.stuckTicks = 0;
    // A slow disk or link only pauses the count. Where large packets are dropped, each new connection looks slow at first.
    else if (diskKeepsUp && othersCouldCommit((id) => !this.isBacklogged(id))) this.stuckTicks++;
    if (this.stuckTicks < this.stuckFactor * usualTicks) return false;
    this.quorumProgress = undefined;
    this.stuckTicks = 0;
    this.stuckFactor = Math.min(2 * this.stuckFactor, PATIENCE_FACTOR_MAX);
    this.abstentionTicks = ABSTENTION_TIMEOUTS * this.electionTicks;
    return true;
  }

  get snapshotAdvances(): boolean {
    return this.patience?.snapshotAdvances === true;
  }

  isArrivingFrom(member: MemberId | undefined): member is MemberId {
    return member !== undefined && this.patience?.arrivingFrom === member;
  }

  isBacklogged(member: MemberId | undefined): boolean {
    return member !== undefined && this.patience?.backlogged.includes(member) === true;
  }

  /** Without `patience`, the configured timeout is in force. */
  adapt(patience: Patience | undefined): void {
    this.patience = patience;
    this.electionTicks = Math.max(this.configured.electionTimeoutTicks, patience?.electionTimeoutTicks ?? 0);
  }

  /** Call it at each tick. */
  tick(isWriting: boolean, isBehindQuorum: boolean): void {
    if (this.abstentionTicks > 0) this.abstentionTicks--;
    if (!isWriting) return;
    this.diskSilenceTicks++;
    if (isBehindQuorum) this.diskBehindTicks++;
  }

  diskWorked(): void {
    this.diskSilenceTicks = 0;
    this.diskBehindTicks = 0;
  }

  private get diskTicks(): number {
    const { diskTimeoutTicks, electionTimeoutTicks } = this.configured;
    return diskTimeoutTicks + this.electionTicks - electionTimeoutTicks;
  }
}
