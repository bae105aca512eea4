/** What a member's checks add to its report. Earlier releases send none of it. */
import type { HealthFinding } from '../../../host/health.ts';
import type { NeedPlace } from './need-trials.ts';

export interface DatabaseCheckReport {
  /** Why another voter would serve the databases better. */
  readonly misfit?: string | undefined;
  /** What its machine lacks for the databases, and the keys of what other voters lack and it has. Undefined: it runs no checks. */
  readonly needs?: { readonly lacks: readonly NeedPlace[]; readonly proven: readonly string[] } | undefined;
  /** Of its checks. Each problem continues the words "PostgreSQL at NAME:". */
  readonly findings?: readonly HealthFinding[] | undefined;
  /** That of the oldest unfrozen transaction id in any database. */
  readonly transactionIdAge?: number | undefined;
}

/** What the checks read of another voter's report. */
export interface CheckedVoter extends DatabaseCheckReport {
  readonly role: string;
  readonly isFit: boolean;
}
