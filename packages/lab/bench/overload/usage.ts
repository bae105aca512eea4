/** What a member takes of its machine, from Linux's /proc and from its directory. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { ownBytes } from '../../harness/server-usage.ts';

export const MIB = 2 ** 20;

/** With its workers. 0 if it has ended. */
export function privateMib(processId: number): number {
  return sumOverFamily(processId, ownBytes) / MIB;
}

export function descriptors(processId: number): number {
  return sumOverFamily(processId, (id) => readdirSync(`/proc/${id}/fd`).length);
}

function sumOverFamily(processId: number, measure: (processId: number) => number): number {
  let sum = 0;
  try {
    sum += measure(processId);
    const children = readFileSync(`/proc/${processId}/task/${processId}/children`, 'utf8');
    for (const child of children.match(/\d+/g) ?? []) sum += measure(Number(child));
  } catch {
    // A process has ended meanwhile.
  }
  return sum;
}

/** Allocated blocks. `du` also fails for a file that goes while it counts, so only its output matters. */
export function diskMib(directory: string, excluded: readonly string[] = []): Promise<number> {
  const words = ['-sk', ...excluded.map((pattern) => `--exclude=${pattern}`), directory];
  return new Promise((resolve) =>
    execFile('du', words, (_, said) => resolve(Number.parseInt(said, 10) / 1024)),
  );
}

/** Markdown, padded so that it reads well in a terminal too. */
export function table(rows: readonly (readonly string[])[]): string {
  const widths = rows[0]!.map((_, at) => Math.max(...rows.map((row) => row[at]?.length ?? 0)));
  const line = (row: readonly string[]): string =>
    `| ${widths.map((width, at) => (row[at] ?? '').padEnd(width)).join(' | ')} |\n`;
  return [rows[0]!, widths.map((width) => '-'.repeat(width)), ...rows.slice(1)].map(line).join('');
}
