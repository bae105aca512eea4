/**
 * Notices when the stored data outgrows the member's memory. It warns first. Then the groups raise the alarm NOSPACE, which stops
 * writes in the whole cluster, until data is deleted or the member has more memory.
 */

import { bestEffort } from '@synod/coordination/waiting/tasks.ts';
import { bytesText } from '@synod/dashboard/text/quantities.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { Collection, MemoryUse } from '../base/runtime/memory-use.ts';
import { failure, type HealthFinding, warning } from '../host/health.ts';
import { HOW_TO_FREE_MEMORY } from '../services/health/log-words.ts';
import type { ContainerBudget } from './container-budget.ts';

/** Shares of the limit. Between the last two, the state stays as it is. */
const WARNING_SHARE = 0.65;
const FREE_SHARE = 0.75;
const FULL_SHARE = 0.8;
/** Takes the place of FULL_SHARE while a group loads a snapshot, because the load gives some of its memory back. */
const RESTORING_SHARE = 0.95;
/** Memory counts only as far as this part of it is objects and buffers. The allocator can use the rest again. */
const LIVE_PART = 0.6;
/** The next sample comes before data that arrives at this rate could reach the warning, and at least once in the interval. */
const FILLING_BYTES_A_MS = 512 * 1024;
const SAMPLE_MS = 1_000;
/** The warning and the metric show the least sample of this time. So they leave out garbage and short peaks. */
const REPORTED_MS = 5_000;
/** Only a collection tells garbage from data, and it holds the thread. So the next one waits until this share has been added. */
const COLLECTION_SHARE = 0.05;
/** A member that takes no writes adds too little for that. Its pauses between collections double, up to this. */
const COLLECTION_MS = 30_000;

const HOW_TO_RETURN_MEMORY =
  'Restart the member, because its processes keep the memory of deleted data and of earlier peaks. Or give it more memory and a higher `--memory-limit`.';

export interface MemoryWatchParts {
  readonly limitBytes: number;
  /** Undefined: the member has no container with a limit. */
  readonly container?: ContainerBudget | undefined;
  /** One for each process of the member. */
  readonly measure: () => Promise<readonly MemoryUse[]>;
  /** Of requests and answers under way. */
  readonly heldBytes: () => number;
  readonly collectGarbage: (collection: Collection) => Promise<void>;
  readonly log: Pick<Log, 'info' | 'warn'>;
}

interface Sample {
  readonly atMs: number;
  /** Of the limit, what may be stored data. Garbage is part of it. */
  readonly share: number;
  /** The same with the requests and answers under way. */
  readonly busyShare: number;
  /** Of the limit, the objects and buffers. */
  readonly liveShare: number;
  /** The same without the requests and answers under way. */
  readonly dataShare: number;
}

