/**
 * The time of day that one wrong clock cannot move (docs/internals/spec/time.md). A member carries it forward by its monotonic clock, and
 * corrects it only as far as a majority of the voters' clocks demands.
 */
import { majoritySize } from '@synod/consensus';
import type { ClusterTime } from '../state/cluster-time.ts';
import { rethrowBug } from '../waiting/tasks.ts';
import type { ControlPorts } from './ports.ts';
import { question } from './questions.ts';

/** Clocks of synchronised machines differ by milliseconds. */
export const CLOCK_ERROR_MS_MAX = 5_000;
/** Long enough for an operator to see the warning after a weekend. */
export const DOUBT_MS_MAX = 3 * 24 * 3_600_000;
const ROUND_MS = 60_000;
const UNCONFIRMED_ROUND_MS = 5_000;

export const TIME = question<object, TimeAnswer>('time', 2_000);

interface TimeAnswer {
  readonly wallClockMs: number;
  readonly nowMs: number;
  readonly passedMs: number;
}

export interface ClockPorts extends Pick<ControlPorts, 'nowMs' | 'wallClockMs' | 'inBackground' | 'members'> {
  /** Their ids. */
  voters(): readonly string[];
  /** Only at an observer, which has no link to most voters. */
  readonly askMember?: (() => Promise<TimeAnswer>) | undefined;
}

/** What a member keeps for its next start. */
export interface ClockRecord {
  readonly passedMs: number;
  readonly doubt?: Doubt | undefined;
}

/** A jump of the only voter's clock that does not count yet. */
interface Doubt {
  /** Negative: back. */
  readonly jumpMs: number;
  /** For how long the member has run with it. */
  readonly lastedMs: number;
}

/** A voter's clock, which it read at some moment of the round trip. Like every offset here, these add to the monotonic clock. */
interface Reading {
  readonly lowMs: number;
  readonly highMs: number;
}

export class ClusterClock implements ClusterTime {
  private readonly ports: ClockPorts;
  /** Undefined until a voter has answered. */
  private nowOffsetMs: number | undefined;
  /** Undefined until a majority has answered. */
  private passedOffsetMs: number | undefined;
  /** From the last run, as if no time had gone by since. */
  private readonly keptOffsetMs: number | undefined;
  /** A majority has agreed since the start. Only rises. */
  private isConfirmed = false;
  private doubt: Doubt | undefined;
  private doubtedAtMs: number;
  /** The latest one, with the offset that this member's wall clock had then. */
  private round: { readonly atMs: number; readonly ownOffsetMs: number } | undefined;

  constructor(ports: ClockPorts, kept?: ClockRecord) {
    this.ports = ports;
    this.keptOffsetMs = kept && kept.passedMs - ports.nowMs();
    this.doubt = kept?.doubt;
    this.doubtedAtMs = ports.nowMs();
    ports.members.serve(TIME, () => ({
      wallClockMs: ports.wallClockMs(),
      nowMs: this.nowMs(),
      passedMs: this.passedMs(),
    }));
  }

  readonly nowMs = (): number => this.timeAt(this.nowOffsetMs ?? this.ownOffsetMs);

  readonly passedMs = (): number =>
    this.passedOffsetMs === undefined ? 0 : this.timeAt(this.passedOffsetMs);

  /** Undefined: there is nothing to keep yet. */
  get record(): ClockRecord | undefined {
    return this.isConfirmed ? { passedMs: this.passedMs(), doubt: this.doubt } : undefined;
  }

  /** Repeats `compare` after its first call: regularly, and when this member's clock jumps. */
  tick(): void {
    const { ports, round } = this;
    if (round === undefined) return;
    const isDue = ports.nowMs() - round.atMs >= (this.isConfirmed ? ROUND_MS : UNCONFIRMED_ROUND_MS);
    if (isDue || !agree(round.ownOffsetMs, this.ownOffsetMs)) ports.inBackground(this.compare());
  }

