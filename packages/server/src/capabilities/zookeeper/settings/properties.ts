/** Reads Java's properties files: a name and a value a line, comments, and lines that go on behind a backslash. */

export function* propertiesOf(text: string): Generator<readonly [name: string, value: string]> {
  let begun = '';
  for (const part of [...text.split(/\r\n|\r|\n/), '']) {
    const line = begun + part.trimStart();
    if (/^[#!]/.test(line)) continue;
    // Two backslashes stand for one, as at the end of a folder on Windows.
    const goesOn = line.replaceAll('\\\\', '').endsWith('\\');
    begun = goesOn ? line.slice(0, -1) : '';
    const [, name, value = ''] = /^([^\s=:]+)\s*[=:]?\s*(.*?)\s*$/.exec(line) ?? [];
    if (!goesOn && name !== undefined) yield [name, unescaped(value)];
  }
}

function unescaped(value: string): string {
  return value.replace(/\\(u[\da-fA-F]{4}|.)/g, (_, escaped: string) =>
    escaped.length === 1 ? escaped : String.fromCharCode(Number.parseInt(escaped.slice(1), 16)),
  );
}
