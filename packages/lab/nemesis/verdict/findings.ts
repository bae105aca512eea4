/** What a run has found so far. Every rule reports here. docs/internals/spec/nemesis.md explains the rules. */

export type Rule =
  | 'linearizable'
  | 'revision-order'
  | 'one-history'
  | 'applied-once'
  | 'atomic'
  | 'watch'
  | 'lease'
  | 'fence'
  | 'session-order'
  | 'read-back'
  | 'kept'
  | 'delivery';

export interface Violation {
  readonly rule: Rule;
  readonly detail: string;
}

/** One bug breaks rules again and again, and the first reports tell the most. */
const VIOLATIONS_MAX = 10;

export class Findings {
  readonly violations: Violation[] = [];
  /** Reasons why the run does not count, although no rule is known to be broken. */
  readonly shortfalls = new Set<string>();
  /** How many answered operations were checked. Each counts once, and events of watches do not count. */
  judged = 0;
  private readonly first = Promise.withResolvers<Violation>();

  get violated(): Promise<Violation> {
    return this.first.promise;
  }

  violate(rule: Rule, detail: string): void {
    if (this.violations.length < VIOLATIONS_MAX) this.violations.push({ rule, detail });
    this.first.resolve({ rule, detail });
  }
}
