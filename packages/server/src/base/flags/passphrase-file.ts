/** Reads a file with a key: one passphrase a line, however the editor saved it. */

import { hash } from 'node:crypto';
import { resolve } from 'node:path';
import { textOfFile } from '@synod/network/files/file-text.ts';
import type { GivenValue } from './flag-table.ts';
import { invalid } from './flag-values.ts';

/** The key is derived without stretching, so a passphrase must be too long to guess. */
const PASSPHRASE_LENGTH_MIN = 32;
const PRIVATE_KEY = /^-----BEGIN .*PRIVATE KEY[\s\S]*?^-----END .*/gm;

/** Armour, a rule, a comment, a heading, or a public key of SSH or age. */
export function isPublicLine(line: string): boolean {
  return /^([-=*]{4}|\/\/ |; |(ssh|ecdsa|sk)-\S+ AAAA|age1[a-z\d]{58}$)| .*:$/.test(line);
}

/**
 * The first passphrase encrypts, and each one decrypts. Public lines stay in the list, because earlier releases encrypted with them.
 * None if no file is given. @throws ConfigFailure
 */
export function passphrasesIn(
  given: GivenValue,
  sources: { readFile(path: string): string | Uint8Array; readonly workingDirectory: string },
): string[] {
  if (given.text === '') return [];
  let text: string;
  try {
    text = textOfFile(Buffer.from(sources.readFile(resolve(sources.workingDirectory, given.text)))) ?? '';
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
  // A private key is secret only as a whole.
  const passphrases = lines
    .join('\n')
    .replace(PRIVATE_KEY, (key) => `${hash('sha256', key)}\n${key}`)
    .split('\n');
  // Nothing after the armour of a public key is secret.
  const first = passphrases.find((line) => !isPublicLine(line) || /^-+ ?BEGIN /.test(line));
  return first === undefined || first === passphrases[0] ? passphrases : [first, ...passphrases];
}
