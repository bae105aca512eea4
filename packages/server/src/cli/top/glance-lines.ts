/** The cluster at a glance, as lines for a terminal. They have colours if standard output shows them. */

import { styleText } from 'node:util';
import { diagnose } from '@synod/dashboard/glance/diagnosis.ts';
import { type ClusterGlance, roleOf } from '@synod/dashboard/glance/glance.ts';
import { clusterFigures, MEMBER_FIGURES } from '@synod/dashboard/glance/glance-figures.ts';
import {
  type Heaviest,
  type HeaviestTable,
  heaviestTables,
  missingText,
} from '@synod/dashboard/glance/heaviest.ts';
import { countText, decimalText, UNKNOWN } from '@synod/dashboard/text/quantities.ts';
import { alignedRows, printable } from '../../terminal/process/help-layout.ts';
import { observerLines } from '../client/observer-lines.ts';

const TONE_STYLES = { good: 'green', warn: 'yellow', bad: 'red' } as const;
const ROLE_STYLES = {
  leader: 'bold',
  follower: 'reset',
  learner: 'reset',
  witness: 'reset',
  unreachable: 'red',
} as const;
const GAP = '  ';
/** The others hold numbers, which are aligned to the right. */
const TEXT_COLUMNS = 2;

const COLUMNS: typeof MEMBER_FIGURES = {
  Member: ({ name }) => name,
  Role: roleOf,
  'Req/s': ({ vitals }) => decimalText(vitals?.load?.requestsPerSecond),
  Term: ({ vitals }) => countText(vitals?.term),
  ...MEMBER_FIGURES,
  API: ({ vitals }) => vitals?.version ?? UNKNOWN,
};

export function glanceLines(glance: ClusterGlance, width: number): string[] {
  const findings = diagnose(glance).flatMap(({ tone, fact, advice }) => [
    ...filled(fact.split(' '), ' ', width).map((line) => styleText(['bold', TONE_STYLES[tone]], line)),
    ...filled(advice.split(' '), ' ', width),
  ]);
  const figures = Object.entries(clusterFigures(glance)).map(([name, value]) => `${name}: ${value}`);
  const observers = observerLines(glance.health?.observers, (titles, rows) =>
    alignedRows([titles.map((title) => title.toUpperCase()), ...rows]).map((line, at) =>
      styleText(at === 0 ? 'inverse' : 'reset', line.slice(0, width)),
    ),
  );
  const heaviest = glance.heaviest === undefined ? [] : heaviestLines(glance.heaviest, width);
  return [
    ...findings,
    '',
    ...filled(figures, GAP, width),
    '',
    ...memberTable(glance, width),
    ...observers,
    ...heaviest,
  ];
}

/** As many tables beside each other as fit. */
function heaviestLines(heaviest: Heaviest, width: number): string[] {
  const bands: string[][][] = [];
  const widthOf = (band: readonly string[][]): number =>
    band.reduce((sum, [titles]) => sum + titles!.length + GAP.length, -GAP.length);
  for (const table of heaviestTables(heaviest).filter(({ rows }) => rows.length > 0)) {
    const lines = tableLines(table, width);
    if (bands.length > 0 && widthOf([...bands.at(-1)!, lines]) <= width) bands.at(-1)!.push(lines);
    else bands.push([lines]);
  }
  const lines = bands.flatMap((band) => [
    '',
    ...Array.from({ length: Math.max(...band.map(({ length }) => length)) }, (_, row) =>
      band
        .map((table) =>
          row === 0 ? styleText('inverse', table[0]!) : (table[row] ?? ' '.repeat(table[0]!.length)),
        )
        .join(GAP)
        .trimEnd(),
    ),
  ]);
  return [...lines, ...filled(missingText(heaviest)?.split(' ') ?? [], ' ', width)];
}

/** All have one length. Names are cut so that they fit. */
function tableLines({ titles, rows }: HeaviestTable, width: number): string[] {
  const cells = [titles.map((title) => title.toUpperCase()), ...rows.map((row) => row.map(printable))];
  const [longest, ...widths] = titles.map((_, at) => Math.max(...cells.map((row) => row[at]!.length)));
  const room = Math.max(
    1,
    Math.min(
      longest!,
      widths.reduce((left, one) => left - one - GAP.length, width),
    ),
  );
  return cells.map(([name = '', ...numbers]) =>
    [
      name.length > room ? `${name.slice(0, room - 1)}…` : name.padEnd(room),
      ...numbers.map((number, at) => number.padStart(widths[at]!)),
    ].join(GAP),
  );
}

/** Leaves out the columns that do not fit. */
function memberTable(glance: ClusterGlance, width: number): string[] {
  let lines: string[] = [];
  for (const [at, [title, textOf]] of Object.entries(COLUMNS).entries()) {
    const cells = [title.toUpperCase(), ...glance.members.map((member) => printable(textOf(member, glance)))];
    const longest = Math.max(...cells.map(({ length }) => length));
    const padded = cells.map((cell) => (at < TEXT_COLUMNS ? cell.padEnd(longest) : cell.padStart(longest)));
    if (at > 0 && lines[0]!.length + GAP.length + longest > width) break;
    lines = padded.map((cell, row) => (at === 0 ? cell : lines[row] + GAP + cell));
  }
  const styles = ['inverse' as const, ...glance.members.map((member) => ROLE_STYLES[roleOf(member, glance)])];
  return lines.map((line, row) => styleText(styles[row]!, line));
}

function filled(words: readonly string[], gap: string, width: number): string[] {
  const lines: string[] = [];
  for (const word of words.map(printable)) {
    const fits = lines.length > 0 && lines.at(-1)!.length + gap.length + word.length <= width;
    lines.push(fits ? lines.pop() + gap + word : word);
  }
  return lines;
}
