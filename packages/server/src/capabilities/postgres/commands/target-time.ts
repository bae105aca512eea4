/** Reads `--to-time` as ISO 8601, PostgreSQL's log, psql and pg_waldump write it. */

/** Without a zone, members would read the time differently. */
const FORM =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?:(:\d\d)(?:\.(\d+))?)? ?(?:Z|UTC|GMT|([+-]\d\d)(?::?(\d\d))?)$/i;

/** Since 1970, and as exact as PostgreSQL's times of commits. @throws Error */
export function microsecondsOf(text: string): number {
  const [, day = '', clock, seconds = '', fraction = '', zoneHours = '+00', zoneMinutes = '00'] =
    FORM.exec(text.trim()) ?? [];
  const wholeMs = Date.parse(`${day}T${clock}${seconds}${zoneHours}:${zoneMinutes}`);
  if (Number.isNaN(wholeMs))
    throw new Error(`--to-time must be a time with a zone, such as 2027-01-04T09:30:00Z (it is ${text})`);
  // Date takes 30 February for a day in March.
  if (!new Date(day).toISOString().startsWith(day)) throw new Error(`--to-time: there is no day ${day}`);
  return wholeMs * 1000 + Number(fraction.padEnd(6, '0').slice(0, 6));
}
