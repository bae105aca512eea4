/**
 * Turns any spelling of a flag's size or duration into a plain one: a whole number, or a duration in Go's format. Readers see only
 * that. Settings are stored and compared in it too, because members of earlier releases read nothing else.
 */

import {
  DURATION_FORM,
  exactDurationText,
  parseDuration,
  parseGoDuration,
  parseWholeUnits,
} from '../values/durations.ts';
import { parseWholeNumber, type Warn } from '../values/numbers.ts';
import { parseSize, SIZE_FORM } from '../values/sizes.ts';
import type { FlagKind, GivenValue, WorkingFlag } from './flag-table.ts';
import { invalid } from './flag-values.ts';

const FORMS: Partial<Record<FlagKind, string>> = {
  size: SIZE_FORM,
  duration: DURATION_FORM,
  milliseconds: 'a whole number of milliseconds, or a duration such as 1s',
  seconds: 'a whole number of seconds, or a duration such as 5m',
};

/** @throws ConfigFailure */
export function plainValue(flag: WorkingFlag, given: GivenValue): GivenValue {
  return { ...given, text: plainText(flag, given.text) ?? invalid(given, `it must be ${FORMS[flag.kind]}`) };
}

/** A text that is plain already stays as it is. Undefined: it is not of the flag's kind. */
export function plainText(flag: WorkingFlag, text: string, warn?: Warn): string | undefined {
  const { kind, ownForms, durationsAt } = flag;
  if (durationsAt !== undefined) return text.replace(durationsAt, (one) => plainDuration(one, warn) ?? one);
  if (FORMS[kind] === undefined || text === '') return text;
  if (ownForms?.test(text.trim())) return text.trim();
  // As in etcd, a duration may be negative.
  if (kind === 'duration')
    return parseGoDuration(text.trim().replace(/^-/, '')) === undefined ? plainDuration(text, warn) : text;
  const whole = ownForms === undefined ? parseWholeNumber(text.trim()) : undefined;
  if (whole !== undefined) {
    if (/^\s*0\d/.test(text) && whole !== Number(text))
      warn?.(`${text} is an octal number. Write ${whole}, as it is read here, or leave out the first 0`);
    return text;
  }
  const count =
    kind === 'size' ? parseSize(text, { warn }) : parseWholeUnits(text, kind === 'seconds' ? 1000 : 1, warn);
  return count?.toString();
}

function plainDuration(text: string, warn: Warn | undefined): string | undefined {
  if (parseGoDuration(text) !== undefined) return text;
  const milliseconds = parseDuration(text, { warn });
  return milliseconds === undefined ? undefined : exactDurationText(milliseconds);
}
