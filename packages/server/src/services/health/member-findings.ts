/** Whether each member does its part, and has the same release and flags as the others. */

import type { MemberReport } from '@synod/coordination/control/member-report.ts';
import type { SurveyedGroup, SurveyedMember } from '@synod/coordination/control/survey.ts';
import { among, idsOf, isOn, isOutOfUse, type Survey } from '@synod/coordination/control/survey.ts';
import { countText, listText } from '@synod/dashboard/text/quantities.ts';
import { releaseName } from '../../base/release/release-version.ts';
import { degraded, type HealthFinding, warning } from '../../host/health.ts';
import { groupsText } from './group-findings.ts';
import { isUnheard } from './network-verdict.ts';

const WAIT = '`synod health --wait` waits for it. If it lasts, read its log, and check its disk and network.';
/** A store whose commit or defragmentation makes no progress for this long hangs. */
const COMMIT_MS_MAX = 30_000;
const SAME_FLAGS = 'Start all members with the same flags.';

export function memberFindings(survey: Survey): HealthFinding[] {
  return [
    ...survey.members.flatMap((member) => [...partOf(survey, member)]),
    ...differingReleases(survey),
    ...differingFlags(survey),
    ...lackOfRank(survey),
  ];
}

/** What the members found out about themselves. It no longer matters at those with the ids in `without`. */
export function reportedFindings({ listed }: Survey, without: readonly string[]): HealthFinding[] {
  return listed
    .filter(({ id }) => !without.includes(id))
    .flatMap(({ id, name, report }) =>
      (report?.findings ?? []).map((one) => ({ ...one, problem: `${name || id}: ${one.problem}` })),
    );
}

function* partOf(survey: Survey, member: SurveyedMember): Generator<HealthFinding> {
  const { id, state, isLeaving } = member;
  const name = survey.nameOf(id);
  const addresses = listText(member.peerUrls);
  if (isLeaving) {
    if (state !== 'down')
      yield degraded(
        `${name} was removed, and still hands over its data.`,
        'It stops by itself when it is done.',
      );
  } else if (member.name === '')
    yield degraded(
      `The member at ${addresses} was added, and has not joined yet.`,
      `Start it, and wait while it copies the data. Or run \`synod member remove ${id}\`.`,
    );
  else if (state === 'down') yield unreachable(survey, member);
  else if (state === 'silent')
    yield degraded(
      `${name} has a link, but does not answer.`,
      `It may be starting, stalled, or refusing new connections at ${addresses}. Read its log, and check its firewall. Or its network drops large packets: compare the MTU along the way.`,
    );
  else
    yield* [
      ...partInGroups(survey, member),
      ...hungStores(member),
      ...failedSnapshots(member),
      ...brokenLinks(survey, member),
    ];
}

function unreachable(survey: Survey, { id, name, peerUrls }: SurveyedMember): HealthFinding {
  const addresses = listText(peerUrls);
  const hearing = survey.listed.filter(
    ({ report }) => report?.reaches.includes(id) && report.network?.peers[id]?.isHeard,
  );
  const cut = survey.listed.filter(({ report }) => report?.reaches.includes(id) === false);
  const refused = cut.find(({ report }) => report?.refusals?.[id] !== undefined);
  if (refused !== undefined)
    return degraded(
      `${name} answers at ${addresses}, but ${refused.name} gets no link to it: ${refused.report!.refusals![id]}.`,
      `Read the log of ${name}, and compare its clock and its certificates with those of the others. If a member was down during \`synod secrets rotate\`, and its disk is not the lost one, copy the newest cluster.key into its data directory. The newest has the most lines. If only a witness has it, also copy its setup.json there, as newer-setup.json.`,
    );
  if (hearing.length === 0)
    return degraded(`${name} cannot be reached.`, `Start ${name}, or repair the network to ${addresses}.`);
  return degraded(
    `${name} cannot be reached from ${survey.namesOf(idsOf(cut))}, only from ${survey.namesOf(idsOf(hearing))}.`,
    `Check the network and the certificates from ${survey.namesOf(idsOf(cut))} to ${addresses}.`,
  );
}

function* partInGroups(survey: Survey, member: SurveyedMember): Generator<HealthFinding> {
  const { id, name, isLearner, report } = member;
  for (const [fault, down] of Map.groupBy(Object.entries(report?.faults ?? {}), ([, fault]) => fault))
    yield degraded(
      `${name} has taken ${groupsText(down.map(([group]) => ({ name: group })))} down: ${fault}`,
      'Remove the cause. The member opens the group again by itself.',
    );
  const troubleIn = (group: SurveyedGroup) => {
    if (!isOn(group, id) || isOutOfUse(survey, group) || report?.faults[group.name] !== undefined)
      return undefined;
    const isOpen = report === undefined ? group.hosts.includes(id) : group.name in report.replicas;
    // A member that starts opens the other groups only when it has caught up in group 0.
    const isStarting = isNew(member) || report?.replicas['0']?.isCurrent === false;
    if (!isOpen)
      return group.placement || isStarting || report?.opening.includes(group.name) ? 'behind' : 'closed';
    // Then the group has a finding of its own.
    if (!group.isServed) return undefined;
    if (!idsOf(group.current).includes(id)) return 'behind';
    // During a move, the former host has the vote.
    const needsVote = group.placement === undefined ? !isLearner : group.placement.stage === 'settled';
    return !needsVote || group.voterSets.every((voters) => voters.includes(id)) ? undefined : 'noVote';
  };
  const troubled = Map.groupBy(survey.groups, troubleIn);
  const [closed, behind, noVote] = (['closed', 'behind', 'noVote'] as const).map((kind) =>
    troubled.get(kind),
  );
  if (closed)
    yield degraded(
      `${name} does not host ${groupsText(closed)}, and counts as failed there.`,
      `Start ${name} with the same \`--listen-…-urls\` flags as the others.`,
    );
  if (behind)
    yield degraded(`${name} has not caught up with ${groupsText(behind)}${lagText(report, behind)}.`, WAIT);
  if (noVote) yield degraded(`${name} does not vote yet in ${groupsText(noVote)}.`, WAIT);
}

