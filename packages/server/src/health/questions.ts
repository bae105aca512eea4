/** What members ask each other about health. */
export const QUESTION = {
  /** Answered by a MemberReport. */
  report: 'health-report',
  /** Has a capability's `name` and `without`. Answered by its findings. */
  capability: 'health-of-capability',
} as const;
