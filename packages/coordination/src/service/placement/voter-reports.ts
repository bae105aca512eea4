/**
 * Measures this member, and exchanges reports with the other voters once a second. The reports also show who reaches whom: a link
 * that loses everything stays open for seconds. A member has one of these for all its groups.
 */
import {
  type MemberId,
  type Replica,
  type ReplicaStatus,
  type RoundTrip,
  successorOf,
  type Transport,
} from '@synod/consensus';
import { METHOD, type PeerCalls } from '../peer-calls.ts';
import { advantageOf, fasterQuorumSyncMs, mayLead, meritsOf } from './merit.ts';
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
/** A report has the longest stall and the longest sync of this many rounds. */
const PEAK_ROUNDS = 3;
/** Two voters have had time to hear each other after this long. */
const ACQUAINTED_MS = 5_000;
/** A disk counts as failing when it has been slow for this long. */
const SLOW_DISK_MS = 10_000;

/** How long a member that has given way counts as hindered. */
const GAVE_WAY_MS = 300_000;

type Journaled = Pick<Replica, 'syncMs'>;

export interface VoterReportsParts {
  readonly self: MemberId;
  readonly rank: number;
  /** Of group 0. */
  readonly replica: Pick<Replica, 'status' | 'syncMs'>;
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
  /** Rises with each round of reports. */
  round = 0;
  /** Defined while this member's disk has been much slower than a majority's for some time. */
  slowDisk: SlowDisk | undefined;
  private readonly parts: VoterReportsParts;
  /** The last report of each peer. */
  private readonly heard = new Map<MemberId, { report: VoterReport; atMs: number; isFresh: boolean }>();
  private readonly journals = new Set<Journaled>();
  private readonly hindrances = new Set<{ readonly why: Hindrance }>();
  /** The longest delay of a tick and the longest sync in this round, and in those before. */
  private readonly peaks = [{ stallMs: 0, syncMs: 0 }];
  /** Since when this member has reported to each other voter. */
  private toldSinceMs = new Map<MemberId, number>();
  private own: VoterReport | undefined;
  private lastTickMs: number | undefined;
  /** Rounds go by the clock, because a member that stalls misses ticks. */
  private roundDueMs = Number.NEGATIVE_INFINITY;
  /** A contact has changed, which the others should know before the next round. */
  private hasNews = false;
  private gaveWayMs = Number.NEGATIVE_INFINITY;
  private diskSlowSinceMs: number | undefined;

