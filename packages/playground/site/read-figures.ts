/** Takes the figures of "Raft or Paxos?" from the tables of the documents, so that each is written down once. */
import { readFileSync } from 'node:fs';
import type { FigureRow, MeasuredFigures } from '../src/pages/figures.ts';

type Cells = readonly string[];

const COMPARISON = 'operate/raft-or-paxos.md';
/** A partition that takes no longer, in election timeouts, did not interrupt the cluster. */
const UNINTERRUPTED = 0.1;

/** @throws Error if a table is missing or has other columns */
export function readFigures(): MeasuredFigures {
  return {
    rates: rowsBelow('benchmarks.md', '| unit | Raft | Multi-Paxos |')
      .filter(([name, unit]) => unit === '/s' && /^(puts|linearizable reads),/.test(name!))
      .map(([name, , raft, paxos]) => figure(name!, { raft, paxos })),
    latency: rowsBelow(COMPARISON, '| operation | asked of a | raft | paxos |').map(
      ([operation, member, raft, paxos]) => figure(`${operation} at a ${member}`, { raft, paxos }),
    ),
    failover: readFailover(),
    partitions: rowsBelow(COMPARISON, '| partition | raft: median | slowest | paxos: median | slowest |')
      .map(([name, , raft, , paxos]) => figure(name!.split(':')[0]!, { raft, paxos }))
      .filter(({ raft, paxos }) => Math.max(raft, paxos) > UNINTERRUPTED),
    idle: rowsBelow(COMPARISON, '| members | raft: messages | bytes | paxos: messages |').map(
      ([members, raft, , paxos]) => figure(`${members} members`, { raft, paxos }),
    ),
    membership: rowsBelow(
      COMPARISON,
      '| replaced | raft: ms | entries | longest gap, ms | paxos: ms | entries | longest gap, ms |',
    ).map((cells) => figure(`${cells[0]} members`, { raft: cells[3], paxos: cells[6] })),
  };
}

/** This table has a row for each protocol. */
function readFailover(): FigureRow[] {
  const rows = rowsBelow(
    COMPARISON,
    '| members | the leader | protocol | median | 99 of 100 | slowest | median, ms |',
  );
  const cases = Map.groupBy(rows, ([members, loss]) => `${members} members: ${loss}`);
  return [...cases].map(([label, pair]) => {
    const medianOf = (protocol: string): string | undefined =>
      pair.find((cells) => cells[2] === protocol)?.[6];
    return figure(label, { raft: medianOf('raft'), paxos: medianOf('paxos') });
  });
}

/** The rows of the first table whose header has these columns. */
function rowsBelow(document: string, columns: string): Cells[] {
  const lines = readFileSync(new URL(`../../../docs/${document}`, import.meta.url), 'utf8').split('\n');
  const header = lines.findIndex((line) => line.includes(columns));
  if (header < 0)
    throw new Error(`docs/${document} has no table with the columns ${columns}. Adapt read-figures.ts.`);
  const end = lines.findIndex((line, at) => at > header && !line.startsWith('|'));
  return lines.slice(header + 2, end).map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

function figure(label: string, cells: Record<'raft' | 'paxos', string | undefined>): FigureRow {
  const numberIn = (cell: string | undefined): number => {
    const value = Number(cell?.replace(/[,*]/g, ''));
    if (!(value > 0))
      throw new Error(`The row "${label}" of the documents has "${cell}" instead of a figure.`);
    return value;
  };
  return { label, raft: numberIn(cells.raft), paxos: numberIn(cells.paxos) };
}
