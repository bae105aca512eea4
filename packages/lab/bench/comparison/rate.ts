/** The rate of a load, and what it costs the server. */
import { cpuSeconds } from '../../harness/server-usage.ts';
import type { RecordFigure } from './compare.ts';

export interface Rate {
  readonly perSecond: number;
  /** Of all the server's processes, for one unit of work. */
  readonly cpuMicroseconds: number;
}

/** `work` resolves to the number of units that it has done. */
export async function measureRate(processIds: readonly number[], work: () => Promise<number>): Promise<Rate> {
  const [cpuBefore, startedMs] = [cpuSeconds(processIds), performance.now()];
  const count = await work();
  return {
    perSecond: (1000 * count) / (performance.now() - startedMs),
    cpuMicroseconds: (1e6 * (cpuSeconds(processIds) - cpuBefore)) / count,
  };
}

export function recordRate(record: RecordFigure, title: string, rate: Rate): void {
  record({ title, unit: '/s' }, rate.perSecond);
  record({ title: `${title}: CPU`, unit: 'µs' }, rate.cpuMicroseconds);
}

export function clientsText(count: number): string {
  return count === 1 ? '1 client' : `${count} clients`;
}
