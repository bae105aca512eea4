/** Words and command lines in a unit of systemd. */
import { realpathSync } from 'node:fs';

/** Node, and the file of the command that runs. */
export function ownProgram(): [node: string, file: string] {
  return [process.execPath, realpathSync(process.argv[1]!)];
}

/** systemd takes JSON's escapes in quotation marks, and gives % a meaning of its own. */
export function unitWord(text: string): string {
  return /^[\w./=:,@+-]+$/.test(text) ? text : JSON.stringify(text).replaceAll('%', '%%');
}

export function commandText(words: readonly string[]): string {
  return words.map((word) => unitWord(word).replaceAll('$', '$$$$')).join(' ');
}

/** Reads what `commandText` writes. */
export function commandWords(text: string): string[] {
  return (text.match(/"(?:[^"\\]|\\.)*"|\S+/g) ?? []).map((word) =>
    (word.startsWith('"') ? JSON.parse(word) : word).replaceAll('%%', '%').replaceAll('$$', '$'),
  );
}
