/**
 * The time of day for everything that is stored or expires, in whole milliseconds since 1970. The two are equal unless the clocks leave
 * doubt. Then each errs on the side that keeps data longer.
 */
export interface ClusterTime {
  /** For timestamps, and for the validity of tokens and locks. */
  readonly nowMs: () => number;
  /** A time that has surely passed, or 0. Whatever deletes by age goes by it. */
  readonly passedMs: () => number;
}
