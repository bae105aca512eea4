/**
 * Counts with V8's block coverage. V8 adds counters only to code that it compiles afterwards, so import this file before the code
 * under test.
 */
import assert from 'node:assert/strict';
import { Session } from 'node:inspector/promises';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CostRow, Counts, Meter } from './row.ts';

const SOURCE = /\/packages\/[a-z]+\/src\//;
/** Shorter timers pace the work itself. */
const HELD_TIMER_MS_MIN = 50;
/** The source is at rest if it takes no step for this long. */
const AT_REST_MS = 100;
const REST_WAITS_MAX = 30;

const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });

/** The timers that came due during a count. Undefined: nothing is being counted. */
let heldTimers: Map<NodeJS.Timeout, () => void> | undefined;

for (const name of ['setTimeout', 'setInterval'] as const) {
  const start = timers[name];
  const holding = (job: (...values: unknown[]) => void, delayMs = 0, ...values: unknown[]) => {
    const run = (): void => job.apply(timer, values);
    const isHeld = (): boolean => heldTimers !== undefined && delayMs >= HELD_TIMER_MS_MIN;
    const timer = start(() => (isHeld() ? heldTimers!.set(timer, run) : run()), delayMs);
    return timer;
  };
  for (const home of [timers, globalThis]) Object.assign(home, { [name]: holding });
}
for (const name of ['clearTimeout', 'clearInterval'] as const) {
  const clear = timers[name];
  const forgetting = (timer: NodeJS.Timeout): void => {
    heldTimers?.delete(timer);
    clear(timer);
  };
  for (const home of [timers, globalThis]) Object.assign(home, { [name]: forgetting });
}
syncBuiltinESMExports();

export async function countRow(row: CostRow, n: number): Promise<Counts> {
  const counts: Record<string, number> = {};
  const endings: (() => unknown)[] = [];
  const meter: Meter = {
    async steps(work, operations = 1) {
      const held = new Map<NodeJS.Timeout, () => void>();
      heldTimers = held;
      try {
        // The set-up may have left work behind, such as a commit of the store.
        for (let waits = 0; (await takeSteps()) > 0 && waits < REST_WAITS_MAX; waits++)
          await sleep(AT_REST_MS);
        await work();
        meter.note('steps', (await takeSteps()) / operations);
      } finally {
        heldTimers = undefined;
        for (const run of held.values()) run();
      }
    },
    async longestTurn(turn) {
      await takeSteps();
      let most = 0;
      for (let goesOn = true; goesOn; most = Math.max(most, await takeSteps())) goesOn = turn();
      meter.note('steps', most);
    },
    async kept(work) {
      const before = await liveBytes();
      await work();
      meter.note('kept KiB', Math.max(0, (await liveBytes()) - before) / 1024);
    },
    note(count, value) {
      assert.ok(!(count in counts), `${count} was counted twice`);
      counts[count] = Math.round(value);
    },
    after: (job) => void endings.push(job),
  };
  try {
    await row.run(n, meter);
  } finally {
    for (const job of endings.reverse()) await job();
  }
  assert.notDeepEqual(counts, {}, 'the row counted nothing');
  return counts;
}

/** The steps since the last call. */
async function takeSteps(): Promise<number> {
  const { result } = await session.post('Profiler.takePreciseCoverage');
  return result
    .filter(({ url }) => SOURCE.test(url))
    .flatMap(({ functions }) => functions.flatMap(({ ranges }) => ranges))
    .reduce((sum, { count }) => sum + count, 0);
}

async function liveBytes(): Promise<number> {
  // The second collection waits for the buffers that the first has freed.
  for (let round = 0; round < 2; round++) await session.post('HeapProfiler.collectGarbage');
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
