/** Reads `--to-time`, and says what was understood. */
import { localTimeText, parseMoment, timeText } from '../../../base/values/moments.ts';

/** Since 1970. @throws Error */
export function microsecondsOf(text: string, nowMs: number, tell: (line: string) => void): number {
  const warn = (message: string): void => tell(`Warning: --to-time: ${message}.`);
  const moment = parseMoment(text, { nowMs, warn });
  if (typeof moment === 'string') throw new Error(`--to-time: ${moment}`);
  if (!moment.isAbsolute)
    throw new Error(
      `--to-time must be a time with a zone, so that all members restore the same. Here and now, ${text} is ${timeText(moment.timeMs)}`,
    );
  tell(`--to-time is ${localTimeText(moment.timeMs)}.`);
  if (moment.timeMs > nowMs) warn('that is in the future');
  return moment.microseconds;
}
