/** When a stored schedule is due, for those who do not run it. */
import { Cron } from 'croner';

/** @param stored the pattern, a space and the time zone. Undefined: it is never due again, or is no pattern. */
export function nextDueMs(stored: string, afterMs: number): number | undefined {
  const space = stored.lastIndexOf(' ');
  try {
    const cron = new Cron(stored.slice(0, space), { timezone: stored.slice(space + 1) });
    return cron.nextRun(new Date(afterMs))?.getTime();
  } catch {
    return undefined;
  }
}
