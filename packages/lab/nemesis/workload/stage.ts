/** What all clients of one workload share: the history file, the pace, and the rules that span clients. */
import { setMaxListeners } from 'node:events';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SeededRandom } from '../../harness/seeded-random.ts';
import { Attendance } from '../verdict/attendance.ts';
import { ChangeLog } from '../verdict/change-log.ts';
import { Findings } from '../verdict/findings.ts';
import { RisingRule } from '../verdict/rising-rule.ts';
import type { WorkloadOptions } from './workload.ts';

/** Operations start in bursts. That makes them overlap, and lets members batch them. */
const BURST_MS = 40;
/** After a stall, clients make up for at most this much time. */
const CATCH_UP_MS = 2_000;
/** The event loop's lag is measured this often, and a lag below this is normal. */
const LAG_MS = 100;
const LAG_DECAY = 0.95;
const YIELD_MS_MAX = 10_000;
const UNWRITTEN_LINES_MAX = 500;

export class Stage {
  readonly findings = new Findings();
  readonly attendance = new Attendance();
  readonly log = new ChangeLog(this.findings);
  readonly revisions = new RisingRule(this.findings, 'revision-order', 'the revision');
  readonly options: WorkloadOptions;
  readonly random: SeededRandom;
  /** Ends the clients' loops. */
  readonly stopping = new AbortController();
  readonly loops: Promise<void>[] = [];
  /** See LifetimeRule. */
  clocksWrongUntilMs = Number.NEGATIVE_INFINITY;
  /** How many operations got no definite answer. */
  unknown = 0;
  /** The longest recent delay of this process's timers. */
  private lagMs = 0;
  private lastNumber = 0;
  private nextTurnAtMs = performance.now();
  private unwritten: string[] = [];

  constructor(options: WorkloadOptions) {
    this.options = options;
    this.random = new SeededRandom(options.seed);
    setMaxListeners(0, this.stopping.signal);
    void this.measureLag();
  }

  get isRunning(): boolean {
    return !this.stopping.signal.aborted;
  }

  uniqueNumber(): number {
    return ++this.lastNumber;
  }

  /** Waits until the rate allows another operation. */
  async turn(): Promise<void> {
    const nowMs = performance.now();
    this.nextTurnAtMs = Math.max(this.nextTurnAtMs, nowMs - CATCH_UP_MS) + 1_000 / this.options.rate;
    const waitMs = this.nextTurnAtMs - (this.nextTurnAtMs % BURST_MS) - nowMs;
    if (waitMs > 0) await sleep(waitMs);
  }

  /**
   * The members' proxy runs in this process, so a busy client delays every frame. On an overloaded machine that would be a partition
   * which never heals. Clients therefore wait while the process lags.
   */
  async giveWay(): Promise<void> {
    if (this.lagMs > LAG_MS) await this.pause(Math.random() * Math.min(20 * this.lagMs, YIELD_MS_MAX));
  }

  /** Ends early when the workload stops. */
  pause(ms: number): Promise<void> {
    return sleep(ms, undefined, { signal: this.stopping.signal }).catch(() => undefined);
  }

  record(line: object): void {
    if (this.unwritten.push(`${JSON.stringify(line)}\n`) >= UNWRITTEN_LINES_MAX) this.flush();
  }

  flush(): void {
    appendFileSync(join(this.options.directory, 'history.jsonl'), this.unwritten.join(''));
    this.unwritten = [];
  }

  private async measureLag(): Promise<void> {
    while (this.isRunning) {
      const dueMs = performance.now() + LAG_MS;
      await this.pause(LAG_MS);
      this.lagMs = Math.max(LAG_DECAY * this.lagMs, performance.now() - dueMs);
    }
  }
}
