/** The links between the members, from the reports of both ends. */

import { isSpare } from '@synod/coordination';
import type { Survey, SurveyedMember } from '@synod/coordination/control/survey.ts';
import type { MemberVerdict } from '@synod/dashboard/glance/verdict.ts';
import { releaseName } from '../../base/release/release-version.ts';

/** Whether the messages of one member get lost on their way to another, although it has a link there. */
export function isUnheard(from: SurveyedMember, at: SurveyedMember): boolean {
  return (
    from.report?.reaches.includes(at.id) === true &&
    from.report.network?.peers[at.id]?.isHeard !== undefined &&
    at.report?.network?.peers[from.id]?.isHeard === false
  );
}

export function memberVerdicts(survey: Survey): MemberVerdict[] {
  return survey.listed.map((member) => {
    const { id, report } = member;
    const others = survey.listed.filter((other) => other !== member);
    const broken = others.filter(
      (other) => report?.reaches.includes(other.id) === false || isUnheard(member, other),
    );
    const roundTrips = others.flatMap((other) => {
      const ms = broken.includes(other) ? undefined : report?.network?.peers[other.id]?.roundTripMs;
      return ms === undefined ? [] : [[survey.nameOf(other.id), Math.round(10 * ms) / 10] as const];
    });
    return {
      name: survey.nameOf(id),
      release: report && releaseName(report.release),
      spareVotesIn: isSpare(member)
        ? survey.groups.flatMap(({ name, voterSets }) => (voterSets.flat().includes(id) ? name : []))
        : undefined,
      rank: report?.network?.rank,
      raisedElectionTimeoutMs: report?.network?.raisedTimeoutMs,
      roundTripsMs: Object.fromEntries(roundTrips),
      brokenTo: broken.map((other) => survey.nameOf(other.id)),
    };
  });
}
