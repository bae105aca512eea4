/**
 * Adapts a replica's election timeout to its network and its disk. The configured timeout is the minimum. Ticks and
 * lease clocks keep their length (W4).
 */
import type { FeedSource } from '../core/core.ts';
import type { RoundTrip, Transport } from '../core/ports.ts';
import { PATIENCE_FACTOR_MAX, type Patience } from '../core/timeouts.ts';
import { isQuorum } from '../quorum/majority.ts';
import { allMembers, type Membership } from '../vocabulary/membership.ts';
import type { GroupNumber, MemberId } from '../vocabulary/numbers.ts';
import { LeaderFrames } from './leader-frames.ts';

/** The election timeout is this many times what a vote takes: a round trip and a sync. */
const VOTES_A_TIMEOUT = 5;
/** Split votes may fail this many elections in a row. Each further one doubles the timeout. */
const FAILED_ELECTIONS_BY_CHANCE = 2;
/** The time of a larger write is counted for this many of its bytes. */
const SYNC_BYTES_MAX = 1024 * 1024;
/** The weight of a new sync in the estimate. */
const SYNC_WEIGHT = 1 / 4;
/** The part of the estimate that each idle tick keeps, so that one slow write is forgotten. */
const SYNC_KEPT_A_TICK = 0.998;
/** A sync says nothing about the disk after this long. So one slow write does not brand an idle disk. */
const SYNC_KNOWN_MS = 3_000;

/** Round trips change once a second at most, and an idle tick should cost little. */
const MEASURE_EVERY_TICKS = 4;

const NO_DISTANCE: RoundTrip = { smoothedMs: 0, variationMs: 0 };

/** The election timeout in force. Read it at each use. */
export type ElectionTimeout = Readonly<Pick<PatienceGauge, 'electionTimeoutTicks'>>;

export interface PatienceGaugeOptions {
  readonly transport: Pick<Transport, 'roundTrip' | 'isBacklogged' | 'arrivedBytes'>;
  readonly group: GroupNumber;
  readonly self: MemberId;
  readonly electionTimeoutTicks: number;
  readonly tickMs: number;
}

export interface TickFacts {
  readonly membership: Membership;
  readonly isWriting: boolean;
  readonly snapshotFrom: MemberId | undefined;
  readonly snapshotAdvances?: boolean;
  /** At an observer. Its requests take the way to its parent, and then that of the parent's. */
  readonly source?: FeedSource | undefined;
}

export class PatienceGauge {
  private readonly options: PatienceGaugeOptions;
  readonly leaderFrames: LeaderFrames;
  /** The election timeout in force. */
  electionTimeoutTicks: number;
  /** See `ReplicaApi.distanceFactor`. */
  distanceFactor = 1;
  /** Kept while no quorum is reached, since links that broke take a few round trips to open again. */
  private distance = NO_DISTANCE;
  private ticksToMeasure = 0;
  private membership: Membership | undefined;
  private others: readonly MemberId[] = [];
  private smoothedSyncMs = 0;
  private lastSyncMs = 0;
  /** Ticks since the last sync ended. */
  private syncAgeTicks = 0;
  /** Ticks that the write under way has taken. */
  private writingTicks = 0;
  private leader: MemberId | undefined;
  private epoch = 0;
  /** Epochs that began since a leader was last known. */
  private elections = 0;
  /** Ticks since a link that requests need was backlogged. */
  private clearTicks = Number.POSITIVE_INFINITY;

  constructor(options: PatienceGaugeOptions) {
    this.options = options;
    this.leaderFrames = new LeaderFrames(options.transport, options.group);
    this.electionTimeoutTicks = options.electionTimeoutTicks;
  }

  get syncMs(): number {
    const isKnown = this.syncAgeTicks * this.options.tickMs < SYNC_KNOWN_MS;
    // One fast sync shows that the disk has recovered.
    const usualMs = isKnown ? Math.min(this.smoothedSyncMs, this.lastSyncMs) : 0;
    // The first tick may come at any time after the write began.
    return Math.max(usualMs, (this.writingTicks - 1) * this.options.tickMs);
  }

  /** Whether the link to the leader, or at the leader any link, was backlogged within an election timeout. */
  get isBacklogged(): boolean {
    return this.clearTicks < this.electionTimeoutTicks;
  }

