/**
 * Automatic compaction on etcd's schedule: by time, or by number of revisions. Only the leader compacts. Every member
 * records revisions, so that a new leader can continue at once.
 */
import type { Command, CommandResult } from '../machine/commands.ts';
import { type Revision, revision } from '../state/values.ts';
import type { ServiceFailure } from './service-api.ts';

export type AutoCompactionPlan =
  /** Keeps the history of the last `periodMs`. */
  | { readonly kind: 'periodic'; readonly periodMs: number }
  /** Keeps the last `revisions`. */
  | { readonly kind: 'revision'; readonly revisions: number };

export interface AutoCompactionParts {
  readonly plan: AutoCompactionPlan;
  readonly nowMs: () => number;
  readonly leads: () => boolean;
  readonly revision: () => Revision;
  /** Submits a compaction. `done` gets whether everything up to the revision is compacted now. */
  readonly compact: (upTo: Revision, done: (isCompacted: boolean) => void) => void;
}

/** With a longer period, compaction still runs every hour. */
const PERIODIC_INTERVAL_MS_MAX = 3_600_000;
/** How often per interval the revision is recorded and a failed compaction is tried again. */
const NOTES_AN_INTERVAL = 10;
const REVISION_INTERVAL_MS = 300_000;

export class AutoCompaction {
  private readonly parts: AutoCompactionParts;
  private readonly intervalMs: number;
  /** The time between two steps of the schedule. */
  private readonly stepMs: number;
  /** Periodic: the revision at each step of the last period, oldest first. */
  private readonly noted: Revision[] = [];
  private readonly notedMax: number;
  /** The time of the next step. Monotonic. */
  private nextMs: number;
  /** Periodic: the earliest time of the next compaction. Monotonic. */
  private dueMs: number;
  /** The last revision that this member compacted by schedule. Monotonic. */
  private compactedTo = revision(0);
  private isCompacting = false;

  constructor(parts: AutoCompactionParts) {
    this.parts = parts;
    const { plan } = parts;
    const nowMs = parts.nowMs();
    if (plan.kind === 'periodic') {
      this.intervalMs = Math.min(plan.periodMs, PERIODIC_INTERVAL_MS_MAX);
      this.stepMs = this.intervalMs / NOTES_AN_INTERVAL;
      this.notedMax = Math.max(1, Math.floor(plan.periodMs / this.stepMs));
      this.noted.push(parts.revision());
      // The first compaction waits a whole period, because earlier revisions were not recorded.
      this.dueMs = nowMs + plan.periodMs;
    } else {
      this.intervalMs = REVISION_INTERVAL_MS;
      this.stepMs = REVISION_INTERVAL_MS;
      this.notedMax = 0;
      this.dueMs = nowMs;
    }
    this.nextMs = nowMs + this.stepMs;
  }

  tick(): void {
    const nowMs = this.parts.nowMs();
    if (nowMs < this.nextMs) return;
    // Steps missed in a stall are not repeated: they would all record the same revision.
    this.nextMs = nowMs + this.stepMs;
    const upTo = this.planned();
    if (this.notedMax > 0) this.note();
    if (!this.parts.leads() || nowMs < this.dueMs || upTo <= this.compactedTo || this.isCompacting) return;
    this.isCompacting = true;
    this.parts.compact(upTo, (isCompacted) => {
      this.isCompacting = false;
      if (!isCompacted) return;
      this.compactedTo = upTo;
      if (this.notedMax > 0) this.dueMs = nowMs + this.intervalMs;
    });
  }

  private planned(): Revision {
    const { plan } = this.parts;
    if (plan.kind === 'periodic') return this.noted[0]!;
    return revision(Math.max(0, this.parts.revision() - plan.revisions));
  }

  private note(): void {
    this.noted.push(this.parts.revision());
    if (this.noted.length > this.notedMax) this.noted.shift();
  }
}

/** Makes the port `compact`. `report` gets why a compaction failed, if it did. */
export function compactor(
  submit: (command: Command, done: (result: CommandResult | ServiceFailure) => void) => void,
  report: (upTo: Revision, failure: string | undefined) => void,
): (upTo: Revision, done: (isCompacted: boolean) => void) => void {
  return (upTo, done) =>
    submit({ module: 'keyspace', kind: 'compact', revision: upTo }, (result) => {
      const reason = result.kind === 'failure' ? result.reason.code : undefined;
      // A client has compacted as far already.
      const isCompacted = result.kind === 'compacted' || reason === 'revisionCompacted';
      const why = result.kind === 'serviceFailure' ? result.code : (reason ?? result.kind);
      report(upTo, isCompacted ? undefined : why);
      done(isCompacted);
    });
}
