/** The table of the links between members, and the reasons for the leaders, as `synod health` and the dashboard show them. */
import { countText, listText, millisecondsText, UNKNOWN } from '../text/quantities.ts';
import type { HealthVerdict, MemberVerdict } from './verdict.ts';

export const BROKEN = 'broken';

/** The columns after a member's name: titles, and the text of each cell. */
export function networkFigures(
  members: readonly MemberVerdict[],
): (readonly [title: string, text: (member: MemberVerdict) => string])[] {
  const timeout = ({ raisedElectionTimeoutMs: ms, rank }: MemberVerdict): string =>
    ms !== undefined ? `raised to ${millisecondsText(ms)}` : rank === undefined ? UNKNOWN : 'as configured';
  const isAnyRaised = members.some(({ raisedElectionTimeoutMs }) => raisedElectionTimeoutMs !== undefined);
  return [
    ['Rank', ({ rank }) => countText(rank)],
    ...members.map(
      ({ name }) =>
        [
          `To ${name}`,
          ({ brokenTo, roundTripsMs }: MemberVerdict) =>
            brokenTo.includes(name)
              ? BROKEN
              : millisecondsText(new Map(Object.entries(roundTripsMs)).get(name)),
        ] as const,
    ),
    ...(isAnyRaised ? [['Election timeout', timeout] as const] : []),
  ];
}

/** One line for all groups that have the same leader for the same reason. */
export function leaderReasons({ groups }: HealthVerdict): string[] {
  const reasons = new Set(groups.flatMap(({ whyLeader }) => whyLeader ?? []));
  return [...reasons].map((reason) => {
    const names = groups.filter(({ whyLeader }) => whyLeader === reason).map(({ name }) => name);
    return `${names.length === 1 ? 'Group' : 'Groups'} ${listText(names)}: ${reason}`;
  });
}
