/**
 * Moves the leadership of one group to the best voter. It goes only to a caught-up member that was clearly better for ten seconds,
 * and once a minute at most. A move by hand holds for ten minutes (W5).
 */
import {
  type MemberId,
  majoritySize,
  type ReplicaApi,
  type ReplicaStatus,
  successorOf,
} from '@synod/consensus';
import { type Advantage, advantageOf, bestOf, type Merit, mayLead, meritsOf } from './merit.ts';
import { type MoveReason, RecentMoves, type RecentMovesParts } from './recent-moves.ts';
import type { VoterReports } from './voter-reports.ts';

const BETTER_FOR_MS = 10_000;
/** A leader compares at each round of reports, and this often while another voter is better. */
const LOOK_MS = 200;
/** The time for writes between two attempts of a leader of rank 0 to hand over. */
const RETRY_MS = 1_000;

export interface LeaderPlacementParts extends RecentMovesParts {
  readonly replica: Pick<ReplicaApi, 'status' | 'transferLeadership'>;
  readonly reports: Pick<VoterReports, 'current' | 'rank' | 'rankOf' | 'round'>;
  readonly moving: (move: PlacementMove) => void;
}

/** A transfer that this member begins by itself. */
export interface PlacementMove {
  readonly to: MemberId;
  readonly reason: Advantage | 'rankZero';
  /** This member's and the successor's, as far as they have reported. */
  readonly merits: readonly Merit[];
}

/** Why the leader is where it is, as the leader sees it. */
export interface PlacementAccount {
  /** Undefined: this member was elected, or a member that could not lead handed over to it. */
  readonly arrival: { readonly reason: MoveReason; readonly agoMs: number } | undefined;
  /** How much longer a move by hand holds. */
  readonly holdMs: number;
  /** A voter that is clearly better, and what the move to it waits for. */
  readonly rival: { readonly id: MemberId; readonly advantage: Advantage; readonly wait: Wait } | undefined;
}

/** `proof`: it has not been better for long enough. `pause`: the last move is too recent. */
export type Wait = 'hold' | 'catchUp' | 'pause' | 'proof';

interface Rival {
  readonly merit: Merit;
  readonly advantage: Advantage;
  readonly sinceMs: number;
}

export class LeaderPlacement {
  readonly moves: RecentMoves;
  /** The transfers that this member has begun, for metrics. */
  readonly moveCounts = new Map<PlacementMove['reason'], number>();
  private readonly parts: LeaderPlacementParts;
  /** The voters that are clearly better than this leader, in the order in which they became so. */
  private rivals: Rival[] = [];
  /** The commit index at the last two rounds. A follower that has the log up to the earlier one keeps up. */
  private commits: number[] = [];
  private leads = false;
  /** The epoch before this member's first one as leader, if it has led ever since. */
  private epochBefore = 0;
  private round = 0;
  private lookDueMs = 0;
  private retryDueMs = Number.NEGATIVE_INFINITY;

  constructor(parts: LeaderPlacementParts) {
    this.parts = parts;
    this.moves = new RecentMoves(parts);
  }

  roleChanged(leader: MemberId | undefined, epoch: number): void {
    const leads = leader === this.parts.self;
    if (leader !== undefined && !leads) this.epochBefore = epoch;
    if (leads === this.leads) return;
    this.leads = leads;
    this.rivals = [];
    this.commits = [];
    this.retryDueMs = Number.NEGATIVE_INFINITY;
  }

  tick(): void {
    const { replica, reports, nowMs } = this.parts;
    const isRound = reports.round !== this.round;
    this.round = reports.round;
    if (isRound) this.moves.passOn();
    if (!this.leads) return;
    const isLook = this.rivals.length > 0 && nowMs() >= this.lookDueMs;
    if (!isRound && !isLook && reports.rank > 0) return;
    this.lookDueMs = nowMs() + LOOK_MS;
    const status = replica.status();
    if (isRound) this.commits = [...this.commits.slice(-1), status.commitIndex];
    const merits = meritsOf(status.membership.voters, reports.current);
    if (reports.rank === 0) this.giveAway(status, merits);
    else this.compare(status, merits);
  }

  /** Undefined: this member does not lead. */
  account(): PlacementAccount | undefined {
    if (!this.leads) return undefined;
    const { self, replica, nowMs } = this.parts;
    const status = replica.status();
    const [move] = Object.values(this.moves.last)
      .filter(({ to, epoch }) => to === self && epoch >= this.epochBefore)
      .sort((a, b) => b.atMs - a.atMs);
    const rival = this.bestRival(status);
    return {
      arrival: move && { reason: move.reason, agoMs: nowMs() - move.atMs },
      holdMs: this.holdMs(),
      rival: rival && {
        id: rival.merit.id,
        advantage: rival.advantage,
        wait: this.waitOf(rival, status) ?? 'proof',
      },
    };
  }

