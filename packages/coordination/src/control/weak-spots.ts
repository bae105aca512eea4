/** What works now, but would not bear a fault that the layout seems to bear. */

import { majoritySize } from '@synod/consensus';
import { CLOCK_ERROR_MS_MAX } from './cluster-clock.ts';
import {
  among,
  areWitnesses,
  isOn,
  isOutOfUse,
  type Survey,
  type SurveyedGroup,
  type SurveyedMember,
} from './survey.ts';

/** The zones of the running members, each with the groups that would stop without it. */
export function groupsNeedingZones(survey: Survey): Map<string, SurveyedGroup[]> {
  const zones = new Set(survey.listed.flatMap(({ report }) => report?.zone ?? []));
  const needing = (zone: string) =>
    groupsNeeding(
      survey,
      survey.listed.filter(({ report }) => report?.zone === zone),
    );
  return new Map([...zones].map((zone) => [zone, needing(zone)]));
}

/** A group with a single voter is left out, because nothing suggests that it bears a fault. */
export function groupsNeeding(survey: Survey, members: readonly SurveyedMember[]): SurveyedGroup[] {
  return survey.groups.filter((group) => {
    const voters = group.placement?.target ?? survey.voters;
    const left = voters.length - among(members, voters).length;
    const hosts = survey.listed.filter((member) => isOn(group, member.id) && !members.includes(member));
    const stops = left < majoritySize(voters.length) || areWitnesses(hosts);
    return !isOutOfUse(survey, group) && voters.length > 1 && stops;
  });
}

/** The members whose clocks disagree with most others. If no clocks are in the majority, that is all but the middle one. */
export function wrongClocks({
  listed,
}: Survey): { readonly member: SurveyedMember; readonly aheadMs: number }[] {
  const timed = listed.filter(({ report }) => report?.wallClockMs !== undefined);
  const offsets = timed.map(({ clockAheadMs }) => clockAheadMs!).sort((a, b) => a - b);
  const usualMs = offsets[(offsets.length - 1) >> 1]!;
  return timed
    .map((member) => ({ member, aheadMs: member.clockAheadMs! - usualMs }))
    .filter(({ aheadMs }) => Math.abs(aheadMs) > CLOCK_ERROR_MS_MAX);
}
