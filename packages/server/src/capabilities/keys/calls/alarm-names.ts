/** etcd's numbers and names of the alarms, for responses and health checks. */
import type { Alarm, AlarmKind } from '@synod/coordination';

/** Stands for all alarms in a question, and for none in a change. */
export const ANY_ALARM = 0;

const NUMBERS: Readonly<Record<AlarmKind, number>> = { noSpace: 1, corrupt: 2 };
const NAMES: Readonly<Record<AlarmKind, string>> = { noSpace: 'NOSPACE', corrupt: 'CORRUPT' };

export function alarmNumber(kind: AlarmKind): number {
  return NUMBERS[kind];
}

export function alarmName(kind: AlarmKind): string {
  return NAMES[kind];
}

/** @returns undefined if there is no such alarm */
export function alarmKindOf(number: number): AlarmKind | undefined {
  if (number === NUMBERS.noSpace) return 'noSpace';
  return number === NUMBERS.corrupt ? 'corrupt' : undefined;
}

/** An alarm as one of the errors in a member's status. */
export function alarmText({ member, kind }: Alarm): string {
  return `memberID:${BigInt(`0x${member}`)} alarm:${NAMES[kind]}`;
}
