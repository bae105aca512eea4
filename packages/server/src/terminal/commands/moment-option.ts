/** The option `--at`: reads its moment, and says what was understood. */

import { localTimeText, type MomentPlace, parseMoment } from '../../base/values/moments.ts';
import type { Terminal } from '../process/terminal.ts';
import { badArguments } from './command-failure.ts';

/** The user's clock may be this far ahead of the cluster's. */
export const SKEW_MS = 5_000;

/** Standard output may be JSON or the content of a file, so this writes only to standard error. */
export type MomentListener = Pick<Terminal, 'error'>;

/** Returns milliseconds since 1970. @throws CommandFailure */
export function timeMsOfOption(text: string, place: MomentPlace, listener?: MomentListener): number {
  const moment = parseMoment(text, { ...place, warn: (message) => warnOfMoment(listener, message) });
  if (typeof moment === 'string') throw badArguments(moment);
  listener?.error(`--at is ${localTimeText(moment.timeMs)}.\n`);
  return moment.timeMs;
}

export function warnOfMoment(listener: MomentListener | undefined, message: string): void {
  listener?.error(`Warning: --at: ${message}.\n`);
}
