/** The results of `--overload`, the bounds that Synod must keep, and the tables. */
import type { FloodRates } from './flooder.ts';
import { countText } from './scenarios/scenario.ts';
import { MEMORY_LIMIT_MIB } from './servers.ts';
import { table } from './usage.ts';

export const OVERLOAD_FACTOR = 4;
const SERVED_SHARE_MIN = 0.8;
/** The flooder must reach this share of the load that it was to offer. */
const OFFERED_SHARE_MIN = 0.9;
/** Half of the members' election timeout. */
const P99_MS_MAX = 500;
const HOLD_MS_MAX = 100;

export interface Names {
  readonly scenario: string;
  readonly system: string;
}

export interface SizeRow extends Names {
  readonly kind: 'size';
  readonly contents: string;
  readonly fillSeconds: number;
  readonly memoryMib: number;
  readonly diskMib: number;
}

export interface RateRow extends Names {
  readonly kind: 'rate';
  readonly request: string;
  readonly best: number;
  readonly overloaded: FloodRates;
}

/** A busy writer, alone and beside the quiet user. */
export interface PairRow extends Names {
  readonly kind: 'pair';
  readonly alone: number;
  readonly beside: number;
  readonly p99Ms: number;
  readonly lost: number;
}

export interface FloodRow extends Names {
  readonly kind: 'flood';
  readonly flood: string;
  readonly calmP99Ms: number;
  readonly p99Ms: number;
  readonly lost: number;
  readonly lastFailure: string;
  readonly keptLock: boolean;
  readonly elections: number;
  readonly peakMib: number;
  readonly holdMs?: number;
  readonly hasEnded: boolean;
  readonly rates: FloodRates;
}

export type Row = SizeRow | RateRow | PairRow | FloodRow;

/** The bounds that the row breaks. */
export function faultsOf(row: Row): string[] {
  const broken = (bounds: Record<string, boolean>) => Object.keys(bounds).filter((name) => bounds[name]);
  if (row.kind === 'size') return broken({ memory: row.memoryMib > MEMORY_LIMIT_MIB });
  if (row.kind === 'rate')
    return broken({
      rate: row.overloaded.served < SERVED_SHARE_MIN * row.best,
      'too little offered': row.overloaded.offered < OFFERED_SHARE_MIN * OVERLOAD_FACTOR * row.best,
    });
  if (row.kind === 'pair')
    return broken({
      rate: row.beside < SERVED_SHARE_MIN * row.alone,
      p99: row.p99Ms > P99_MS_MAX,
      requests: row.lost > 0,
    });
  return broken({
    p99: row.p99Ms > P99_MS_MAX,
    requests: row.lost > 0,
    lock: !row.keptLock,
    election: row.elections > 0,
    memory: row.peakMib > MEMORY_LIMIT_MIB,
    hold: (row.holdMs ?? 0) > HOLD_MS_MAX,
    'a member ended': row.hasEnded,
  });
}

const figure = (value: number): string => (value < 10 && value > 0 ? value.toFixed(1) : countText(value));

/** By the titles of the columns. */
export function cellsOf(row: Row): Record<string, string> {
  const faults = faultsOf(row);
  return {
    scenario: row.scenario,
    system: row.system,
    ...(row.kind === 'size' && {
      contents: row.contents,
      'filled in, s': figure(row.fillSeconds),
      'idle memory, MiB': figure(row.memoryMib),
      'disk, MiB': figure(row.diskMib),
    }),
    ...(row.kind === 'rate' && {
      request: row.request,
      'best /s': figure(row.best),
      'offered /s': figure(row.overloaded.offered),
      'served /s': figure(row.overloaded.served),
      'of the best': `${Math.round((100 * row.overloaded.served) / row.best)} %`,
    }),
    ...(row.kind === 'pair' && {
      'busy writer alone /s': figure(row.alone),
      'beside the quiet user /s': figure(row.beside),
      kept: `${Math.round((100 * row.beside) / row.alone)} %`,
      'quiet p99, ms': figure(row.p99Ms),
      lost: figure(row.lost),
    }),
    ...(row.kind === 'flood' && {
      flood: row.flood,
      'quiet p99, ms': `${figure(row.calmP99Ms)} → ${figure(row.p99Ms)}`,
      lost: figure(row.lost),
      lock: row.keptLock ? 'kept' : 'lost',
      elections: `${row.elections}`,
      'peak, MiB': figure(row.peakMib),
      'hold, ms': row.holdMs === undefined ? '' : row.holdMs === 0 ? '< 10' : figure(row.holdMs),
      'served /s': figure(row.rates.served),
      'refused /s': figure(row.rates.failed),
    }),
    verdict: faults.length === 0 ? 'ok' : `FAILS: ${faults.join(', ')}`,
  };
}

export function tablesOf(rows: readonly Row[]): string {
  const kinds = ['flood', 'pair', 'rate', 'size'].map((kind) =>
    rows.filter((row) => row.kind === kind).map(cellsOf),
  );
  return kinds
    .filter((cells) => cells.length > 0)
    .map((cells) => table([Object.keys(cells[0]!), ...cells.map((one) => Object.values(one))]))
    .join('\n');
}
