/** The cluster's clock at one member, with the file that carries it over a restart, and its finding for `synod health`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type ClockPorts,
  type ClockRecord,
  ClusterClock,
  DOUBT_MS_MAX,
} from '@synod/coordination/control/cluster-clock.ts';
import { bestEffort } from '@synod/coordination/waiting/tasks.ts';
import { durationText } from '@synod/dashboard/text/quantities.ts';
import { replaceFile } from '@synod/network/files/durable-files.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { NODE_RUNTIME } from '@synod/runtime/time/runtime.ts';
import { type HealthFinding, warning } from '../host/health.ts';

const CLOCK_FILE = 'clock.json';
const SAVE_MS = 10 * 60_000;
/** A machine that was off for a night gets no warning. */
const UNREMARKABLE_JUMP_MS = 24 * 3_600_000;

export class MemberClock extends ClusterClock {
  private readonly path: string;
  private readonly log: Log;
  private savedMs = Number.NEGATIVE_INFINITY;
  /** Resolves when no write is under way. */
  saved = Promise.resolve();

  constructor(dataDirectory: string, log: Log, ports: Pick<ClockPorts, 'members' | 'voters' | 'askMember'>) {
    const path = join(dataDirectory, CLOCK_FILE);
    super({ ...NODE_RUNTIME, ...ports }, recordIn(path));
    this.path = path;
    this.log = log;
  }

  override tick(): void {
    super.tick();
    if (performance.now() - this.savedMs >= SAVE_MS) this.save();
  }

  /** A failure leaves the older record, which only delays expiry after the next start. */
  save(): void {
    const { record, path } = this;
    if (record === undefined) return;
    this.savedMs = performance.now();
    const text = JSON.stringify({ version: 1, ...record });
    this.saved = this.saved.then(() => bestEffort(this.log, `write ${path}`, replaceFile(path, text)));
  }

  findings(): HealthFinding[] {
    const aheadMs = Date.now() - this.passedMs();
    if (this.record?.doubt === undefined || (aheadMs >= 0 && aheadMs < UNREMARKABLE_JUMP_MS)) return [];
    const span = durationText(Math.round(Math.abs(aheadMs) / 1000));
    const what =
      aheadMs > 0 ? `has jumped ${span} ahead, or it was off for that long` : `has gone back by ${span}`;
    return [
      warning(
        `Its clock ${what}. No other voter can confirm that, so expiry ignores it for up to ${durationText(DOUBT_MS_MAX / 1000)}.`,
        `If the time is not ${new Date().toISOString()}, correct the clock. Otherwise wait, or delete ${this.path} while the member is stopped.`,
      ),
    ];
  }
}

/** Undefined if the file is missing, damaged or of a later release. It must not stop a start. */
function recordIn(path: string): ClockRecord | undefined {
  try {
    const { version, passedMs, doubt } = JSON.parse(readFileSync(path, 'utf8'));
    const numbers = doubt === undefined ? [passedMs] : [passedMs, doubt.jumpMs, doubt.lastedMs];
    return version === 1 && numbers.every(Number.isFinite) ? { passedMs, doubt } : undefined;
  } catch {
    return undefined;
  }
}
