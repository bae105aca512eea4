/**
 * No lease or session ends before the time that its holder was promised (C19, L2, Z3). A promise counts from before its request
 * was sent, and an end from after it was seen. So a slow or paused harness can miss a violation, but cannot invent one.
 */
import type { Findings } from './findings.ts';

/** Members round their clocks. */
const SLACK_MS = 10;

interface Referee {
  readonly findings: Findings;
  /** The last moment at which a member's monotonic clock may have been wrong. Infinite while one is. */
  readonly clocksWrongUntilMs: number;
}

export class LifetimeRule {
  private readonly referee: Referee;
  private readonly name: string;
  private readonly begunAtMs: number;
  private promisedUntilMs = Number.NEGATIVE_INFINITY;
  private endedAtMs = Number.POSITIVE_INFINITY;
  private isReleased = false;

  constructor(referee: Referee, name: string, begunAtMs: number) {
    this.referee = referee;
    this.name = name;
    this.begunAtMs = begunAtMs;
  }

  promised(untilMs: number): void {
    this.promisedUntilMs = Math.max(this.promisedUntilMs, untilMs);
    this.check();
  }

  ended(atMs: number): void {
    this.endedAtMs = Math.min(this.endedAtMs, atMs);
    this.check();
  }

  /** The holder is about to end it. */
  release(): void {
    this.isReleased = true;
  }

  private check(): void {
    const earlyMs = this.promisedUntilMs - this.endedAtMs;
    if (earlyMs <= SLACK_MS || this.isReleased || this.referee.clocksWrongUntilMs >= this.begunAtMs) return;
    this.referee.findings.violate(
      'lease',
      `${this.name} was gone at ${Math.round(this.endedAtMs)} ms, ${Math.round(earlyMs)} ms before its time`,
    );
  }
}
