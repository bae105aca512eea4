/**
 * Measures this member, and exchanges reports with the other voters once a second. The reports also show who reaches whom: a link
 * that loses everything stays open for seconds. A member has one of these for all its groups.
 */
import {
  type MemberId,
  type Replica,
  type ReplicaStatus,
  successorOf,
  type Transport,
} from '@synod/consensus';
import { METHOD, type PeerCalls } from '../peer-calls.ts';
import { fasterQuorumSyncMs, mayLead } from './merit.ts';
import {
  type Contact,
  decodeReport,
  encodeReport,
  type Hindrance,
  hears,
  type VoterReport,
} from './voter-report.ts';

const ROUND_MS = 1_000;
/** A peer is no longer heard after this many rounds without a report. */
const SILENT_ROUNDS = 2.5;
/** A stall is reported for this many rounds after the one in which it ended. */
const STALL_ROUNDS = 3;
/** The time of a sync is reported for this long after the last write. So one slow write does not brand an idle disk. */
const SYNC_LIFE_MS = 5_000;
/** A disk counts as failing when it has been slow for this long. */
const SLOW_DISK_MS = 10_000;

type Journaled = Pick<Replica, 'status' | 'syncMs'>;

export interface VoterReportsParts {
  readonly self: MemberId;
  readonly rank: number;
  /** Of group 0. */
  readonly replica: Journaled;
  readonly calls: Pick<PeerCalls, 'serve' | 'tell'>;
  readonly transport: Pick<Transport, 'roundTrip'>;
  readonly isLinked: (peer: MemberId) => boolean;
  readonly hindrance: () => Hindrance | undefined;
  readonly nowMs: () => number;
  readonly tickMs: number;
}

export interface SlowDisk {
  readonly syncMs: number;
  readonly quorumSyncMs: number;
}

export class VoterReports {
  readonly rank: number;
  readonly roundTicks: number;
  /** Defined while this member's disk has been much slower than a majority's for some time. */
  slowDisk: SlowDisk | undefined;
  private readonly parts: VoterReportsParts;
  /** The last report of each peer. */
  private readonly heard = new Map<MemberId, { report: VoterReport; atMs: number; isFresh: boolean }>();
  private readonly journals = new Map<Journaled, { index: number; syncMs: number; changedAtMs: number }>();
  private readonly hindrances = new Set<{ readonly why: Hindrance }>();
  /** The longest delay of a tick in this round, and in those before. */
  private readonly stalls = [0];
  private own: VoterReport | undefined;
  private lastTickMs: number | undefined;
  private ticksToRound = 0;
  /** A contact has changed, which the others should know before the next round. */
  private hasNews = false;
  private diskSlowSinceMs: number | undefined;

  constructor(parts: VoterReportsParts) {
    this.parts = parts;
    this.rank = parts.rank;
    this.roundTicks = Math.max(1, Math.round(ROUND_MS / parts.tickMs));
    this.measure(parts.replica);
    parts.calls.serve(METHOD.voterReport, (payload, _answer, from) => {
      const report = decodeReport(from, payload);
      const before = this.contactWith(from);
      this.heard.set(from, { report, atMs: parts.nowMs(), isFresh: true });
      if (this.contactWith(from) !== before) this.hasNews = true;
    });
  }

  /** This member's report, and those of the peers that it hears. */
  get current(): VoterReport[] {
    const reports = this.own === undefined ? [] : [this.own];
    for (const { report, isFresh } of this.heard.values()) if (isFresh) reports.push(report);
    return reports;
  }

  /** Undefined: the peer has never reported. */
  rankOf(member: MemberId): number | undefined {
    return member === this.parts.self ? this.rank : this.heard.get(member)?.report.rank;
  }

  /** Like `successorOf`, but takes a member that should not lead only if there is no other. */
  successor(status: ReplicaStatus, isFit: (member: MemberId) => boolean = () => true): MemberId | undefined {
    const isWilling = (member: MemberId): boolean => {
      const report = this.heard.get(member)?.report;
      return report === undefined || mayLead(report);
    };
    return successorOf(status, (id) => isFit(id) && isWilling(id)) ?? successorOf(status, isFit);
  }

