/** Collects measurements, and presents their medians as a table and as a picture. */
import type { TargetName } from '../../../harness/target.ts';

/** More is better for rates, and less for everything else. */
export type FigureUnit = '/s' | 'µs' | 'ms' | 'ms/s' | 'MiB';

export interface FigureKind {
  readonly title: string;
  readonly unit: FigureUnit;
  readonly isInPicture?: boolean;
}

export interface ComparedFigure extends FigureKind {
  readonly raft: number;
  readonly paxos: number;
  readonly etcd: number;
}

export class Figures {
  private readonly byTitle = new Map<string, { kind: FigureKind; values: Record<TargetName, number[]> }>();

  add(target: TargetName, kind: FigureKind, value: number): void {
    const figure = this.byTitle.get(kind.title) ?? {
      kind,
      values: { synod: [], 'synod-paxos': [], etcd: [] },
    };
    this.byTitle.set(kind.title, figure);
    figure.values[target].push(value);
  }

  medians(): ComparedFigure[] {
    return [...this.byTitle.values()].map(({ kind, values }) => ({
      ...kind,
      raft: median(values.synod),
      paxos: median(values['synod-paxos']),
      etcd: median(values.etcd),
    }));
  }
}

function median(values: readonly number[]): number {
  const sorted = values.toSorted((left, right) => left - right);
  return (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
}

export function markdownTable(figures: readonly ComparedFigure[]): string {
  const rounded = (value: number): string => value.toLocaleString('en-US', { maximumSignificantDigits: 3 });
  const rows = figures.map(({ title, unit, raft, paxos, etcd }) => {
    const ratios = [raft, paxos].map((value) => (value / etcd).toFixed(2));
    return `| ${[title, unit, ...[raft, paxos, etcd].map(rounded), ...ratios].join(' | ')} |\n`;
  });
  return `| | unit | Raft | Multi-Paxos | etcd | Raft : etcd | Multi-Paxos : etcd |\n|---|---|--:|--:|--:|--:|--:|\n${rows.join('')}`;
}

/** In pixels. */
const PICTURE = { width: 860, top: 48, row: 24, equalAt: 560, doubling: 60 } as const;

/** An SVG with one bar a figure, on a logarithmic scale: to the right where Synod on Raft is better, to the left where etcd is. */
export function barPicture(figures: readonly ComparedFigure[]): string {
  const { width, top, row, equalAt, doubling } = PICTURE;
  const shown = figures.filter(({ isInPicture }) => isInPicture);
  const height = top + row * shown.length + 8;
  const bars = shown.flatMap(({ title, unit, raft, etcd }, at) => {
    const gain = unit === '/s' ? raft / etcd : etcd / raft;
    const length = Math.round(Math.abs(Math.log2(gain)) * doubling);
    const y = top + row * at;
    const [x, colour, labelX] =
      gain >= 1
        ? [equalAt, '#0072b2', equalAt + length + 6]
        : [equalAt - length, '#d55e00', equalAt - length - 40];
    return [
      `<text x="12" y="${y + 13}">${title}</text>`,
      `<rect x="${x}" y="${y}" width="${length}" height="16" fill="${colour}"/>`,
      `<text x="${labelX}" y="${y + 13}">${Math.max(gain, 1 / gain).toFixed(1)} ×</text>`,
    ];
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="13">`,
    '<title>Synod on Raft beside etcd 3.7</title>',
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    `<text x="${equalAt - 8}" y="28" text-anchor="end" font-weight="bold">etcd 3.7 is better</text>`,
    `<text x="${equalAt + 8}" y="28" font-weight="bold">Synod is better</text>`,
    ...bars,
    `<path d="M${equalAt} 14V${height - 8}" stroke="#000"/>`,
    '</svg>\n',
  ].join('\n');
}
