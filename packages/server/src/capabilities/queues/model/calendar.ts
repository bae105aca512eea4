/** When recurring jobs are due, and the job of each due time. A schedule is stored as JSON, so its fields are part of the format. */
import type { RecurringSchedule } from '@synod/client/queue-messages.ts';
import type { Calendar } from '@synod/coordination/queues/recurring-jobs.ts';
import { Cron } from 'croner';
import { decodeContent, encodeContent, messageIdOfJob } from './message-content.ts';

/** A pattern takes half a millisecond to evaluate, and many recurring jobs share their pattern and their due time. */
const KNOWN = new Map<string, number | undefined>();
const KNOWN_MAX = 10_000;

/**
 * The first due time after a moment. Undefined: there is none.
 * @param startMs a period counts from it @throws Error if the pattern or the time zone is wrong
 */
export function nextDueMs(
  { Pattern = '', TimeZone = 'UTC', EverySeconds }: RecurringSchedule,
  afterMs: number,
  startMs = afterMs,
): number | undefined {
  if (EverySeconds !== undefined) {
    const everyMs = EverySeconds * 1000;
    return startMs + (Math.floor((afterMs - startMs) / everyMs) + 1) * everyMs;
  }
  const secondMs = afterMs - (afterMs % 1000);
  const key = JSON.stringify([secondMs, TimeZone, Pattern]);
  if (KNOWN.size === KNOWN_MAX) KNOWN.clear();
  if (!KNOWN.has(key))
    KNOWN.set(key, new Cron(Pattern, { timezone: TimeZone }).nextRun(new Date(secondMs))?.getTime());
  return KNOWN.get(key);
}

export function calendarAt(sentMs: number): Calendar {
  return {
    nextAfter({ schedule, dueMs }, afterMs) {
      try {
        return nextDueMs(JSON.parse(schedule), afterMs, dueMs);
      } catch {
        return 'unreadable';
      }
    },
    jobOf({ job, dueMs }, queue) {
      const id = `${job.id}@${new Date(dueMs).toISOString()}`;
      const fields = decodeContent(job.message.content);
      const deduplicationId = fields.deduplicationId && id;
      const content = encodeContent(messageIdOfJob(queue, id), { ...fields, sentMs, deduplicationId });
      return { ...job, id, sentMs, message: { ...job.message, content } };
    },
  };
}
