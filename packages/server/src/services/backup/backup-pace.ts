/** How fast a member sends a backup. A backup is never urgent, so clients come first. */

const REST_FACTOR = 8;
const REST_MS_MIN = 6;

/** How long to serve others after a piece that took this long. */
export function restAfterPieceMs(workMs: number): number {
  return Math.max(REST_MS_MIN, workMs * REST_FACTOR);
}
