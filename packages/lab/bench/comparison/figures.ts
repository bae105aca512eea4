/** Collects measurements, and presents their medians as tables and as a picture. */
import { GOALS } from './goals.ts';

export type Side = 'raft' | 'paxos' | 'peer' | 'before';

export interface FigureKind {
  readonly title: string;
  /** More is better for rates, and less for everything else. */
  readonly unit: '/s' | 'MiB/s' | 'µs' | 'ms' | 'ms/s' | 'MiB' | '×';
}

interface FigureOfPeer extends FigureKind {
  readonly peerName: string;
}

/** A side that was not measured is NaN. */
export interface ComparedFigure extends FigureOfPeer, Record<Side, number> {
  readonly goal: number | undefined;
}

export class Figures {
  private readonly byTitle = new Map<string, { kind: FigureOfPeer; values: Record<Side, number[]> }>();

  /** @param value NaN if the peer could not do the work */
  add(side: Side, kind: FigureOfPeer, value: number): void {
    const key = `${kind.peerName} ${kind.title}`;
    const figure = this.byTitle.get(key) ?? { kind, values: { raft: [], paxos: [], peer: [], before: [] } };
    this.byTitle.set(key, figure);
    figure.values[side].push(value);
  }

  medians(): ComparedFigure[] {
    return [...this.byTitle.values()].map(({ kind, values }) => ({
      ...kind,
      raft: median(values.raft),
      paxos: median(values.paxos),
      peer: median(values.peer.filter((value) => !Number.isNaN(value))),
      before: median(values.before),
      // A goal that is a ratio says nothing if the peer has failed.
      goal: Number.isNaN(values.peer[0]) ? undefined : GOALS[kind.peerName]?.[kind.title],
    }));
  }
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((left, right) => left - right);
  return (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
}

/** How many times better than the peer this ratio is. */
function gainOf({ unit }: FigureKind, ratio: number): number {
  return unit === '/s' || unit === 'MiB/s' ? ratio : 1 / ratio;
}

/** One table for each peer. A goal is short if either protocol misses it. */
export function markdownTables(figures: readonly ComparedFigure[]): string {
  const [title, rule] = figures.some(({ before }) => before > 0)
    ? [' Raft, to the other build |', '--:|']
    : ['', ''];
  return Array.from(
    Map.groupBy(figures, ({ peerName }) => peerName),
    ([name, own]) =>
      `| | unit | Raft | Multi-Paxos | ${name} | ratio of Raft | of Multi-Paxos | goal |${title}\n|---|---|--:|--:|--:|--:|--:|---|${rule}\n${own.map(rowOf).join('')}`,
  ).join('\n');
}

function rowOf(figure: ComparedFigure): string {
  const { title, unit, raft, paxos, peer, before, goal } = figure;
  const rounded = (value: number): string => value.toLocaleString('en-US', { maximumSignificantDigits: 3 });
  const hasPeer = !Number.isNaN(peer);
  const reached = [raft, paxos].map((value) => (hasPeer ? value / peer : value).toFixed(2));
  const isShort = reached.some((value) => goal !== undefined && gainOf(figure, Number(value) / goal) < 1);
  const compared = hasPeer ? [rounded(peer), ...reached] : ['', '', ''];
  const change = before > 0 ? [(raft / before).toFixed(2)] : [];
  return `| ${[title, unit, rounded(raft), rounded(paxos), ...compared, isShort ? `${goal}, short` : goal, ...change].join(' | ')} |\n`;
}

/** In pixels. */
const PICTURE = { width: 860, top: 60, row: 26, equalAt: 580, doubling: 100 } as const;
const COLOURS = { raft: '#0072b2', paxos: '#e69f00' } as const;

/** An SVG of the ratios that have a goal, on a logarithmic scale: to the right where Synod is better. */
export function barPicture(figures: readonly ComparedFigure[]): string {
  const { width, top, row, equalAt, doubling } = PICTURE;
  const shown = figures.filter(({ goal, peer }) => goal !== undefined && !Number.isNaN(peer));
  const height = top + row * shown.length + 8;
  const bars = shown.flatMap((figure, at) => {
    const y = top + row * at;
    const xOf = (ratio: number): number => equalAt + Math.round(Math.log2(gainOf(figure, ratio)) * doubling);
    const bar = (side: keyof typeof COLOURS, barY: number): string => {
      const x = xOf(figure[side] / figure.peer);
      return `<rect x="${Math.min(x, equalAt)}" y="${barY}" width="${Math.abs(x - equalAt)}" height="9" fill="${COLOURS[side]}"/>`;
    };
    return [
      `<text x="12" y="${y + 13}">${figure.title} (${figure.peerName})</text>`,
      bar('raft', y),
      bar('paxos', y + 9),
    ];
  });
  const scale = [-2, -1, 0, 1, 2].map((doublings) => {
    const x = equalAt + doublings * doubling;
    return `<path d="M${x} ${top - 6}V${height - 8}" stroke="#ccc"/><text x="${x}" y="${top - 12}" text-anchor="middle">${2 ** Math.abs(doublings)} ×</text>`;
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="13">`,
    '<title>Synod beside the programs that it replaces</title>',
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    `<text x="12" y="24"><tspan fill="${COLOURS.raft}">■</tspan> Raft <tspan fill="${COLOURS.paxos}">■</tspan> Multi-Paxos</text>`,
    `<text x="${equalAt - 8}" y="24" text-anchor="end" font-weight="bold">the peer is better</text>`,
    `<text x="${equalAt + 8}" y="24" font-weight="bold">Synod is better</text>`,
    ...scale,
    ...bars,
    '</svg>\n',
  ].join('\n');
}
