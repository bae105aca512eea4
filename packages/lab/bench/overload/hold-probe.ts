/**
 * Loaded into a member with `--import`. Writes a line when the main thread has worked for long without running its timers. It
 * counts processor time, so a busy machine does not lengthen a hold.
 */
import { writeSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

/** A hold is too long by at most this. */
const INTERVAL_MS = 5;
const REPORTED_MS_MIN = 10;

let lastMs: number | undefined;
if (isMainThread)
  setInterval(() => {
    const { user, system } = process.threadCpuUsage();
    const nowMs = (user + system) / 1000;
    const heldMs = Math.round(nowMs - (lastMs ?? nowMs));
    if (heldMs >= REPORTED_MS_MIN) writeSync(2, `held for ${heldMs} ms\n`);
    lastMs = nowMs;
  }, INTERVAL_MS).unref();