  /** Reads the voters' clocks. Resolves as soon as the time is confirmed, so a silent voter delays no start. */
  compare(): Promise<void> {
    const { nowMs, members, askMember } = this.ports;
    const round = { atMs: nowMs(), ownOffsetMs: this.ownOffsetMs };
    this.round = round;
    if (askMember !== undefined) return askMember().then((answer) => this.adopt(answer, round), rethrowBug);
    const voters = this.ports.voters();
    const readings: Reading[] = [];
    return new Promise((resolve, reject) => {
      const hear = ({ wallClockMs }: TimeAnswer): void => {
        readings.push({ lowMs: wallClockMs - nowMs(), highMs: wallClockMs - round.atMs });
        if (voters.length === 1) this.followOnlyVoter(readings[0]!.lowMs);
        else this.followMajority(readings, majoritySize(voters.length));
        if (this.isConfirmed) resolve();
      };
      const answers = voters.map((voter) => members.ask(voter, TIME, {}).then(hear, rethrowBug));
      Promise.all(answers).then(() => resolve(), reject);
    });
  }

  /** TI1: every majority has a right clock, so the true time is between the two bounds. */
  private followMajority(readings: readonly Reading[], majority: number): void {
    const highs = readings.map(({ highMs }) => highMs).sort((a, b) => a - b);
    const earliestMs = readings.map(({ lowMs }) => lowMs).sort((a, b) => b - a)[majority - 1];
    const latestMs = highs[majority - 1];
    if (earliestMs === undefined || latestMs === undefined) {
      if (this.passedOffsetMs === undefined) this.nowOffsetMs = highs.at(-1);
      return;
    }
    this.passedOffsetMs = Math.min(Math.max(this.passedOffsetMs ?? earliestMs, earliestMs), latestMs);
    this.isConfirmed ||= agree(earliestMs, latestMs);
    this.doubt = undefined;
    this.nowOffsetMs = this.isConfirmed ? this.passedOffsetMs : latestMs;
  }

  /** TI2: nobody can confirm a jump, or tell it from a time in which the machine was off. So it counts when it has lasted. */
  private followOnlyVoter(offsetMs: number): void {
    const nowMs = this.ports.nowMs();
    let passedMs = this.passedOffsetMs ?? this.keptOffsetMs ?? offsetMs;
    const gapMs = offsetMs - passedMs;
    const old = this.doubt !== undefined && this.doubt.jumpMs * gapMs > 0 ? this.doubt : undefined;
    // A further jump waits for its own turn.
    const jumpMs = old !== undefined && Math.abs(old.jumpMs) < Math.abs(gapMs) ? old.jumpMs : gapMs;
    const lastedMs = old === undefined ? 0 : old.lastedMs + nowMs - this.doubtedAtMs;
    const counts = agree(jumpMs, 0) || lastedMs >= Math.min(Math.abs(jumpMs), DOUBT_MS_MAX);
    if (counts) passedMs += jumpMs;
    this.doubt = counts ? undefined : { jumpMs, lastedMs };
    this.doubtedAtMs = nowMs;
    this.passedOffsetMs = passedMs;
    this.nowOffsetMs = Math.max(passedMs, offsetMs);
    this.isConfirmed = true;
  }

  private adopt({ nowMs, passedMs }: TimeAnswer, { atMs }: { readonly atMs: number }): void {
    // The member does not know the time yet, or this process has stalled.
    if (passedMs === 0 || !agree(atMs, this.ports.nowMs())) return;
    this.nowOffsetMs = nowMs - atMs;
    this.passedOffsetMs = passedMs - atMs;
    this.isConfirmed = true;
  }

  private get ownOffsetMs(): number {
    return this.ports.wallClockMs() - this.ports.nowMs();
  }

  private timeAt(offsetMs: number): number {
    return refined(this.ports.nowMs() + offsetMs, this.ports);
  }
}

/** A wall clock that is right is more exact than a time that came in a message. */
export function refined(timeMs: number, { wallClockMs }: Pick<ClockPorts, 'wallClockMs'>): number {
  const ownMs = wallClockMs();
  return Math.floor(agree(ownMs, timeMs) ? ownMs : timeMs);
}

function agree(oneMs: number, otherMs: number): boolean {
  return Math.abs(oneMs - otherMs) <= CLOCK_ERROR_MS_MAX;
}