  constructor(parts: VoterReportsParts) {
    this.parts = parts;
    this.rank = parts.rank;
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

  /** Whether the reports of a peer arrive. Undefined: it is too early to say, or one of the two does not vote. */
  hears(peer: MemberId): boolean | undefined {
    const sinceMs = this.toldSinceMs.get(peer);
    if (sinceMs === undefined || this.parts.nowMs() - sinceMs < ACQUAINTED_MS) return undefined;
    return this.heard.get(peer)?.isFresh === true;
  }

  /** Undefined: the peer has never reported. */
  rankOf(member: MemberId): number | undefined {
    return member === this.parts.self ? this.rank : this.heard.get(member)?.report.rank;
  }

  /** Whether group 0 has a leader that this member does not hear. */
  get isCutOff(): boolean {
    return this.own?.hindrance === 'cutOff' && this.current.some(({ hindrance }) => hindrance !== 'cutOff');
  }

  /** The voters that may lead, and reach more voters than this one. */
  get betterLinked(): MemberId[] {
    const merits = meritsOf(this.parts.replica.status().membership.voters, this.current);
    const own = merits.find(({ id }) => id === this.parts.self);
    return merits.filter((merit) => own && advantageOf(merit, own) === 'reach').map(({ id }) => id);
  }

  /** Like `successorOf`, but prefers a member that may lead. A sound one of rank 0 comes next, because it passes the lead on. */
  successor(status: ReplicaStatus, isFit: (member: MemberId) => boolean = () => true): MemberId | undefined {
    const among = (test: (report: VoterReport) => boolean): MemberId | undefined =>
      successorOf(status, (id) => {
        const report = this.heard.get(id)?.report;
        return isFit(id) && (report === undefined || test(report));
      });
    return among(mayLead) ?? among(({ hindrance }) => hindrance === undefined) ?? among(() => true);
  }

  /** In a worker, in the place of `tick`: takes `current` and `round` of its member. */
  mirror(reports: readonly VoterReport[], round: number): void {
    this.round = round;
    for (const heard of this.heard.values()) heard.isFresh = false;
    for (const report of reports)
      if (report.id === this.parts.self) this.own = report;
      else this.heard.set(report.id, { report, atMs: 0, isFresh: true });
  }

  /** Includes a group's journal in the time of a sync, until the result is called. */
  measure(replica: Journaled): () => void {
    this.journals.add(replica);
    return () => this.journals.delete(replica);
  }

  /** Tells the others that this member should not lead, until the result is called. */
  hinder(why: Hindrance): () => void {
    const hindrance = { why };
    this.hindrances.add(hindrance);
    if (this.own !== undefined) this.report();
    return () => this.hindrances.delete(hindrance);
  }

  /** W8: the lead does not come back at once to a member that could not commit, whatever its rank. */
  gaveWay(): void {
    this.gaveWayMs = this.parts.nowMs();
  }

  tick(): void {
    const { tickMs, transport } = this.parts;
    const nowMs = this.parts.nowMs();
    const peak = this.peaks[0]!;
    peak.stallMs = Math.max(peak.stallMs, nowMs - (this.lastTickMs ?? nowMs) - tickMs);
    for (const { syncMs } of this.journals) peak.syncMs = Math.max(peak.syncMs, syncMs);
    this.lastTickMs = nowMs;
    for (const [peer, heard] of this.heard) {
      const lateMs = nowMs - heard.atMs - SILENT_ROUNDS * Math.max(ROUND_MS, tickMs);
      if (!heard.isFresh || lateMs < 0 || lateMs < (transport.roundTrip?.(peer)?.variationMs ?? 0)) continue;
      heard.isFresh = false;
      this.hasNews = true;
    }
    // A leader of rank 0 waits for this news before it hands over.
    if (this.own?.hindrance === 'cutOff' && this.parts.hindrance() !== 'cutOff') this.hasNews = true;
    const isRound = nowMs >= this.roundDueMs;
    if (isRound || this.hasNews) this.report();
    if (!isRound) return;
    this.round++;
    this.roundDueMs = nowMs + ROUND_MS - tickMs / 2;
    if (this.peaks.unshift({ stallMs: 0, syncMs: 0 }) > PEAK_ROUNDS) this.peaks.pop();
  }

  private report(): void {
    const { self, rank, replica, calls, transport } = this.parts;
    const { voters } = replica.status().membership;
    const others = voters.includes(self) ? voters.filter((voter) => voter !== self) : [];
    for (const peer of this.heard.keys()) if (!voters.includes(peer)) this.heard.delete(peer);
    this.toldSinceMs = new Map(
      others.map((peer) => [peer, this.toldSinceMs.get(peer) ?? this.parts.nowMs()]),
    );
    this.hasNews = false;
    const hasGivenWay = this.parts.nowMs() - this.gaveWayMs < GAVE_WAY_MS;
    this.own = {
      id: self,
      rank,
      hindrance:
        [...this.hindrances][0]?.why ?? this.parts.hindrance() ?? (hasGivenWay ? 'gaveWay' : undefined),
      syncMs: Math.max(...this.peaks.map(({ syncMs }) => syncMs)),
      stallMs: Math.max(...this.peaks.map(({ stallMs }) => stallMs)),
      peers: others.map((peer) => ({
        peer,
        contact: this.contactWith(peer),
        roundTripMs: reckoned(transport.roundTrip?.(peer)),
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

/**
 * When a link becomes long, the smoothed time follows slowly and the variation at once. Lost packets raise both, most at the busy links of a leader.
 * So one quick answer shows that a link is short.
 */
function reckoned(roundTrip: RoundTrip | undefined): number | undefined {
  if (roundTrip === undefined) return undefined;
  const { smoothedMs, variationMs, latestMs = Number.POSITIVE_INFINITY } = roundTrip;
  return Math.min(latestMs, smoothedMs + Math.min(variationMs, 2 * smoothedMs));
}
