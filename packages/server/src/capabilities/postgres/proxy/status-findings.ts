/** Turns the members' reports into findings, for `synod health` and `synod postgres status`. */
import { listText } from '@synod/coordination/order/list-text.ts';
import { present } from '@synod/coordination/state/present.ts';
import { degraded, failure, type HealthFinding } from '../../../host/health.ts';
import { haltFindings } from '../roles/halted-subscriptions.ts';
import { buildFindings } from '../server/builds.ts';
import type { PostgresMemberStatus, PostgresStatus } from './operator-requests.ts';

/** @param without names of members */
export function databaseFindings(
  { primary, members }: PostgresStatus,
  without: readonly string[],
): HealthFinding[] {
  const remedy =
    "A start or a takeover needs some seconds, and a new copy longer. If it lasts, see `synod postgres status` and the member's log.";
  const left = members.filter(({ name }) => !without.includes(name));
  const findings = left.flatMap(({ name, role, problem, failsLogins }) => {
    if (problem !== undefined)
      return (failsLogins ? failure : degraded)(`PostgreSQL at ${name}: ${problem}.`, remedy);
    return role === 'primary' || role === 'standby' || role === 'witness'
      ? []
      : degraded(`PostgreSQL at ${name} is ${role}.`, remedy);
  });
  findings.push(...checkFindings(left, primary));
  if (members.some(({ role }) => role === 'upgrading'))
    return [
      failure(
        'PostgreSQL is being upgraded, and takes no writes.',
        '`synod postgres upgrade` shows the progress.',
      ),
      ...findings,
    ];
  if (primary === undefined) return [failure('PostgreSQL has no primary.', remedy), ...findings];
  if (without.includes(primary) && !left.some(({ role }) => role === 'standby'))
    return [failure(`No standby of PostgreSQL is ready to take over from ${primary}.`, remedy), ...findings];
  return findings;
}

/** What the members' own checks have found, and how their builds differ. */
export function checkFindings(
  members: readonly PostgresMemberStatus[],
  primary: string | undefined,
): HealthFinding[] {
  const all = members.flatMap(({ name, findings = [] }) => findings.map((finding) => ({ name, finding })));
  const alike = Map.groupBy(all, ({ finding }) => JSON.stringify(finding));
  return [
    ...[...alike.values()].map((group) => {
      const { finding } = present(group[0], 'a group has a finding');
      return {
        ...finding,
        problem: `PostgreSQL at ${listText(group.map(({ name }) => name))}: ${finding.problem}`,
      };
    }),
    ...buildFindings(members, primary),
    ...members.flatMap(({ haltedSubscriptions }) => haltFindings(haltedSubscriptions)),
  ];
}
