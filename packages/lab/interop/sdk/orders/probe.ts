/**
 * Is loaded into each process of the shop. Writes down when the process held the lock and how its runs ended. Makes both
 * last longer, so that deployments and kills meet them.
 */
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Lock, Run } from '@synod/sdk';
import { editSources } from '../../../crash-images/source-edits.ts';
import { resolveExampleImports } from './example-imports.ts';
import { SHOP_BUGS } from './planted.ts';

/** Times are those of the machine's monotonic clock, which all processes share. */
export type Sighting =
  | { readonly kind: 'lock'; readonly processId: number; readonly fromMs: number; readonly toMs: number }
  | { readonly kind: 'run'; readonly dueMs: number; readonly attempt: number };

const LOCK_MS = 20;
const RUN_MS = 400;
/** The first attempt of some runs outlasts any grace. */
const LONG_RUN = { everyMs: 20_000, lastsMs: 12_000 };

const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;
const note = (sighting: Sighting): void =>
  appendFileSync(process.env['SHOP_SIGHTINGS']!, `${JSON.stringify(sighting)}\n`);

resolveExampleImports();
const bug = process.env['SHOP_BUG'] as keyof typeof SHOP_BUGS | undefined;
if (bug) editSources([SHOP_BUGS[bug]]);

const { prototype } = (await import('@synod/sdk/synod.ts')).Synod;
const { withLock, schedule } = prototype;

prototype.withLock = function (name, work, options) {
  const watched = async (lock: Lock) => {
    const fromMs = nowMs();
    const leave = (): void => note({ kind: 'lock', processId: process.pid, fromMs, toMs: nowMs() });
    process.on('exit', leave);
    try {
      await sleep(LOCK_MS);
      return await work(lock);
    } finally {
      process.off('exit', leave);
      leave();
    }
  };
  return withLock.call(this, name, watched, options) as never;
};

prototype.schedule = function (pattern, job, options) {
  const watched = async (run: Run): Promise<void> => {
    const { attempt, signal } = run;
    const dueMs = run.due.getTime();
    const isLong = attempt === 1 && dueMs % LONG_RUN.everyMs === 0;
    await sleep(isLong ? LONG_RUN.lastsMs : RUN_MS, undefined, { signal });
    await job(run);
    if (!signal.aborted) note({ kind: 'run', dueMs, attempt });
  };
  return schedule.call(this, pattern, watched, options);
};
