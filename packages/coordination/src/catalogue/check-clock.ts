/** The leader's deadlines of checks: when a check has had no report for its TTL, and when it has been critical for too long. */

import { type HeapItem, heapItem } from '../leases/deadline-heap.ts';
import { type Expiring, ExpiryQueue } from '../leases/expiry-queue.ts';
import { NODE_ALIVE } from '../sessions/node-checks.ts';
import { TextMap } from '../state/text-map.ts';
import type { CheckAtIndex } from './catalogue-commands.ts';
import type { CatalogueCheck } from './catalogue-records.ts';
import { isExpired, UNCHECKED, UNREACHABLE } from './check-texts.ts';
import type { Stored } from './record-table.ts';

/** A batch ends with the check whose names reach this length. */
const BATCH_CHARACTERS = 32 * 1024;
/** A check is due again after this time, unless its command has changed it. */
const RETRY_MS = 500;
const NEVER = Number.POSITIVE_INFINITY;

export class CheckClock {
  /** By `onNode`: the checks with a TTL or a time for their removal. */
  private readonly checks = new TextMap<string, TimedCheck>();
  private readonly queue = new ExpiryQueue<TimedCheck>();

  /** Takes note of a check as it is now. Undefined: it is gone. */
  changed(key: string, stored: Stored<CatalogueCheck> | undefined, nowMs: number): void {
    const known = this.checks.get(key);
    if (known !== undefined) this.queue.remove(known);
    const run = stored?.facts.run;
    if (stored === undefined || run === undefined || run.ttlMs + run.deregisterAfterMs === 0) {
      this.checks.delete(key);
      return;
    }
    const check = known?.stored.createIndex === stored.createIndex ? known : new TimedCheck(stored, nowMs);
    check.stored = stored;
    // A service must not be removed only because its next result is not due yet.
    const hasFailed = stored.facts.status === 'critical' && stored.facts.output !== UNCHECKED.output;
    check.criticalSinceMs = hasFailed ? Math.min(check.criticalSinceMs, nowMs) : NEVER;
    this.checks.set(key, check);
    this.queue.place(check, check.deadlineMs);
  }

  /** Restarts the TTL of a check. */
  reported(key: string, nowMs: number): void {
    const check = this.checks.get(key);
    if (check !== undefined) check.reportedMs = nowMs;
  }

  /** The next batch of checks that were due at `untilMs`. */
  takeDue(untilMs: number, nowMs: number): Record<'late' | 'hopeless', CheckAtIndex[]> {
    const due: ReturnType<CheckClock['takeDue']> = { late: [], hopeless: [] };
    for (let characters = 0; characters < BATCH_CHARACTERS; ) {
      const [check] = this.queue.takeDue(untilMs, 1);
      if (check === undefined) break;
      const { facts, modifyIndex } = check.stored;
      due[check.lateMs <= untilMs ? 'late' : 'hopeless'].push({
        node: facts.node,
        id: facts.id,
        index: modifyIndex,
      });
      characters += facts.node.length + facts.id.length;
      // Unlike a lease, a check lives on.
      check.isExpiring = false;
      this.queue.place(check, nowMs + RETRY_MS);
    }
    return due;
  }
}

class TimedCheck implements Expiring<TimedCheck> {
  /** It has a `run`. */
  stored: Stored<CatalogueCheck>;
  /** When a client reported last, or this leadership first saw the check. */
  reportedMs: number;
  criticalSinceMs = NEVER;
  isExpiring = false;
  readonly expiry: HeapItem<TimedCheck> = heapItem(this);

  constructor(stored: Stored<CatalogueCheck>, reportedMs: number) {
    this.stored = stored;
    this.reportedMs = reportedMs;
  }

  get deadlineMs(): number {
    return Math.min(this.lateMs, this.hopelessMs);
  }

  get lifetimeMs(): number {
    const { ttlMs, deregisterAfterMs } = this.stored.facts.run!;
    return this.lateMs <= this.hopelessMs ? ttlMs : deregisterAfterMs;
  }

  get lateMs(): number {
    const { run, status, output } = this.stored.facts;
    const hasEnded = status === 'critical' && (isExpired(output) || output === UNREACHABLE);
    return run!.ttlMs === 0 || hasEnded ? NEVER : this.reportedMs + run!.ttlMs;
  }

  /** Never for a check of a node: without it, the services there would count as healthy. An agent's liveness goes with its node. */
  private get hopelessMs(): number {
    const { id, run, serviceId } = this.stored.facts;
    const isOfNode = serviceId === '' && (id !== NODE_ALIVE || run!.home !== '');
    return run!.deregisterAfterMs === 0 || isOfNode ? NEVER : this.criticalSinceMs + run!.deregisterAfterMs;
  }
}
