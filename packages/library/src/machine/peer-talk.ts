/** What members tell each other outside the log: their clocks, and their reports on a check. Earlier releases ignore this lane. */
import {
  MalformedBytes,
  type MemberId,
  majoritySize,
  type Replica,
  successorOf,
  type Transport,
} from '@synod/consensus';
import { refined } from '@synod/coordination/control/cluster-clock.ts';
import { decodeValue, encodeValue } from '../values/encoding.ts';
import { type CheckStep, type ComparisonReport, tally } from './comparison.ts';
import { SPLIT_TICKS, STALLED_TICKS, TICKS_PER_ELECTION } from './limits.ts';
import type { UserMachine } from './user-machine.ts';

type PeerWord =
  | { readonly kind: 'askClock' }
  | { readonly kind: 'clock'; readonly wallClockMs: number }
  | { readonly kind: 'report'; readonly report: ComparisonReport }
  | { readonly kind: 'dispute'; readonly index: number };

export interface PeerTalkParts {
  readonly self: MemberId;
  readonly replica: Replica;
  readonly state: UserMachine;
  readonly transport: Transport;
  readonly nowMs: () => number;
  readonly wallClockMs: () => number;
  /** `done` is called whatever the result. */
  readonly propose: (step: CheckStep, done: () => void) => void;
  readonly disputed: (index: number) => void;
}

/** A report may be lost, or may have gone to a former leader. */
const REPORT_TICKS = 3;

export class PeerTalk {
  private readonly parts: PeerTalkParts;
  /** Each voter's wall clock minus this member's monotonic clock. */
  private readonly clockOffsets = new Map<MemberId, number>();
  private majorityOffsetMs: number | undefined;
  /** The latest report of each member. It may arrive before this member has applied the check. */
  private readonly reports = new Map<MemberId, ComparisonReport>();
  private sentReport: ComparisonReport | undefined;
  private disputedIndex = 0;
  private disputedTicks = 0;
  /** The kinds of steps that this member has proposed, and not applied yet. */
  private readonly proposing = new Set<CheckStep['kind']>();
  /** The check on which a majority has reported, and since when. */
  private counted = { index: 0, atTick: 0 };
  private ticks = 0;

  constructor(parts: PeerTalkParts) {
    this.parts = parts;
  }

  get knowsTime(): boolean {
    return this.majorityOffsetMs !== undefined;
  }

  /** The time of commands never goes back. So a single clock that is ahead must not count. */
  get time(): number {
    const { parts, majorityOffsetMs } = this;
    const timeMs = majorityOffsetMs === undefined ? parts.wallClockMs() : parts.nowMs() + majorityOffsetMs;
    return Math.max(0, refined(timeMs, parts));
  }

  /** Whether the members that run contradict each other, and none of them has a majority. */
  get isDisputed(): boolean {
    return this.report?.index === this.disputedIndex;
  }

  private get report(): ComparisonReport | undefined {
    const { state } = this.parts;
    return state.whyUnusable === undefined ? state.record.comparison.record.report : undefined;
  }

  tick(): void {
    const { replica, state } = this.parts;
    const status = replica.status();
    if (this.ticks++ % TICKS_PER_ELECTION === 0 || !this.knowsTime) this.askClocks();
    if (this.ticks % REPORT_TICKS === 0) this.sentReport = undefined;
    this.sendReport();
    // The deciding report is usually on its way.
    this.disputedTicks = this.isDisputed ? this.disputedTicks + 1 : 0;
    if (this.disputedTicks === TICKS_PER_ELECTION) this.parts.disputed(this.disputedIndex);
    if (status.role !== 'leader') return;
    // All machines may be slow at once, so a stalled leader does not try at every tick.
    if (state.whyUnusable !== undefined || (state.isStalled && this.ticks % STALLED_TICKS === 0)) {
      // Only members with a usable state report.
      const latest = Math.max(...[...this.reports.values()].map(({ index }) => index));
      const successor =
        successorOf(status, (id) => this.reports.get(id)?.index === latest) ?? successorOf(status);
      if (successor !== undefined && !status.transferring) replica.transferLeadership(successor);
    } else if (state.record.comparison.record.outcomes.length > 0 || state.digests.isDue)
      this.askForCheck(state.digests.isDue);
  }

  askClocks(): void {
    for (const voter of this.parts.replica.status().membership.voters) this.send(voter, { kind: 'askClock' });
  }

  askForCheck(withDigest: boolean): void {
    const { record, whyUnusable } = this.parts.state;
    if (record.isPastJson && whyUnusable === undefined && this.report === undefined)
      this.propose({ kind: 'check', withDigest });
  }

  sendReport(): void {
    const { report } = this;
    const leader = this.parts.replica.wayUp;
    if (report === undefined || report === this.sentReport || leader === undefined) return;
    this.sentReport = report;
    this.send(leader, { kind: 'report', report });
  }

  receive(from: MemberId, bytes: Uint8Array): void {
    try {
      this.hear(from, decodeValue(bytes) as PeerWord);
    } catch (error) {
      if (!(error instanceof MalformedBytes)) throw error;
    }
  }

  /** Ignores the kinds of later releases. */
  private hear(from: MemberId, word: PeerWord): void {
    if (word.kind === 'askClock') this.send(from, { kind: 'clock', wallClockMs: this.parts.wallClockMs() });
    else if (word.kind === 'clock') this.hearClock(from, word.wallClockMs);
    else if (word.kind === 'report') this.hearReport(from, word.report);
    else if (word.kind === 'dispute') this.disputedIndex = Math.max(this.disputedIndex, word.index);
  }

  private hearClock(from: MemberId, wallClockMs: number): void {
    const { voters } = this.parts.replica.status().membership;
    this.clockOffsets.set(from, wallClockMs - this.parts.nowMs());
    const offsets = voters.flatMap((voter) => this.clockOffsets.get(voter) ?? []).sort((a, b) => b - a);
    this.majorityOffsetMs = offsets[majoritySize(voters.length) - 1] ?? this.majorityOffsetMs;
  }

  private hearReport(from: MemberId, report: ComparisonReport): void {
    const { self, replica } = this.parts;
    this.reports.set(from, report);
    const { role, membership, progress } = replica.status();
    if (role !== 'leader' || report.index !== this.report?.index || this.proposing.has('verdict')) return;
    const reporters = [...this.reports].filter(([, { index }]) => index === report.index);
    const votes = reporters
      .filter(([id]) => membership.voters.includes(id))
      .sort(([a], [b]) => Number(b === self) - Number(a === self));
    if (this.counted.index !== report.index || votes.length < majoritySize(membership.voters.length))
      this.counted = { index: report.index, atTick: this.ticks };
    const isAwaited = progress.some(
      ({ id, recentlyActive }) =>
        recentlyActive && membership.voters.includes(id) && this.reports.get(id)?.index !== report.index,
    );
    const result = tally(
      votes.map(([, vote]) => vote),
      membership.voters.length,
      !isAwaited || this.ticks - this.counted.atTick >= SPLIT_TICKS,
    );
    if (result.kind === 'verdict') this.propose(result);
    if (result.kind === 'dispute')
      for (const [id] of reporters) this.send(id, { kind: 'dispute', index: report.index });
  }

  private propose(step: CheckStep): void {
    if (this.proposing.has(step.kind)) return;
    this.proposing.add(step.kind);
    this.parts.propose(step, () => this.proposing.delete(step.kind));
  }

  private send(to: MemberId, word: PeerWord): void {
    if (to === this.parts.self) this.hear(to, word);
    else this.parts.transport.send(to, 'call', encodeValue(word));
  }
}