  synced(bytes: number, milliseconds: number): void {
    const { tickMs } = this.options;
    // A disk that hung once is not a slow disk.
    const sampleMs = Math.min(
      milliseconds / Math.max(1, bytes / SYNC_BYTES_MAX),
      2 * this.electionTimeoutTicks * tickMs,
    );
    this.smoothedSyncMs += (sampleMs - this.smoothedSyncMs) * SYNC_WEIGHT;
    this.lastSyncMs = sampleMs;
    this.syncAgeTicks = 0;
    this.writingTicks = 0;
  }

  roleChanged(epoch: number, leader: MemberId | undefined): void {
    if (leader !== undefined) this.elections = 0;
    else if (epoch > this.epoch) this.elections++;
    this.epoch = epoch;
    this.leader = leader;
    this.leaderFrames.follow(leader === this.options.self ? undefined : leader);
    this.ticksToMeasure = 0;
  }

  /** Measures again. Returns undefined if the configured timeout is enough, and nothing slow is under way. */
  tick({ membership, isWriting, snapshotFrom, snapshotAdvances, source }: TickFacts): Patience | undefined {
    const { transport, group, self, tickMs, electionTimeoutTicks: configured } = this.options;
    this.writingTicks = isWriting ? this.writingTicks + 1 : 0;
    this.syncAgeTicks++;
    if (!isWriting) this.smoothedSyncMs *= SYNC_KEPT_A_TICK;
    if (source !== undefined) {
      this.others = source.parent === undefined ? [] : [source.parent];
      this.distance = (source.parent && transport.roundTrip?.(source.parent)) ?? this.distance;
    } else if (membership !== this.membership || --this.ticksToMeasure <= 0) {
      this.membership = membership;
      this.others = allMembers(membership).filter((id) => id !== self);
      this.distance = this.measureDistance(membership) ?? this.distance;
      this.ticksToMeasure = MEASURE_EVERY_TICKS;
    }
    const { smoothedMs, variationMs } = this.distance;
    const inheritedTicks = Math.max(0, Math.floor((source?.timeoutMs ?? 0) / tickMs) - configured);
    const timeoutFor = (voteMs: number): number =>
      inheritedTicks + Math.max(configured, Math.ceil((VOTES_A_TIMEOUT * voteMs) / tickMs));
    // The voters' disks may be slower than this one. Only elections that fail show that.
    const backOff = 2 ** Math.max(0, this.elections - FAILED_ELECTIONS_BY_CHANCE);
    const ticksMax = PATIENCE_FACTOR_MAX * configured;
    const neededTicks = backOff * timeoutFor(smoothedMs + variationMs + this.smoothedSyncMs);
    this.electionTimeoutTicks = Math.min(neededTicks, ticksMax);
    this.distanceFactor = Math.min(timeoutFor(smoothedMs), ticksMax) / configured;

    const backlogged = this.others.filter(
      (id) =>
        transport.isBacklogged?.(id, group) === true ||
        (id === snapshotFrom && transport.isBacklogged?.(id, group, 'snapshot') === true),
    );
    const isNeeded = (id: MemberId): boolean =>
      this.leader === self || (source?.parent ?? this.leader) === id;
    this.clearTicks = backlogged.some(isNeeded) ? 0 : this.clearTicks + 1;
    const roundTripTicks = Math.round((smoothedMs + variationMs) / tickMs);
    const patience = { electionTimeoutTicks: this.electionTimeoutTicks, roundTripTicks, backlogged };
    if (this.leaderFrames.tick(this.electionTimeoutTicks))
      return { ...patience, snapshotAdvances: snapshotAdvances === true, arrivingFrom: this.leader };
    if (snapshotAdvances) return { ...patience, snapshotAdvances };
    const isUsual =
      this.electionTimeoutTicks === configured && roundTripTicks === 0 && backlogged.length === 0;
    return isUsual ? undefined : patience;
  }

  /** The round trip to the leader or to the nearest quorum, whichever is longer. Undefined without a quorum. */
  private measureDistance(membership: Membership): RoundTrip | undefined {
    const { transport, self } = this.options;
    const nearestFirst = this.others
      .flatMap((id) => {
        const roundTrip = transport.roundTrip?.(id);
        return roundTrip === undefined ? [] : [{ id, roundTrip }];
      })
      .sort((left, right) => left.roundTrip.smoothedMs - right.roundTrip.smoothedMs);
    const reached = [self];
    const hasQuorum = (): boolean => isQuorum(membership, (voter) => reached.includes(voter));
    let farthest = NO_DISTANCE;
    for (const { id, roundTrip } of nearestFirst) {
      if (id === this.leader || !hasQuorum()) farthest = roundTrip;
      reached.push(id);
    }
    return hasQuorum() ? farthest : undefined;
  }
}
