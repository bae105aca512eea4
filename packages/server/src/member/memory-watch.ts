/**
 * Notices when the stored data outgrows the member's memory. It warns first. Then the groups raise the alarm NOSPACE, which stops
 * writes in the whole cluster, until data is deleted or the member has more memory.
 */

import { bytesText } from '@synod/dashboard/text/quantities.ts';
import type { Log } from '../base/log/log.ts';
import type { MetricFamilies } from '../base/metrics/families.ts';
import type { MemoryUse } from '../base/runtime/memory-use.ts';
import { failure, type HealthFinding, warning } from '../host/health.ts';
import { HOW_TO_FREE_MEMORY } from '../services/health/log-words.ts';

/** Shares of the limit. Between the last two, the state stays as it is. */
const WARNING_SHARE = 0.65;
const FREE_SHARE = 0.75;
const FULL_SHARE = 0.8;
/** Memory counts only as far as this part of it is objects and buffers. The allocator can use the rest again. */
const LIVE_PART = 0.6;
const SAMPLE_MS = 1_000;
/** The least of so many samples counts. So garbage and requests under way do not. */
const SAMPLES = 5;
/** A member that takes no writes makes too little garbage for a collection. So it forces one at this interval. */
const COLLECTION_MS = 30_000;

export interface MemoryWatchParts {
  readonly limitBytes: number;
  /** One for each process of the member. */
  readonly measure: () => Promise<readonly MemoryUse[]>;
  /** Of requests and answers under way. */
  readonly heldBytes: () => number;
  readonly collectGarbage: () => Promise<void>;
  readonly log: Pick<Log, 'info' | 'warn'>;
}

export class MemoryWatch {
  isFull = false;
  private readonly parts: MemoryWatchParts;
  private readonly shares: number[] = [];
  private privateBytes = 0;
  private nextSampleMs = 0;
  private nextCollectionMs = 0;

  constructor(parts: MemoryWatchParts) {
    this.parts = parts;
  }

  private get share(): number {
    return this.shares.length < SAMPLES ? 0 : Math.min(...this.shares);
  }

  async tick(nowMs: number): Promise<void> {
    if (nowMs < this.nextSampleMs) return;
    this.nextSampleMs = Number.POSITIVE_INFINITY;
    if (this.share >= (this.isFull ? FREE_SHARE : FULL_SHARE) && nowMs >= this.nextCollectionMs) {
      await this.parts.collectGarbage().catch(() => {});
      await this.sample();
      this.judge(this.share >= (this.isFull ? FREE_SHARE : FULL_SHARE));
      // Data that has nearly filled the memory may fill it at any moment.
      this.nextCollectionMs = !this.isFull && this.share >= WARNING_SHARE ? nowMs : nowMs + COLLECTION_MS;
    } else {
      await this.sample();
      this.judge(this.isFull && this.share >= FREE_SHARE);
    }
    this.nextSampleMs = nowMs + SAMPLE_MS;
  }

  findings(): HealthFinding[] {
    if (this.isFull)
      return [failure(`The memory is full, so writes are refused: ${this.figures}.`, HOW_TO_FREE_MEMORY)];
    return this.share < WARNING_SHARE
      ? []
      : [warning(`The memory is nearly full: ${this.figures}.`, HOW_TO_FREE_MEMORY)];
  }

  addMetrics(metrics: MetricFamilies): void {
    metrics.gauge(
      'synod_memory_limit_bytes',
      'The memory that the member may use, with its workers.',
      () => this.parts.limitBytes,
    );
    metrics.gauge(
      'synod_memory_used_bytes',
      'The private memory of the member and its workers.',
      () => this.privateBytes,
    );
    metrics.gauge(
      'synod_memory_fullness_ratio',
      `How full the stored data has made the memory. Writes stop at ${FULL_SHARE}.`,
      () => this.share,
    );
  }

  private get figures(): string {
    const { limitBytes } = this.parts;
    const figures = `it uses ${bytesText(this.privateBytes)} of ${bytesText(limitBytes)}`;
    if (this.privateBytes >= WARNING_SHARE * limitBytes) return figures;
    return `${figures}, but its heap is near the limit that NODE_OPTIONS=--max-old-space-size=MIB sets`;
  }

  private async sample(): Promise<void> {
    const { measure, heldBytes, limitBytes } = this.parts;
    const uses = await measure();
    const sum = (field: keyof MemoryUse): number => uses.reduce((total, use) => total + use[field], 0);
    this.privateBytes = sum('privateBytes');
    const storedBytes = Math.min(this.privateBytes, sum('liveBytes') / LIVE_PART) - heldBytes();
    this.shares.push(Math.max(storedBytes / limitBytes, ...uses.map(({ heapShare }) => heapShare)));
    if (this.shares.length > SAMPLES) this.shares.shift();
  }

  private judge(isFull: boolean): void {
    const { log } = this.parts;
    if (isFull && !this.isFull)
      log.warn(`the memory is full, and no member takes more data: ${this.figures}`, {
        'what-to-do': HOW_TO_FREE_MEMORY,
      });
    if (!isFull && this.isFull) log.info('the memory has room again');
    this.isFull = isFull;
  }
}
