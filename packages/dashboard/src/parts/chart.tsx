/** A chart over time with one line for each member. Its legend shows the latest values, or those under the pointer. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { useScheme } from '../page/colour-scheme.ts';
import type { QuantityText } from '../text/quantities.ts';

const HEIGHT = 140;
const SERIES_COLOURS = 7;
const POWERS_OF_TWO = Array.from({ length: 44 }, (_, power) => 2 ** power);

interface ChartProps {
  readonly title: string;
  readonly text: QuantityText;
  /** Whether the axis steps in powers of two. */
  readonly isBinary?: boolean;
  readonly names: readonly string[];
  readonly unixSeconds: number[];
  /** For each name a value for each time. Null is a gap. */
  readonly lines: (number | null)[][];
}

export function Chart(props: ChartProps) {
  const { title, text, names, unixSeconds, lines } = props;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [pointed, setPointed] = useState<number>();
  const scheme = useScheme();
  useLayoutEffect(() => {
    const element = box.current!;
    const made = new uPlot(optionsOf(props, element, setPointed), [unixSeconds, ...lines], element);
    const resizing = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
    resizing.observe(element);
    plot.current = made;
    return () => {
      resizing.disconnect();
      made.destroy();
    };
  }, [scheme, names.length]);
  useLayoutEffect(() => plot.current?.setData([unixSeconds, ...lines]), [unixSeconds, lines]);
  // A member may not have taken the latest sample yet.
  const shownOf = (line: (number | null)[]) =>
    pointed === undefined ? (line.at(-1) ?? line.at(-2)) : line[pointed];
  return (
    <figure class="card chart">
      <figcaption>
        <h3>{title}</h3>
        {pointed !== undefined && <small class="muted">{clockText(unixSeconds[pointed] ?? 0)}</small>}
      </figcaption>
      <div class="plot" ref={box} aria-hidden="true" />
      <ul class="legend">
        {names.map((name, at) => (
          <li>
            <Swatch at={at} />
            <span class="muted">{name}</span> {text(shownOf(lines[at]!) ?? undefined)}
          </li>
        ))}
      </ul>
    </figure>
  );
}

export function Swatch({ at }: { readonly at: number }) {
  return <span class="swatch" style={{ background: seriesColour(at) }} />;
}

function optionsOf(
  { text, names, isBinary }: ChartProps,
  element: HTMLElement,
  onPoint: (at: number | undefined) => void,
): uPlot.Options {
  // A canvas knows no variables, so the browser resolves them on an element.
  const resolved = (colour: string): string => {
    element.style.color = colour;
    return getComputedStyle(element).color;
  };
  // One tint for all lines, because several colours would add up to grey.
  const fill = resolved(`color-mix(in srgb, var(--accent) ${9 / names.length}%, transparent)`);
  const axis = {
    stroke: resolved('var(--muted)'),
    font: `11px ${getComputedStyle(element).fontFamily}`,
    ticks: { show: false },
  };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [10, 16, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, sync: { key: 'members' } },
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? undefined)] },
    scales: { y: { range: (_plot, _least, most) => [0, most * 1.15 || 1] } },
    axes: [
      {
        ...axis,
        size: 24,
        space: 48,
        incrs: [60, 120, 300, 600, 900, 1800],
        grid: { show: false },
        values: (_plot, times) => times.map((time) => clockText(time).slice(0, 5)),
      },
      {
        ...axis,
        ...(isBinary && { incrs: POWERS_OF_TWO }),
        size: 56,
        space: 24,
        grid: { stroke: resolved('var(--line)'), width: 1 },
        values: (_plot, values) => values.map(text),
      },
    ],
    series: [
      {},
      ...names.map((_, at) => {
        const stroke = resolved(seriesColour(at));
        return {
          stroke,
          fill,
          width: 1.5,
          points: { show: false, size: 4, fill: stroke, filter: loneValues },
        };
      }),
    ],
  };
}

/** A value between two gaps makes no line, so it gets a dot. */
function loneValues({ data }: uPlot, series: number): number[] {
  const exists = (at: number): boolean => typeof data[series]![at] === 'number';
  return [...data[0].keys()].filter((at) => exists(at) && !exists(at - 1) && !exists(at + 1));
}

const seriesColour = (at: number): string => `var(--series-${(at % SERIES_COLOURS) + 1})`;
const clockText = (unixSeconds: number): string => new Date(unixSeconds * 1000).toTimeString().slice(0, 8);
