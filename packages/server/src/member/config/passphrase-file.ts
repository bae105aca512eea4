/** Reads a file with a key: one passphrase a line, however the editor saved it. */

import { resolve } from 'node:path';
import { textOfFile } from '@synod/network/files/file-text.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { invalid } from '../../base/flags/flag-values.ts';
import type { ConfigSources } from './config-sources.ts';

/** The key is derived without stretching, so a passphrase must be too long to guess. */
const PASSPHRASE_LENGTH_MIN = 32;

/** None if no file is given. @throws ConfigFailure */
export function passphrasesIn(
  given: GivenValue,
  { readFile, workingDirectory }: Pick<ConfigSources, 'readFile' | 'workingDirectory'>,
): string[] {
  if (given.text === '') return [];
  let text: string;
  try {
    text = textOfFile(Buffer.from(readFile(resolve(workingDirectory, given.text)))) ?? '';
  } catch (error) {
    invalid(given, `the file cannot be read (${(error as Error).message})`);
  }
  const lines = text
    .split(/[\r\n]/)
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'));
  if (lines.length === 0 || lines.some(({ length }) => length < PASSPHRASE_LENGTH_MIN))
    invalid(
      given,
      `the file must have lines of at least ${PASSPHRASE_LENGTH_MIN} random characters, as \`openssl rand -hex 32\` prints them`,
    );
  return lines;
}