  /** The voters that could take the lead for the sake of balance, and would keep it. */
  successors(): MemberId[] {
    const { self, replica, reports } = this.parts;
    const status = replica.status();
    const isBound = this.holdMs() > 0 || this.moves.leftMs('automatic') > 0;
    if (!this.leads || isBound || status.transferring || status.changingMembership) return [];
    const merits = meritsOf(status.membership.voters, reports.current);
    const own = merits.find(({ id }) => id === self);
    return status.membership.voters.filter((voter) => {
      const merit = merits.find(({ id }) => id === voter);
      const isWorse =
        merit !== undefined && (!mayLead(merit) || (own && advantageOf(own, merit)) !== undefined);
      return voter !== self && !isWorse && this.keepsUp(voter, status);
    });
  }

  private compare(status: ReplicaStatus, merits: readonly Merit[]): void {
    const { self, nowMs } = this.parts;
    const own = merits.find(({ id }) => id === self);
    this.rivals = merits
      .flatMap((merit) => {
        const advantage = own && merit !== own ? advantageOf(merit, own) : undefined;
        if (advantage === undefined) return [];
        const sinceMs = this.rivals.find((rival) => rival.merit.id === merit.id)?.sinceMs ?? nowMs();
        return { merit, advantage, sinceMs };
      })
      .sort((a, b) => a.sinceMs - b.sinceMs);
    const rival = this.bestRival(status);
    if (rival === undefined || status.transferring || status.changingMembership) return;
    if (this.waitOf(rival, status) !== undefined) return;
    // A transfer that fails counts too, because writes wait while it lasts.
    this.moves.record(rival.merit.id, rival.advantage);
    this.transfer(rival.merit.id, rival.advantage, merits);
  }

  /** Prefers those that nothing but time keeps from leading. */
  private bestRival(status: ReplicaStatus): Rival | undefined {
    const free = this.rivals.filter(
      (rival) => !this.isHeldAgainst(rival) && this.keepsUp(rival.merit.id, status),
    );
    const best = bestOf((free.length > 0 ? free : this.rivals).map(({ merit }) => merit));
    return this.rivals.find(({ merit }) => merit === best);
  }

  private waitOf(rival: Rival, status: ReplicaStatus): Wait | undefined {
    if (this.isHeldAgainst(rival)) return 'hold';
    if (!this.keepsUp(rival.merit.id, status)) return 'catchUp';
    if (this.moves.leftMs('automatic') > 0) return 'pause';
    return this.parts.nowMs() - rival.sinceMs < BETTER_FOR_MS ? 'proof' : undefined;
  }

  /** A hold overrules preferences. It gives way to a fault of the leader. */
  private isHeldAgainst({ advantage }: Rival): boolean {
    return (advantage === 'rank' || advantage === 'distance') && this.holdMs() > 0;
  }

  private holdMs(): number {
    return this.moves.last.byHand?.to === this.parts.self ? this.moves.leftMs('byHand') : 0;
  }

  private keepsUp(member: MemberId, { progress, commitIndex }: ReplicaStatus): boolean {
    const follower = progress.find(({ id }) => id === member);
    return follower?.recentlyActive === true && follower.matchIndex >= (this.commits[0] ?? commitIndex);
  }

  /** A leader of rank 0 hands over as soon as another voter has caught up and could win. */
  private giveAway(status: ReplicaStatus, merits: readonly Merit[]): void {
    const { reports, nowMs } = this.parts;
    if (status.transferring) this.retryDueMs = nowMs() + RETRY_MS;
    if (nowMs() < this.retryDueMs) return;
    const quorum = majoritySize(status.membership.voters.length);
    const able = merits.filter((merit) => mayLead(merit) && merit.reach >= quorum);
    // Members of earlier releases do not report. One of them is still a better leader than this member.
    const successor =
      able.length > 0
        ? bestOf(able.filter(({ id }) => this.keepsUp(id, status)))?.id
        : successorOf(status, (id) => reports.rankOf(id) === undefined && this.keepsUp(id, status));
    if (successor !== undefined) this.transfer(successor, 'rankZero', merits);
  }

  private transfer(to: MemberId, reason: PlacementMove['reason'], merits: readonly Merit[]): void {
    const { self, replica, moving } = this.parts;
    this.moveCounts.set(reason, (this.moveCounts.get(reason) ?? 0) + 1);
    moving({ to, reason, merits: merits.filter(({ id }) => id === self || id === to) });
    replica.transferLeadership(to);
  }
}
