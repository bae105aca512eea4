/** Reads the moment of an undo as people write it, and describes the one that was found. */
import type { UndoKind, UndoMoment, UndoPlace, UndoSubject } from '../../host/contract/undo.ts';
import { badArguments } from '../../terminal/commands/command-failure.ts';

const UNITS: readonly (readonly [RegExp, milliseconds: number])[] = [
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
  [/^(w|weeks?)$/, 604_800_000],
];
/** The user's clock may be this far ahead of the cluster's. */
const SKEW_MS = 5_000;
const AGE_PART = /(\d{1,9}(?:\.\d+)?) ?([a-z]+) ?/gy;
const TIME =
  /^(?:(\d{4}-\d\d-\d\d|today|yesterday)(?:[t ]|$))?(?:(\d\d?)(:\d\d(?::\d\d(?:[.,]\d+)?)?) ?(z|utc|[+-]\d\d:?\d\d)?)?$/;

/** A time without a zone is local. @throws CommandFailure */
export function undoMomentOf(given: string, nowMs: number): UndoMoment {
  const text = given.trim().toLowerCase();
  if (/^\d{1,15}$/.test(text)) return { position: Number(text) };
  const ageMs = ageMsOf(text.replace(/ ago$/, ''));
  const timeMs = Math.floor(Number.isNaN(ageMs) ? timeMsOf(text, nowMs) : nowMs - ageMs);
  if (text === '' || !(timeMs >= 0))
    throw badArguments(
      `${JSON.stringify(given)} is no moment: give an age ("10m ago"), a time (14:30, "yesterday 9:00", 2027-03-01T12:00Z) or a revision`,
    );
  if (timeMs > nowMs + SKEW_MS)
    throw badArguments(`${new Date(timeMs).toISOString()} is in the future: add a day or a time zone`);
  return { timeMs };
}

/** @throws CommandFailure if the position is in the future */
export async function locate(
  { counter }: UndoKind,
  subject: UndoSubject,
  moment: UndoMoment,
): Promise<UndoPlace> {
  const place = await subject.locate(moment);
  if ((moment.position ?? 0) > place.now)
    throw badArguments(
      `a plain number is a ${counter}, and the latest is ${place.now}. For an age, add a unit: 10m`,
    );
  return place;
}

export function momentText({ counter }: UndoKind, { timeMs, position }: UndoMoment): string {
  return timeMs === undefined
    ? `${counter} ${position}`
    : `${new Date(timeMs).toISOString()} (${counter} ${position})`;
}

function ageMsOf(text: string): number {
  let ageMs = text.replace(AGE_PART, '') === '' ? 0 : Number.NaN;
  for (const [, count, unit = ''] of text.matchAll(AGE_PART))
    ageMs += Number(count) * (UNITS.find(([names]) => names.test(unit))?.[1] ?? Number.NaN);
  return ageMs;
}

function timeMsOf(text: string, nowMs: number): number {
  const [isTime, word = 'today', hours = '0', rest = ':00', zone = ''] = TIME.exec(text) ?? [];
  const local = new Date(
    nowMs - new Date(nowMs).getTimezoneOffset() * 60_000 - (word === 'yesterday' ? 86_400_000 : 0),
  );
  const day = word.endsWith('day') ? local.toISOString().slice(0, 10) : word;
  // Date takes 30 February for a day in March.
  if (!isTime || !new Date(day).toJSON()?.startsWith(day)) return Number.NaN;
  return Date.parse(`${day}T${hours.padStart(2, '0')}${rest.replace(',', '.')}${zone.replace(/z|utc/, 'Z')}`);
}
