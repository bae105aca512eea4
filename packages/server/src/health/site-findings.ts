/** Whether the cluster would outlast the loss of a zone. Only members that run tell their zones. */

import { majoritySize } from '@synod/consensus';
import type { SurveyedMember } from '@synod/coordination/control/survey.ts';
import { among, idsOf, type Survey } from '@synod/coordination/control/survey.ts';
import type { MemberSite } from '@synod/dashboard/glance/verdict.ts';
import { counted } from '@synod/dashboard/text/quantities.ts';
import { type HealthFinding, warning } from '../host/health.ts';

export function sitesIn({ listed }: Survey): MemberSite[] {
  return listed.flatMap(({ name, report }) =>
    report?.zone !== undefined || report?.isWitness
      ? { name, zone: report.zone, isWitness: report.isWitness === true }
      : [],
  );
}

export function* siteFindings(survey: Survey): Generator<HealthFinding> {
  const { voters, listed } = survey;
  for (const [zone, members] of Map.groupBy(among(listed, voters), ({ report }) => report?.zone))
    if (
      zone !== undefined &&
      voters.length > 1 &&
      voters.length - members.length < majoritySize(voters.length)
    )
      yield warning(
        `Zone ${zone} has ${members.length} of ${counted(voters.length, 'voter')}, so the cluster stops if it is lost.`,
        remedyFor(survey, zone, members),
      );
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

function remedyFor(survey: Survey, zone: string, members: readonly SurveyedMember[]): string {
  const witness = members.find(({ report }) => report?.isWitness);
  if (witness !== undefined)
    return `The witness ${witness.name} is in zone ${zone}. Move it to a third place. If it is in one, start it without \`--zone\`.`;
  const hasWitness = survey.listed.some(({ report }) => report?.isWitness);
  return `Give both sites the same number of voters, and ${hasWitness ? 'keep the' : 'add a'} witness in a third place. Or have voters in three zones.`;
}
