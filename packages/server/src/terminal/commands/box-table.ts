/** A table with borders, as etcdctl draws it. */

export function boxTable(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = titles.map((title, column) =>
    Math.max(width(title), ...rows.map((row) => width(row[column]!))),
  );
  const rule = `+${widths.map((columns) => '-'.repeat(columns + 2)).join('+')}+`;
  const line = (cells: readonly string[]): string => `|${cells.map((cell) => ` ${cell} `).join('|')}|`;
  const head = line(titles.map((title, column) => centred(title.toUpperCase(), widths[column]!)));
  const body = rows.map((row) => line(row.map((cell, column) => right(cell, widths[column]!))));
  return `${[rule, head, rule, ...body, rule].join('\n')}\n`;
}

function width(text: string): number {
  return [...text].length;
}

function right(text: string, columns: number): string {
  return ' '.repeat(columns - width(text)) + text;
}

function centred(text: string, columns: number): string {
  const gap = columns - width(text);
  const before = Math.floor(gap / 2);
  return ' '.repeat(before) + text + ' '.repeat(gap - before);
}
