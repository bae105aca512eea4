/** Lays out help texts for a terminal of 100 columns. */

export const HELP_COLUMNS = 100;

/** Joins the lines of a text and wraps them again. */
export function paragraph(text: string, columns: number = HELP_COLUMNS): string {
  return wrap(text, columns).join('\n');
}

/** Names on the left, meanings on the right. A name that is too long gets its own line. */
export function definitions(
  rows: readonly (readonly [name: string, meaning: string])[],
  nameColumns: number,
): string {
  const indent = ' '.repeat(nameColumns);
  return rows
    .map(([name, meaning]) => {
      const lines = wrap(meaning, HELP_COLUMNS - nameColumns).map((line) => indent + line);
      if (name.length >= nameColumns) return [name, ...lines].join('\n');
      return [name + lines[0]!.slice(name.length), ...lines.slice(1)].join('\n');
    })
    .join('\n');
}

export function examplesText(...commands: string[]): string {
  return `\nExamples:\n${commands.map((command) => `  ${command}`).join('\n')}`;
}

function wrap(text: string, columns: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(/\s+/)) {
    const line = lines.at(-1);
    if (line === undefined || line.length + 1 + word.length > columns) lines.push(word);
    else lines[lines.length - 1] = `${line} ${word}`;
  }
  return lines;
}

/** A line for each row, with the cells in aligned columns. */
export function alignedRows(rows: readonly (readonly string[])[]): string[] {
  const widths: number[] = [];
  for (const row of rows)
    for (const [at, cell] of row.entries()) widths[at] = Math.max(widths[at] ?? 0, cell.length);
  return rows.map((row) =>
    row
      .map((cell, at) => cell.padEnd(widths[at] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}

export function alignedText(rows: readonly (readonly string[])[]): string {
  return alignedRows(rows)
    .map((line) => `${line}\n`)
    .join('');
}

/** A member's name must not control the terminal. */
export function printable(text: string): string {
  return text.replace(/\p{C}/gu, '?');
}

/** Quotes a word of a command that a user or a shell will run. */
export function shellWord(text: string): string {
  return /^[\w.,:/@%+=-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
