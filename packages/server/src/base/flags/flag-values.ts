/** Converts the text of flags to values. Errors name the flag or variable that the user gave. */

import { isIP } from 'node:net';
import { hostOf, socketPathOf } from '@synod/network/sockets/socket-url.ts';
import { readUrl } from '@synod/runtime/addresses/urls.ts';
import { DURATION_FORM, parseDuration } from '../values/durations.ts';
import { parseWholeNumber } from '../values/numbers.ts';
import { refuse } from './config-problem.ts';
import type { GivenValue } from './flag-table.ts';

const TRUE = new Set(['1', 't', 'T', 'TRUE', 'true', 'True']);
const FALSE = new Set(['0', 'f', 'F', 'FALSE', 'false', 'False']);

export function booleanOf({ text, origin }: GivenValue): boolean {
  if (TRUE.has(text.trim())) return true;
  if (FALSE.has(text.trim())) return false;
  invalid({ text, origin }, 'it must be true or false');
}

/** A whole number from `min` to `max`. */
export function countOf(
  { text, origin }: GivenValue,
  min: number,
  max: number = Number.MAX_SAFE_INTEGER,
): number {
  const value = wholeNumberOf({ text, origin });
  if (value < min) refuse(`${origin} must be at least ${min} (it is ${text})`);
  if (value > max) refuse(`${origin} must be at most ${max} (it is ${text})`);
  return value;
}

/** A whole number, possibly negative. */
export function wholeNumberOf({ text, origin }: GivenValue): number {
  return parseWholeNumber(text.trim()) ?? invalid({ text, origin }, 'it must be a whole number');
}

/** As in etcd, a negative duration counts as 0. */
export function durationMsOf({ text, origin }: GivenValue): number {
  const trimmed = text.trim();
  const value = parseDuration(trimmed.replace(/^-/, ''));
  if (value === undefined) invalid({ text, origin }, `it must be ${DURATION_FORM}`);
  return trimmed.startsWith('-') ? 0 : value;
}

export function choiceOf<Choice extends string>(
  given: GivenValue,
  choices: readonly Choice[],
  laterChoices: readonly string[] = [],
): Choice {
  const choice = choices.find((one) => one === given.text);
  if (choice !== undefined) return choice;
  if (laterChoices.includes(given.text)) refuse(`${given.origin} ${given.text} is not supported yet`);
  invalid(given, `it must be ${choices.join(', ').replace(/, ([^,]*)$/, ' or $1')}`);
}

export function listOf({ text }: GivenValue): string[] {
  return text.split(',').map((part) => part.trim());
}

/** Sorted and without duplicates, as etcd keeps them. */
export function urlsOf(given: GivenValue): string[] {
  const urls = listOf(given).map((text) => {
    const url = readUrl(text);
    return typeof url === 'string' ? url : invalid(given, url.problem);
  });
  return [...new Set(urls)].sort();
}

/** Addresses to listen on. The host must be an IP address, localhost or a file, not a name that needs DNS. */
export function listenUrlsOf(given: GivenValue): string[] {
  const urls = urlsOf(given);
  for (const url of urls) {
    const host = hostOf(url);
    if (socketPathOf(url) === undefined && host.toLowerCase() !== 'localhost' && isIP(host) === 0)
      refuse(`expected IP in URL for binding (${url}) in ${given.origin}`);
  }
  return urls;
}

/** As `listenUrlsOf`, for a flag that may be empty. */
export function optionalUrlsOf(given: GivenValue): string[] {
  return given.text === '' ? [] : listenUrlsOf(given);
}

/** @throws ConfigFailure */
export function invalid({ text, origin }: GivenValue, expected: string): never {
  refuse(`invalid value ${JSON.stringify(text)} for ${origin}: ${expected}`);
}

const SECRET_VARIABLE = /PASSWORD$|SECRET/;

const SLIPS: readonly (readonly [pattern: RegExp, problem: string])[] = [
  [/\r(?!\n)/, 'contains a carriage return. Save the environment file with Unix line endings.'],
  // systemd drops the blanks between a closing quotation mark and the comment.
  [
    /(^|\s)#|#\s/,
    'contains a comment, which systemd and Docker keep as part of the value. Put the comment on a line of its own.',
  ],
  [
    /^\s|\s$/,
    'begins or ends with white space, which Docker keeps as part of the value. Remove the white space.',
  ],
  [
    /^[“‘]|^["'][^"']*$|^[^"']*["'”’]$/,
    'has a quotation mark that is unpaired or typographic. Remove the quotation mark.',
  ],
];

/**
 * Removes a trailing carriage return, which files saved on Windows have, and quotation marks, which Docker leaves in place although
 * shells and systemd remove them.
 */
export function valueOfVariable(origin: string, given: string): GivenValue {
  const text = given.replace(/[\r\n]+$/, '').replace(/^(["'])(.*)\1$/s, '$2');
  const slip = SECRET_VARIABLE.test(origin) ? undefined : SLIPS.find(([pattern]) => pattern.test(text));
  return { text, origin, slip: slip && `${origin} ${slip[1]}` };
}
