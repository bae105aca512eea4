/** Positions in PostgreSQL's write-ahead log (WAL). An LSN counts bytes, so a number holds 8 PiB of them exactly. */
import { present } from '../../state/present.ts';

export const SEGMENT_BYTES = 16 * 1024 * 1024;
export const PAGE_BYTES = 8192;
export const PAGE_HEADER_BYTES = 24;
/** Of the first page in a segment. */
export const SEGMENT_HEADER_BYTES = 40;
const HALF = 2 ** 32;

/** Each promotion begins a timeline. In Synod's log each one ends where the next one starts. */
export interface WalTimeline {
  readonly id: number;
  readonly startLsn: number;
}

export function parseLsn(text: string): number {
  const [, high, low = ''] = /^([\da-f]{1,8})\/([\da-f]{1,8})$/i.exec(text) ?? [];
  if (high === undefined) throw new Error(`${JSON.stringify(text)} is not a position such as 0/3000148`);
  return Number.parseInt(high, 16) * HALF + Number.parseInt(low, 16);
}

export function lsnText(lsn: number): string {
  return `${Math.floor(lsn / HALF).toString(16)}/${(lsn % HALF).toString(16)}`.toUpperCase();
}

export function segmentStart(lsn: number): number {
  return lsn - (lsn % SEGMENT_BYTES);
}

/** PostgreSQL's name for the file that holds this position. */
export function segmentName(timeline: number, lsn: number): string {
  return [timeline, Math.floor(lsn / HALF), Math.floor((lsn % HALF) / SEGMENT_BYTES)]
    .map(eightDigits)
    .join('');
}

export function startOfSegmentNamed(name: string): number {
  return (
    Number.parseInt(name.slice(8, 16), 16) * HALF + Number.parseInt(name.slice(16, 24), 16) * SEGMENT_BYTES
  );
}

/** Undefined for the last timeline. */
export function timelineAfter(timelines: readonly WalTimeline[], timeline: number): WalTimeline | undefined {
  return timelines.find(({ id }) => id > timeline);
}

/** The file in which PostgreSQL lists the ancestors of a timeline, and where each of them ends. */
export function historyFile(
  timelines: readonly WalTimeline[],
  timeline: number,
): { filename: string; content: string } {
  const lines = timelines
    .filter(({ id }) => id < timeline)
    .map(({ id }, at) => {
      const next = present(timelines[at + 1], 'a timeline in the history has a successor');
      return `${id}\t${lsnText(next.startLsn)}\tpromotion\n`;
    });
  return { filename: `${eightDigits(timeline)}.history`, content: lines.join('') };
}

/** The ancestors in a history file, and the timeline itself. */
export function parseHistory(content: string, timeline: number): WalTimeline[] {
  const timelines: WalTimeline[] = [];
  let startLsn = 0;
  for (const [, id, end = ''] of content.matchAll(/^(\d+)\t(\S+)/gm)) {
    timelines.push({ id: Number(id), startLsn });
    startLsn = parseLsn(end);
  }
  return [...timelines, { id: timeline, startLsn }];
}

function eightDigits(value: number): string {
  return value.toString(16).toUpperCase().padStart(8, '0');
}
