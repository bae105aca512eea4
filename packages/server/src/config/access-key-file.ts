/** Reads `--access-key-file`: one passphrase a line, however the editor saved it. */

import { resolve } from 'node:path';
import { textOfFile } from '@synod/network/files/file-text.ts';
import { invalid } from '../flags/flag-values.ts';
import type { ConfigSources } from './config-sources.ts';
import type { Values } from './values.ts';

/** The key is derived without stretching, so a passphrase must be too long to guess. */
const PASSPHRASE_LENGTH_MIN = 32;

export function accessKeyPassphrases(
  values: Values,
  { readFile, workingDirectory }: ConfigSources,
): string[] {
  const given = values.of('access-key-file');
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
