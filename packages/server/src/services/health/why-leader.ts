/** Says why a group's leader is where it is, and whether it will move. */

import type { Advantage, PlacementAccount } from '@synod/coordination';
import type { Survey, SurveyedGroup } from '@synod/coordination/control/survey.ts';
import { durationText } from '@synod/dashboard/text/quantities.ts';

const ADVANTAGES: Readonly<Record<Advantage, string>> = {
  reach: 'links to more voters',
  hindrance: 'nothing that keeps it from leading',
  disk: 'a faster disk',
  stalls: 'fewer stalls',
  rank: 'a higher rank',
  distance: 'a shorter way to a majority',
};

const WAITS: Readonly<Record<NonNullable<PlacementAccount['rival']>['wait'], string>> = {
  hold: 'when the hold ends',
  catchUp: 'when it has caught up',
  pause: 'a minute after the last move',
  proof: 'if that lasts for 10 s',
};

/** Undefined: the leader does not say, or has no other voter. */
export function whyLeader(survey: Survey, { name, newest, voterSets }: SurveyedGroup): string | undefined {
  const leader = survey.members.find(({ id }) => id === newest?.leader);
  const replica = leader?.report?.replicas[name];
  if (leader === undefined || replica === undefined || voterSets.flat().length < 2) return undefined;
  const { placement: account, store } = replica;
  // A group without a store is the log of a database, and its capability moves the lead.
  if (account === undefined)
    return store === undefined ? `${leader.name} leads. The lead follows the primary.` : undefined;
  if (leader.report?.network?.rank === 0)
    return `${leader.name} has rank 0, and leads only until a member of a higher rank can take over.`;
  const { arrival, holdMs, rival } = account;
  const ago = `${durationText((arrival?.agoMs ?? 0) / 1_000)} ago`;
  const past =
    arrival === undefined
      ? 'was elected'
      : arrival.reason === 'hand'
        ? `was chosen by hand ${ago}`
        : `took over ${ago}, because it had ${ADVANTAGES[arrival.reason] ?? 'an advantage'}`;
  return [
    `${leader.name} ${past}.`,
    ...(holdMs > 0 ? [`The move by hand holds for another ${durationText(holdMs / 1_000)}.`] : []),
    rival === undefined
      ? 'No member is clearly better.'
      : `${survey.nameOf(rival.id)} has ${ADVANTAGES[rival.advantage] ?? 'an advantage'}, and takes over ${WAITS[rival.wait] ?? 'later'}.`,
  ].join(' ');
}
