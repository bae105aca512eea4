/** What a member should serve, and does not. A lack is the name of a capability, or `group NAME`. */
import { among, isOutOfUse, type Survey, type SurveyedGroup } from '../survey.ts';

/** Leaves out what waits for other members to switch it on. A member that gives no report has no known lacks. */
export function lacksOf(survey: Survey, id: string): string[] {
  const [member] = among(survey.members, [id]);
  const report = member?.report;
  if (report === undefined) return [];
  const isHosted = ({ name, placement }: SurveyedGroup): boolean =>
    placement?.hosts.includes(id) ?? (name in report.replicas || report.opening.includes(name));
  const groups = survey.groups.filter(
    (group) =>
      group.isFounded && !isOutOfUse(survey, group) && isHosted(group) && !group.current.includes(member!),
  );
  const isOnEverywhere = (name: string): boolean =>
    survey.listed.every(({ report }) => !report || report.isWitness || report.capabilities.includes(name));
  return [...groups.map(lackOf), ...(report.unserved ?? []).filter(isOnEverywhere)];
}

export function isServedElsewhere({ groups, listed }: Survey, lack: string): boolean {
  return (
    groups.some((group) => lackOf(group) === lack && group.isServed) ||
    listed.some(({ report }) => report?.capabilities.includes(lack) && !report.unserved?.includes(lack))
  );
}

function lackOf({ name }: SurveyedGroup): string {
  return `group ${name}`;
}
