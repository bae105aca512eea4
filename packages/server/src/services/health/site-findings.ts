/** Whether the cluster would outlast the loss of a zone or of its spares, and whether its clocks agree. Only members that run tell. */

import { isSpare } from '@synod/coordination';
import type { SurveyedMember } from '@synod/coordination/control/survey.ts';
import { among, idsOf, type Survey } from '@synod/coordination/control/survey.ts';
import { groupsNeeding, groupsNeedingZones, wrongClocks } from '@synod/coordination/control/weak-spots.ts';
import type { MemberSite } from '@synod/dashboard/glance/verdict.ts';
import { counted, durationText } from '@synod/dashboard/text/quantities.ts';
import { type HealthFinding, warning } from '../../host/health.ts';
import { groupsText } from './group-findings.ts';

export function sitesIn({ listed }: Survey): MemberSite[] {
  return listed.flatMap(({ name, report }) =>
    report?.zone !== undefined || report?.isWitness
      ? { name, zone: report.zone, isWitness: report.isWitness === true }
      : [],
  );
}

export function* siteFindings(survey: Survey): Generator<HealthFinding> {
  const { voters, listed } = survey;
  for (const [zone, groups] of groupsNeedingZones(survey)) {
    const members = among(listed, voters).filter(({ report }) => report?.zone === zone);
    if (groups[0] === survey.groups[0])
      yield warning(
        `Zone ${zone} has ${members.length} of ${counted(voters.length, 'voter')}, so the cluster stops if it is lost.`,
        remedyFor(survey, zone, members),
      );
    else if (groups.length > 0)
      yield warning(
        `Zone ${zone} has too many of the copies of ${groupsText(groups)}, which would stop if it were lost.`,
        'A group needs copies in three places. Undo the drain of a member elsewhere, or add one. `synod group list` shows the hosts.',
      );
  }
  const serving = listed.filter(({ report }) => report !== undefined && !report.isWitness);
  const zoneless = serving.filter(({ report }) => report?.zone === undefined);
  // Two members beside a witness are two sites, with or without names.
  const needsZones = zoneless.length < serving.length || (serving.length > 2 && sitesIn(survey).length > 0);
  if (needsZones && zoneless.length > 0)
    yield warning(
      `\`--zone\` is missing at ${survey.namesOf(idsOf(zoneless))}, so copies that should be at two sites may be at one.`,
      'Give every member the name of its site.',
    );
}

/** H10. */
export function spareFindings(survey: Survey): HealthFinding[] {
  const groups = groupsNeeding(survey, survey.listed.filter(isSpare));
  if (groups.length === 0) return [];
  return [
    warning(
      `Spares have the majority of ${groupsText(groups)}, which would stop without them.`,
      'The copies move by themselves when enough voters run, have room and are not drained. See `synod group list`.',
    ),
  ];
}

export function clockFindings(survey: Survey): HealthFinding[] {
  return wrongClocks(survey).map(({ member, aheadMs }) =>
    warning(
      `The clock of ${survey.nameOf(member.id)} is ${durationText(Math.ceil(Math.abs(aheadMs) / 1000))} ${aheadMs > 0 ? 'ahead of' : 'behind'} the others. It checks certificates and signed requests by that clock.`,
      'Set the clocks of all machines by NTP.',
    ),
  );
}

function remedyFor(survey: Survey, zone: string, members: readonly SurveyedMember[]): string {
  const witness = members.find(({ report }) => report?.isWitness);
  if (witness !== undefined)
    return `The witness ${witness.name} is in zone ${zone}. Move it to a third place. If it is in one, start it without \`--zone\`.`;
  const hasWitness = survey.listed.some(({ report }) => report?.isWitness);
  return `Give both sites the same number of voters, and ${hasWitness ? 'keep the' : 'add a'} witness in a third place. Or have voters in three zones.`;
}
