/** Reads the moment of an undo as people write it, and describes the one that was found. */
import { type MomentPlace, timeText } from '../../base/values/moments.ts';
import type { UndoKind, UndoMoment, UndoPlace, UndoSubject } from '../../host/contract/undo.ts';
import { badArguments } from '../../terminal/commands/command-failure.ts';
import { type MomentListener, SKEW_MS, timeMsOfOption } from '../../terminal/commands/moment-option.ts';

/** @throws CommandFailure */
export function undoMomentOf(text: string, place: MomentPlace, listener?: MomentListener): UndoMoment {
  if (/^\s*\d{1,15}\s*$/.test(text)) return { position: Number(text) };
  const timeMs = timeMsOfOption(text, place, listener);
  if (timeMs > place.nowMs + SKEW_MS)
    throw badArguments(`${timeText(timeMs)} is in the future: check the day and the time zone`);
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
      `a plain number is a ${counter}, and the latest is ${place.now}. For an age, add a unit: 10m. For seconds since 1970, put @ in front`,
    );
  return place;
}

export function momentText({ counter }: UndoKind, { timeMs, position }: UndoMoment): string {
  return timeMs === undefined
    ? `${counter} ${position}`
    : `${new Date(timeMs).toISOString()} (${counter} ${position})`;
}
