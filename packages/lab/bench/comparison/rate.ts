/** The rate of a load, and what it costs the server. */
import { cpuSeconds } from '../../harness/server-usage.ts';
import type { RecordFigure } from './compare.ts';

export interface Rate {
  readonly perSecond: number;
  /** Of all the server's processes, for one unit of work. */
  readonly cpuMicroseconds: number;
}

/**
 * @param payer the processes whose processor time counts, or a function that reads its seconds
 * @param work resolves to the number of units that it has done
 */
export async function measureRate(
  payer: readonly number[] | (() => number),
  work: () => Promise<number>,
): Promise<Rate> {
  const usedSeconds = typeof payer === 'function' ? payer : () => cpuSeconds(payer);
  const [cpuBefore, startedMs] = [usedSeconds(), performance.now()];
  const count = await work();
  return {
    perSecond: (1000 * count) / (performance.now() - startedMs),
    cpuMicroseconds: (1e6 * (usedSeconds() - cpuBefore)) / count,
  };
}

export function recordRate(record: RecordFigure, title: string, rate: Rate): void {
  record({ title, unit: '/s' }, rate.perSecond);
  record({ title: `${title}: CPU`, unit: 'µs' }, rate.cpuMicroseconds);
}

/** For a rate of MiB. */
export function recordTransfer(record: RecordFigure, title: string, rate: Rate): void {
  record({ title, unit: 'MiB/s' }, rate.perSecond);
  record({ title: `${title}: CPU for a MiB`, unit: 'µs' }, rate.cpuMicroseconds);
}

export function clientsText(count: number): string {
  return count === 1 ? '1 client' : `${count} clients`;
}
