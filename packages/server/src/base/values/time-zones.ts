/** The offsets and abbreviations of a time zone. A zone is a name such as `Asia/Tokyo`; undefined is that of this process. */

import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

const DAY_MS = 86_400_000;

/** Reads `+9`, `-0330` or `+05:30`. Without a sign, it is positive. */
export function offsetMsOf(text: string): number {
  const [, sign, hours, minutes = '0'] = /([+-]?)(\d\d?)(?::?(\d\d))?$/.exec(text) ?? [];
  return (sign === '-' ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes));
}

/** How far the zone's clocks are ahead of UTC at that time. @throws RangeError for an unknown zone */
export function offsetMsAt(timeMs: number, timeZone: string | undefined): number {
  if (timeZone === undefined) return -60_000 * new Date(timeMs).getTimezoneOffset();
  const shown = new Date(timeMs).toLocaleString('en', { timeZone, timeZoneName: 'longOffset' });
  return offsetMsOf(shown.split('GMT')[1] || '0');
}

/** The offsets before and after a change of the clocks near this time. Mostly there is one. */
export function offsetsNear(timeMs: number, zone: string | undefined): number[] {
  return [...new Set([offsetMsAt(timeMs - DAY_MS, zone), offsetMsAt(timeMs + DAY_MS, zone)])];
}

/**
 * The offset for which the zone has this abbreviation; undefined if it has none such. Intl lacks most abbreviations, so they come from
 * the last line of the zone's file (RFC 8536, 3.3), which has the form of TZ: `CET-1CEST,M3.5.0,M10.5.0/3`.
 */
export function offsetMsNamed(abbreviation: string, zone = process.env['TZ']): number | undefined {
  let rule = zone ?? '';
  try {
    const file = resolve('/usr/share/zoneinfo', zone?.replace(/^:/, '') ?? '/etc/localtime');
    rule = readFileSync(file, 'latin1').split('\n').at(-2) ?? '';
  } catch {
    // TZ may be the rule itself.
  }
  const [, usual, behind = '', summer, summerBehind] =
    /^([A-Z]+)([-+\d:]+)(?:([A-Z]+)([-+\d:]+)?)?/.exec(rule) ?? [];
  if (abbreviation === usual) return -offsetMsOf(behind);
  if (abbreviation !== summer) return undefined;
  return summerBehind === undefined ? 3_600_000 - offsetMsOf(behind) : -offsetMsOf(summerBehind);
}
