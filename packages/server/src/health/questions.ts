/** What members ask each other about health. */
export const QUESTION = {
  /** Answered by a MemberReport. */
  report: 'health-report',
  /** Has a capability's `name` and `without`. Answered by its findings. */
  capability: 'health-of-capability',
  /** The leader answers with the ids of observers that have enrolled and not reported yet; a new leader with nothing. */
  expectedObservers: 'health-expected-observers',
} as const;
