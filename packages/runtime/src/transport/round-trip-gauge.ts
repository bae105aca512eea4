/** Estimates the round trip to a peer from the answers to pings. A process that stalls should not pass for a far one. */
import { type RoundTrip, withRoundTrip } from '@synod/consensus';

/** Members stall most while they start. So the first estimate is the shortest of this many measurements. */
const FIRST_MEASUREMENTS = 3;
/** A measurement counts as at most this much more than twice the estimate. */
const JUMP_MS = 1_000;

export class RoundTripGauge {
  /** Undefined until a ping is answered. */
  estimate: RoundTrip | undefined;
  /** Since the last pulse. A peer that stalled answers many pings at once, and only the last tells the distance. */
  private shortestMs = Number.POSITIVE_INFINITY;
  private readonly firstMs: number[] = [];

  answered(milliseconds: number): void {
    this.shortestMs = Math.min(this.shortestMs, milliseconds);
    if (this.estimate === undefined) this.pulse();
  }

  /** Called once a ping interval. Takes one measurement. */
  pulse(): void {
    const { estimate, shortestMs, firstMs } = this;
    if (shortestMs === Number.POSITIVE_INFINITY) return;
    this.shortestMs = Number.POSITIVE_INFINITY;
    if (estimate !== undefined && firstMs.length === FIRST_MEASUREMENTS)
      this.estimate = withRoundTrip(estimate, Math.min(shortestMs, JUMP_MS + 2 * estimate.smoothedMs));
    else if (firstMs.push(shortestMs) === FIRST_MEASUREMENTS)
      this.estimate = withRoundTrip(undefined, Math.min(...firstMs));
    // As variation, it lengthens time-outs at once, and changes no limit of clients yet.
    else this.estimate = { smoothedMs: 0, variationMs: Math.min(...firstMs) };
  }
}
