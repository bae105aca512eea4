/** Reads and writes moments. docs/reference/values.md has the grammar. */

import { parseDuration } from './durations.ts';
import { type Warn, withPlainSigns } from './numbers.ts';
import { offsetMsAt, offsetMsNamed, offsetMsOf, offsetsNear } from './time-zones.ts';

export const MOMENT_FORM =
  'an age ("10m ago", "40 days ago") or a time (14:30, "yesterday 9:00", 2027-03-01T12:00Z)';

export interface ParsedMoment {
  /** Since 1970, whole. */
  readonly timeMs: number;
  /** The same, as exact as PostgreSQL's times of commits. */
  readonly microseconds: number;
  /** The text names this moment on any machine and at any time. */
  readonly isAbsolute: boolean;
}

export interface MomentPlace {
  readonly nowMs: number;
  /** Of a time without a zone. Default: that of this process. */
  readonly zone?: string | undefined;
  readonly warn?: Warn | undefined;
}

const DAY_MS = 86_400_000;
/** Date ends in the year 275760, but its texts have four digits only before 10000. */
const TIME_MS_MAX = Date.UTC(9999, 11, 30);
const MONTHS = 'jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec';
const WEEKDAYS = 'sun|mon|tue|wed|thu|fri|sat';

/** As in the id of a backup. */
const COMPACT = /^(\d{4})(\d\d)(\d\d)t(\d\d)(\d\d)(\d\d(?:\.\d+)?z)(?:-[\da-f]+)?$/;
const NAMED_DAY = new RegExp(
  String.raw`^(?:(${WEEKDAYS})[a-z]*,? )?(?:(\d\d?) )?(${MONTHS})[a-z]*(?: (\d\d?))?,?( .*?)?? (\d{4})(?:,| at)?( .*)?$`,
);
const DAY = String.raw`(?<day>\d{4}-\d\d-\d\d|today|yesterday)`;
const CLOCK = String.raw`(?<hours>\d\d?)(?::|(?<=t\d\d)(?=[z+-]))(?<minutes>[0-5]\d)?(?<!:)(?::(?<seconds>\d\d)(?:[.,](?<fraction>\d+))?)?(?: ?(?<half>[ap]m))?`;
/** Go writes an abbreviation after the offset, and JavaScript GMT before it. */
const ZONE = String.raw`(?:gmt(?=.\d{4}))?(?<offset>[+-](?:[01]\d|2[0-3])(?::?[0-5]\d)?)(?: [a-z]{3,5})?|(?<abbreviation>z|[a-z]{2,5})`;
const TIME = new RegExp(`^(?:${DAY}(?:[t ]|(?=z?$)))?(?:${CLOCK})?(?: ?(?:${ZONE}))?$`);
const TIME_OR_INTERVAL = /^([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d+)?$/;

/** Returns the moment, or a sentence on what is wrong with the text. */
export function parseMoment(given: string, place: MomentPlace): ParsedMoment | string {
  // Synod and JavaScript explain a moment in brackets behind it.
  const text = withPlainSigns(given)
    .toLowerCase()
    .replace(/ \([^()]*\)$/, '');
  const moment = sinceEpoch(text) ?? timeOf(text, place) ?? ageOf(text, place);
  if (moment !== undefined && /\d\s?M\b/.test(given))
    place.warn?.('M has two meanings. Write min, as it is read here, or days for a month');
  if (TIME_OR_INTERVAL.test(text))
    place.warn?.(`${text} has two meanings. Write "today ${text}", as it is read here, or "${text} ago"`);
  if (typeof moment === 'string') return `${JSON.stringify(given)} ${moment}`;
  if (moment !== undefined && moment.timeMs >= 0 && moment.timeMs <= TIME_MS_MAX) return moment;
  return `${JSON.stringify(given)} is no moment: give ${MOMENT_FORM}`;
}

/** In RFC 3339's form. Default: UTC. */
export function timeText(timeMs: number, offsetMs = 0): string {
  const offset = `${offsetMs < 0 ? '-' : '+'}${new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)}`;
  return new Date(timeMs + offsetMs).toISOString().replace(/(\.000)?Z/, offsetMs === 0 ? 'Z' : offset);
}

/** The local time, and UTC if that differs. */
export function localTimeText(timeMs: number): string {
  const offsetMs = offsetMsAt(timeMs, undefined);
  return timeText(timeMs, offsetMs) + (offsetMs === 0 ? '' : ` (${timeText(timeMs)})`);
}

function momentAt(wholeMs: number, fraction: string, isAbsolute: boolean): ParsedMoment {
  const microseconds = Number(fraction.padEnd(6, '0').slice(0, 6));
  const timeMs = wholeMs + Math.floor(microseconds / 1000);
  return { timeMs, microseconds: wholeMs * 1000 + microseconds, isAbsolute };
}

function sinceEpoch(text: string): ParsedMoment | undefined {
  const [, seconds, fraction = ''] = /^@(\d+)(?:[.,](\d+))?$/.exec(text) ?? [];
  return seconds === undefined ? undefined : momentAt(1000 * Number(seconds), fraction, true);
}

function ageOf(text: string, { nowMs, warn }: MomentPlace): ParsedMoment | undefined {
  const ageMs = text === '0' ? undefined : parseDuration(text.replace(/ ago$/, ''), { warn });
  return ageMs === undefined ? undefined : momentAt(Math.floor(nowMs - ageMs), '', false);
}

/** A text is the end of a sentence on what is wrong. Undefined: it has no form of a time. */
function timeOf(text: string, place: MomentPlace): ParsedMoment | string | undefined {
  const { weekday, iso } = inIsoOrder(text);
  const parts = TIME.exec(iso)?.groups;
  if (parts === undefined || (parts['day'] ?? parts['hours']) === undefined) return undefined;
  const { day: word = 'today', hours = '0', minutes = '00', seconds = '00', fraction = '' } = parts;
  const { half, offset, abbreviation } = parts;
  if (abbreviation === 'ago' || (half !== undefined && Number(hours) > 12)) return undefined;
  const todayMs = place.nowMs + offsetMsAt(place.nowMs, place.zone);
  const isRelative = word.endsWith('day');
  const day = isRelative ? timeText(todayMs - (word === 'today' ? 0 : DAY_MS)).slice(0, 10) : word;
  // Date takes 30 February for a day in March.
  if (!new Date(day).toJSON()?.startsWith(day)) return `is no moment: there is no day ${day}`;
  if (weekday !== undefined && weekday !== WEEKDAYS.split('|')[new Date(day).getUTCDay()])
    return `is no moment: ${day} is another day of the week. Correct the one or the other`;
  const hour = half === undefined ? hours : String((Number(hours) % 12) + (half === 'pm' ? 12 : 0));
  const clockMs = Date.parse(`${day}T${hour.padStart(2, '0')}:${minutes}:${seconds}Z`);
  if (Number.isNaN(clockMs)) return undefined;
  const offsetMs =
    offset === undefined ? zoneOffsetMs(clockMs, abbreviation?.toUpperCase(), place) : offsetMsOf(offset);
  if (typeof offsetMs === 'string') return offsetMs;
  return momentAt(clockMs - offsetMs, fraction, !isRelative && (offset ?? abbreviation) !== undefined);
}

/** Turns `Wed Jan 6 12:00:00 UTC 2027`, `Wed, 06 Jan 2027 12:00:00 +0000` and their like into `2027-01-06 12:00:00 …`. */
function inIsoOrder(text: string): { readonly weekday?: string | undefined; readonly iso: string } {
  const [, weekday, before, name, after, middle = '', year, end = ''] = NAMED_DAY.exec(text) ?? [];
  if (name === undefined || (before === undefined) === (after === undefined))
    return { iso: text.replace(COMPACT, '$1-$2-$3t$4:$5:$6') };
  const [month, day] = [MONTHS.indexOf(name) / 4 + 1, before ?? after].map((n) => `${n}`.padStart(2, '0'));
  return { weekday, iso: `${year}-${month}-${day}${middle}${end}` };
}

/** @param clockMs what the clock shows, counted as if it were UTC */
function zoneOffsetMs(
  clockMs: number,
  abbreviation: string | undefined,
  { zone, warn }: MomentPlace,
): number | string {
  if (/^(Z|UTC?|GMT)$/.test(abbreviation ?? '')) return 0;
  const near = offsetsNear(clockMs, zone);
  const fitting = near.filter((offsetMs) => offsetMsAt(clockMs - offsetMs, zone) === offsetMs);
  if (abbreviation !== undefined) {
    const named = offsetMsNamed(abbreviation, zone);
    if (named !== undefined && fitting.includes(named)) return named;
    return `has the abbreviation ${abbreviation}, which is not the local one at that time, and zones share abbreviations. Replace it by its offset, such as +09:00`;
  }
  if (fitting.length === 1) return fitting[0]!;
  const [read, other] = near.map((offsetMs) => timeText(clockMs - offsetMs, offsetMs));
  warn?.(
    `a change of the clocks ${fitting.length === 0 ? 'skips' : 'repeats'} this time. Write ${read}, as it is read here, or ${other}`,
  );
  return near[0]!;
}