  /** Includes a group's journal in the time of a sync, until the result is called. */
  measure(replica: Journaled): () => void {
    this.journals.set(replica, { index: 0, syncMs: 0, changedAtMs: 0 });
    return () => this.journals.delete(replica);
  }

  /** Tells the others that this member should not lead, until the result is called. */
  hinder(why: Hindrance): () => void {
    const hindrance = { why };
    this.hindrances.add(hindrance);
    if (this.own !== undefined) this.report();
    return () => this.hindrances.delete(hindrance);
  }

  tick(): void {
    const { tickMs, transport } = this.parts;
    const nowMs = this.parts.nowMs();
    this.stalls[0] = Math.max(this.stalls[0]!, nowMs - (this.lastTickMs ?? nowMs) - tickMs);
    this.lastTickMs = nowMs;
    for (const [peer, heard] of this.heard) {
      const lateMs = nowMs - heard.atMs - SILENT_ROUNDS * this.roundTicks * tickMs;
      if (!heard.isFresh || lateMs < 0 || lateMs < (transport.roundTrip?.(peer)?.variationMs ?? 0)) continue;
      heard.isFresh = false;
      this.hasNews = true;
    }
    const isRound = --this.ticksToRound <= 0;
    if (isRound || this.hasNews) this.report();
    if (!isRound) return;
    this.ticksToRound = this.roundTicks;
    if (this.stalls.unshift(0) > STALL_ROUNDS) this.stalls.pop();
  }

  private report(): void {
    const { self, rank, replica, calls, transport } = this.parts;
    const { voters } = replica.status().membership;
    const others = voters.includes(self) ? voters.filter((voter) => voter !== self) : [];
    for (const peer of this.heard.keys()) if (!voters.includes(peer)) this.heard.delete(peer);
    this.hasNews = false;
    this.own = {
      id: self,
      rank,
      hindrance: [...this.hindrances][0]?.why ?? this.parts.hindrance(),
      syncMs: this.syncMs(),
      stallMs: Math.max(...this.stalls),
      peers: others.map((peer) => ({
        peer,
        contact: this.contactWith(peer),
        roundTripMs: transport.roundTrip?.(peer)?.smoothedMs,
      })),
    };
    this.judgeDisk(this.own, voters.length);
    if (others.length === 0) return;
    const bytes = encodeReport(this.own);
    for (const peer of others) calls.tell(peer, METHOD.voterReport, bytes);
  }

  private contactWith(peer: MemberId): Contact {
    const heard = this.heard.get(peer);
    if (heard?.isFresh) return hears(heard.report, this.parts.self) ? 'mutual' : 'inward';
    return this.parts.isLinked(peer) ? 'linked' : 'none';
  }

  /** Of the slowest journal that is in use. */
  private syncMs(): number {
    const nowMs = this.parts.nowMs();
    let longestMs = 0;
    for (const [replica, last] of this.journals) {
      const { syncMs } = replica;
      const index = replica.status().durableIndex;
      if (index !== last.index || syncMs !== last.syncMs)
        Object.assign(last, { index, syncMs, changedAtMs: nowMs });
      if (nowMs - last.changedAtMs < SYNC_LIFE_MS) longestMs = Math.max(longestMs, syncMs);
    }
    return longestMs;
  }

  private judgeDisk(own: VoterReport, voterCount: number): void {
    const nowMs = this.parts.nowMs();
    const quorumSyncMs = fasterQuorumSyncMs(own, this.current.slice(1), voterCount);
    this.slowDisk = undefined;
    if (quorumSyncMs === undefined) this.diskSlowSinceMs = undefined;
    else {
      this.diskSlowSinceMs ??= nowMs;
      if (nowMs - this.diskSlowSinceMs >= SLOW_DISK_MS) this.slowDisk = { syncMs: own.syncMs, quorumSyncMs };
    }
  }
}