export class MemoryWatch {
  isFull = false;
  /** Of all processes, at the last sample. */
  privateBytes = 0;
  private readonly parts: MemoryWatchParts;
  /** Oldest first. */
  private samples: Sample[] = [];
  private isRestoring = false;
  private nextSampleMs = 0;
  private nextCollectionMs = 0;
  /** The least `liveShare` since the last forced collection. */
  private collectedShare = 0;
  /** The least `dataShare` when the memory last had room. */
  private fittingShare = 0;
  /** When `isFull` last changed. */
  private changedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: MemoryWatchParts) {
    this.parts = parts;
  }

  /** Whether the usual budget for requests, with its garbage, could take the member past its limit. */
  get isScarce(): boolean {
    return this.share >= FREE_SHARE;
  }

  /** The given limit, or what the other processes in the container leave. */
  private get limitBytes(): number {
    const { limitBytes, container } = this.parts;
    return Math.min(limitBytes, container?.roomBytes ?? limitBytes);
  }

  private get share(): number {
    return this.samples.length === 0 ? 0 : Math.min(...this.samples.map(({ share }) => share));
  }

  async tick(nowMs: number): Promise<void> {
    if (nowMs < this.nextSampleMs) return;
    this.nextSampleMs = Number.POSITIVE_INFINITY;
    let sample = await this.sample(nowMs);
    const fullShare = this.isRestoring ? RESTORING_SHARE : FULL_SHARE;
    const threshold = this.isFull ? FREE_SHARE : fullShare;
    const hasGrown = sample.liveShare >= this.collectedShare + COLLECTION_SHARE;
    const isDue = sample.share > threshold && nowMs >= this.nextCollectionMs;
    // Under a stream of large buffers, V8's own collections come too late for the limit. Reads and refused writes leave them too.
    const collects = isDue || (hasGrown && sample.busyShare >= WARNING_SHARE);
    if (collects) sample = await this.sampleAfter(sample.busyShare < FULL_SHARE ? 'early' : 'quick', nowMs);
    if (isDue || (collects && !this.isFull)) {
      if (sample.share > threshold) sample = await this.sampleAfter('thorough', nowMs);
      this.judge(sample.share > threshold, nowMs);
      const pauseMs = this.isFull ? Math.min(nowMs - this.changedMs + SAMPLE_MS, COLLECTION_MS) : REPORTED_MS;
      this.nextCollectionMs = nowMs + pauseMs;
    } else if (sample.share <= threshold) this.judge(false, nowMs);
    if (collects || sample.liveShare < this.collectedShare) this.collectedShare = sample.liveShare;
    const fillingMs = ((WARNING_SHARE - sample.busyShare) * this.limitBytes) / FILLING_BYTES_A_MS;
    this.nextSampleMs = nowMs + Math.min(fillingMs, SAMPLE_MS);
  }

  findings(): HealthFinding[] {
    return [...this.ownFindings(), ...(this.parts.container?.findings() ?? [])];
  }

  private ownFindings(): HealthFinding[] {
    if (this.isFull) {
      const problem = `The memory is full, so writes are refused: ${this.figures}.`;
      return [{ ...failure(problem, HOW_TO_FREE_MEMORY), isLackOfMemory: true }];
    }
    if (this.privateBytes > this.limitBytes)
      return [warning(`The member is above its memory limit: ${this.figures}.`, HOW_TO_RETURN_MEMORY)];
    return this.share < WARNING_SHARE
      ? []
      : [warning(`The memory is nearly full: ${this.figures}.`, HOW_TO_FREE_MEMORY)];
  }

  addMetrics(metrics: MetricFamilies): void {
    metrics.gauge(
      'synod_memory_limit_bytes',
      'The memory that the member may use, with its workers.',
      () => this.limitBytes,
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
    const { limitBytes } = this;
    const others =
      limitBytes < this.parts.limitBytes
        ? `, because the database, backups and commands use ${bytesText(this.parts.container?.othersBytes ?? 0)} of the container`
        : '';
    const figures = `it uses ${bytesText(this.privateBytes)} of ${bytesText(limitBytes)}${others}`;
    if (this.privateBytes >= WARNING_SHARE * limitBytes) return figures;
    return `${figures}, but its heap is near the limit that NODE_OPTIONS=--max-old-space-size=MIB sets`;
  }

  private async sampleAfter(collection: Collection, atMs: number): Promise<Sample> {
    await bestEffort(this.parts.log, 'collect garbage', this.parts.collectGarbage(collection));
    this.samples = [];
    return await this.sample(atMs);
  }

  private async sample(atMs: number): Promise<Sample> {
    const { measure, heldBytes, container } = this.parts;
    const uses = await measure();
    const sum = (field: 'privateBytes' | 'liveBytes'): number =>
      uses.reduce((total, use) => total + use[field], 0);
    this.privateBytes = sum('privateBytes');
    container?.sample(atMs, this.privateBytes);
    const { limitBytes } = this;
    this.isRestoring = uses.some(({ isRestoring }) => isRestoring);
    const usedWithout = (bytes: number): number =>
      Math.min(this.privateBytes - bytes, (sum('liveBytes') - bytes) / LIVE_PART);
    const shareOf = (bytes: number): number =>
      Math.max(bytes / limitBytes, ...uses.map(({ heapShare }) => heapShare));
    const measuredShare = shareOf(usedWithout(heldBytes()));
    const dataShare = shareOf(sum('liveBytes') - heldBytes());
    const recent = this.samples.filter((earlier) => earlier.atMs > atMs - REPORTED_MS);
    if (measuredShare < FREE_SHARE)
      this.fittingShare = Math.min(dataShare, ...recent.map((earlier) => earlier.dataShare));
    // Heavy reads leave freed memory behind. Only more data may take a member from having room to being full.
    const grownShare = FREE_SHARE + Math.max(dataShare - this.fittingShare, 0) / LIVE_PART;
    const sample = {
      atMs,
      share: Math.min(measuredShare, grownShare),
      dataShare,
      busyShare: shareOf(usedWithout(0)),
      liveShare: shareOf(sum('liveBytes')),
    };
    this.samples = [...recent, sample];
    return sample;
  }

  private judge(isFull: boolean, nowMs: number): void {
    // A restore may have dropped a state that it is about to load again.
    if (isFull === this.isFull || (this.isFull && this.isRestoring)) return;
    const { log } = this.parts;
    if (isFull)
      log.warn(`the memory is full, and no member takes more data: ${this.figures}`, {
        'what-to-do': HOW_TO_FREE_MEMORY,
      });
    else log.info('the memory has room again');
    this.isFull = isFull;
    this.changedMs = nowMs;
  }
}
