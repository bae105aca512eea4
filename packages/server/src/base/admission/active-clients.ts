/**
 * Tells whether a thread has several clients, and whether one of them asks for little. Short turns and small write windows protect such a
 * client, and cost the others throughput. If all clients are about equally busy, they would only slow each other down.
 */
import type { LaneClient } from './lanes.ts';
import { ACTIVE_MS, BUSY_OPERATIONS_A_SECOND, BUSY_SHARE } from './limits.ts';

interface OperationRate {
  readonly perSecond: number;
  readonly atMs: number;
}

export class ActiveClients {
  private lastClient: LaneClient | undefined = undefined;
  private severalUntilMs = Number.NEGATIVE_INFINITY;
  private unequalUntilMs = Number.NEGATIVE_INFINITY;
  private readonly rates = new WeakMap<LaneClient, OperationRate>();
  private busiest: OperationRate | undefined = undefined;

  areSeveral(nowMs: number): boolean {
    return nowMs < this.severalUntilMs;
  }

  /** Whether there are several, and not all of them are busy. */
  areUnequal(nowMs: number): boolean {
    return this.areSeveral(nowMs) && nowMs < this.unequalUntilMs;
  }

  /** A request may have jobs before its user is known. So a job without a user is no second client, if it has the same address. */
  noteJob(client: LaneClient, nowMs: number): void {
    const { lastClient = client } = this;
    if (client !== lastClient && client.owner === lastClient.address) return;
    if (client.name !== lastClient.name && client.address !== lastClient.owner)
      this.severalUntilMs = nowMs + ACTIVE_MS;
    this.lastClient = client;
    if (this.areSeveral(nowMs) && !this.isBusy(client, nowMs)) this.unequalUntilMs = nowMs + ACTIVE_MS;
  }

  /** Only ended requests count. So a client does not become busy because its requests pile up. */
  noteEnd(client: LaneClient | undefined, operations: number, nowMs: number): void {
    if (client === undefined || !this.areSeveral(nowMs)) return;
    const perSecond = perSecondOf(this.rates.get(client), nowMs) + operations;
    const rate = { perSecond, atMs: nowMs };
    this.rates.set(client, rate);
    if (perSecond > perSecondOf(this.busiest, nowMs)) this.busiest = rate;
  }

  private isBusy(client: LaneClient, nowMs: number): boolean {
    const least = Math.max(BUSY_OPERATIONS_A_SECOND, BUSY_SHARE * perSecondOf(this.busiest, nowMs));
    return perSecondOf(this.rates.get(client), nowMs) >= least;
  }
}

/** The count fades with a time constant of one second. */
function perSecondOf(rate: OperationRate | undefined, nowMs: number): number {
  return rate === undefined ? 0 : rate.perSecond * Math.exp((rate.atMs - nowMs) / 1_000);
}