/** Its state does not list the member itself yet. So its report leaves out other members and groups too. */
function isNew({ id, report }: SurveyedMember): boolean {
  return report?.reaches.includes(id) === false;
}

function* hungStores({ name, report }: SurveyedMember): Generator<HealthFinding> {
  const hung = Object.entries(report?.replicas ?? {}).filter(
    ([, { store }]) => (store?.committingMs ?? 0) > COMMIT_MS_MAX,
  );
  if (hung.length > 0)
    yield degraded(
      `${name} has not finished a write to the store of ${groupsText(hung.map(([group]) => ({ name: group })))} for over ${COMMIT_MS_MAX / 1000} s.`,
      `Its disk hangs. Check it, and restart ${name}.`,
    );
}

function* failedSnapshots({ name, report }: SurveyedMember): Generator<HealthFinding> {
  for (const [group, { snapshotFailure }] of Object.entries(report?.replicas ?? {}))
    if (snapshotFailure !== undefined)
      yield warning(
        `${name} cannot make a snapshot of ${groupsText([{ name: group }])} for a lagging member, because ${snapshotFailure}`,
        `${name} then tries again by itself.`,
      );
}

function* brokenLinks(survey: Survey, member: SurveyedMember): Generator<HealthFinding> {
  const { name, report } = member;
  for (const other of survey.listed.filter((one) => isUnheard(member, one)))
    yield degraded(
      `The messages of ${name} do not arrive at ${other.name}${isUnheard(other, member) ? '' : ', although those in the other direction do'}.`,
      `Look for a firewall or a route that drops packets from ${name} to ${listText(other.peerUrls)}.`,
    );
  const unlinked = survey.listed.filter(
    (other) => other.state === 'reporting' && report?.reaches.includes(other.id) === false,
  );
  if (unlinked.length > 0 && !isNew(member))
    yield degraded(
      `${name} has no link to ${survey.namesOf(idsOf(unlinked))}.`,
      `Check the network and the certificates from ${name} to ${listText(unlinked.flatMap(({ peerUrls }) => peerUrls))}.`,
    );
}

/** Committed entries that a member has yet to apply. Undefined: not known. */
export function lagIn({ name, newest }: SurveyedGroup, report: MemberReport | undefined): number | undefined {
  const replica = report?.replicas[name];
  return replica && newest && Math.max(0, newest.commitIndex - replica.appliedIndex);
}

function lagText(report: MemberReport | undefined, groups: readonly SurveyedGroup[]): string {
  const lag = groups.reduce((sum, group) => sum + (lagIn(group, report) ?? 0), 0);
  return lag > 1 ? `: it is ${countText(lag)} entries behind` : '';
}

function lackOfRank({ listed, voters }: Survey): HealthFinding[] {
  if (voters.length < 2 || among(listed, voters).some(({ report }) => report?.network?.rank !== 0)) return [];
  return [
    warning(
      'All voters have rank 0, so the leader cannot move to a better member.',
      'Start the members that may lead without `--leader-rank 0`.',
    ),
  ];
}

function differingReleases(survey: Survey): HealthFinding[] {
  const releases = valuesText(survey, ({ state, report }) =>
    state === 'older' ? 'an older one' : report && releaseName(report.release),
  );
  if (releases === undefined) return [];
  return [
    warning(
      `The members run different releases: ${releases}.`,
      'Finish the upgrade with `synod upgrade apply` on the other machines, or go back with `synod upgrade rollback`.',
    ),
  ];
}

function* differingFlags(survey: Survey): Generator<HealthFinding> {
  const reports = survey.listed.flatMap(({ report }) => report ?? []);
  for (const name of new Set(reports.flatMap(({ capabilities }) => capabilities))) {
    const values = valuesText(survey, ({ report }) =>
      report === undefined || report.isWitness
        ? undefined
        : report.capabilities.includes(name)
          ? 'on'
          : 'off',
    );
    if (values !== undefined) yield warning(`The capability ${name} is ${values}.`, SAME_FLAGS);
  }
  for (const flag of new Set(reports.flatMap(({ flags }) => Object.keys(flags)))) {
    const values = valuesText(survey, ({ report }) => report?.flags[flag]);
    if (values !== undefined) yield warning(`\`--${flag}\` is ${values}.`, SAME_FLAGS);
  }
}

/** Such as `on at m1 and m2; off at m3`. Undefined: the members that have a value agree. */
function valuesText(
  survey: Survey,
  read: (member: SurveyedMember) => string | undefined,
): string | undefined {
  const byValue = Map.groupBy(survey.listed, read);
  byValue.delete(undefined);
  if (byValue.size < 2) return undefined;
  return [...byValue]
    .map(([value, members]) => `${value || 'empty'} at ${survey.namesOf(idsOf(members))}`)
    .join('; ');
}
