/** The delay before the next attempt to connect. */
import type { TransportTiming } from './limits.ts';

/**
 * @param failures failed attempts in a row
 * @param random from 0 to 1, so that members do not retry in step
 */
export function reconnectDelayMs(
  failures: number,
  random: number,
  timing: Pick<TransportTiming, 'reconnectFirstMs' | 'reconnectLastMs'>,
): number {
  // Limit the exponent: 2^30 exceeds any configured delay, and an unlimited power would end in Infinity.
  const doubled = timing.reconnectFirstMs * 2 ** Math.min(failures, 30);
  return Math.min(doubled, timing.reconnectLastMs) * (1 + random / 4);
}
