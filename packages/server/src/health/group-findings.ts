/** Whether each group is served, and would be without some members. */

import { majoritySize } from '@synod/consensus';
import { counted, listText, percentText } from '@synod/dashboard/text/quantities.ts';
import { degraded, failure, type HealthFinding, warning } from '../host/health.ts';
import { namespaceOfGroup } from '../namespaces/group-name.ts';
import { FIRST_GROUP } from './member-report.ts';
import {
  among,
  groupsText,
  idsOf,
  type Survey,
  type SurveyedGroup,
  type SurveyedMember,
  spareOf,
} from './survey.ts';

const QUOTA_SHARE_MAX = 0.8;
const RECOVER = 'If they are lost for good, run `synod recover`.';

/** @param without ids */
export function groupFindings(survey: Survey, without: readonly string[]): HealthFinding[] {
  const troubled = survey.groups.flatMap((group) => {
    const finding = isOutOfUse(survey, group)
      ? ofUnused(survey, group, without)
      : group.isServed
        ? (ofQuorum(survey, group, without) ?? ofCopies(survey, group))
        : whyNotServed(survey, group);
    return finding === undefined ? [] : { name: group.name, finding };
  });
  // A member that is down has the same effect on most groups.
  const alike = [...Map.groupBy(troubled, ({ finding }) => JSON.stringify(finding)).values()];
  return [
    ...alike.map((groups) => {
      const { finding } = groups[0]!;
      return { ...finding, problem: `In ${groupsText(groups)}, ${finding.problem}` };
    }),
    ...survey.groups.flatMap((group) => [...storeFindings(survey, group)]),
  ];
}

/** Its capability is off at every member. A witness keeps every group open, and serves none. */
export function isOutOfUse({ members }: Survey, { name, hosts, placement }: SurveyedGroup): boolean {
  const mayServe = ({ id, isLeaving, report }: SurveyedMember): boolean =>
    report === undefined
      ? !isLeaving && hosts.includes(id)
      : !report.isWitness && (name in report.replicas || (!isLeaving && report.opening.includes(name)));
  return placement === undefined && !members.some(mayServe);
}

function ofUnused(survey: Survey, { hosts }: SurveyedGroup, without: readonly string[]): HealthFinding {
  const holders = survey.voters.filter((id) => hosts.includes(id));
  const needed = majoritySize(survey.voters.length);
  const left = holders.filter((id) => !without.includes(id));
  const remedy = 'If you need it, start all members with the flags of its capability.';
  return holders.length >= needed && left.length < needed
    ? failure(
        `no member serves the data, and too few would have it without ${survey.namesOf(without)}.`,
        remedy,
      )
    : warning('there is data that no member serves.', remedy);
}

function ofQuorum(
  survey: Survey,
  group: SurveyedGroup,
  without: readonly string[],
): HealthFinding | undefined {
  const left = group.current.filter(({ id }) => !without.includes(id));
  if (without.length === 0 || spareOf(left, group.voterSets) >= 0) return undefined;
  const voters = [...new Set(group.voterSets.flat())];
  const awaited = (group.placement?.hosts ?? survey.voters).filter(
    (id) => !without.includes(id) && !(voters.includes(id) && idsOf(left).includes(id)),
  );
  return failure(
    `no majority would be left without ${survey.namesOf(without)}: ${among(left, voters).length} of ${counted(voters.length, 'voter')} would run and keep up.`,
    awaited.length > 0
      ? `First ${survey.namesOf(awaited)} must run, vote and keep up: \`synod health --wait\` waits for that.`
      : 'Leave more members running, or add one first.',
  );
}

/** A host that is only down has a finding of its own. */
function ofCopies(
  survey: Survey,
  { placement, copies = 0, voterSets }: SurveyedGroup,
): HealthFinding | undefined {
  const remedy = '`synod health --wait` waits for that. If it lasts, see `synod group list`.';
  const removed = placement?.holders.filter((id) => !idsOf(survey.listed).includes(id)) ?? [];
  if (removed.length > 0)
    return degraded(`the copy of ${survey.namesOf(removed)} has not been replaced yet.`, remedy);
  const voting = Math.min(...voterSets.map(({ length }) => length));
  return voting < copies
    ? degraded(`only ${voting} of ${copies} copies have been made so far.`, remedy)
    : undefined;
}

function whyNotServed(survey: Survey, { name, voterSets, hosts }: SurveyedGroup): HealthFinding {
  const open = survey.members.filter(({ id, state, report }) =>
    state === 'older'
      ? hosts.includes(id)
      : report !== undefined &&
        (name in report.replicas || (report.opening.includes(name) && !(name in report.faults))),
  );
  const short = voterSets.find((voters) => among(open, voters).length < majoritySize(voters.length));
  if (short !== undefined) {
    const missing = short.filter((id) => !idsOf(open).includes(id));
    const areRunning = among(survey.members, missing).some(({ state }) => state === 'reporting');
    const names = survey.namesOf(missing);
    return failure(
      `there is no leader: an election needs ${majoritySize(short.length)} of ${counted(short.length, 'voter')}, and ${names} ${missing.length === 1 ? 'is' : 'are'} missing.`,
      areRunning
        ? `See the findings on ${names}. ${RECOVER}`
        : `Start ${names}, or repair the network. Behind a broken network, the other side may still have a leader. ${RECOVER}`,
    );
  }
  if (spareOf(open, voterSets) < 0)
    return failure(
      'there is no leader: the members run, but cannot reach each other.',
      `Check the firewall and the peer certificates for ${listText(open.flatMap(({ peerUrls }) => peerUrls))}.`,
    );
  return failure(
    'there is no leader that answers in time.',
    'An election takes some seconds. If it lasts, look for slow disks, lost packets and overloaded machines, or raise `--election-timeout`.',
  );
}

function* storeFindings(survey: Survey, { name, newest }: SurveyedGroup): Generator<HealthFinding> {
  const namespace = namespaceOfGroup(name);
  const free =
    namespace !== undefined
      ? `Delete data through its port, or run \`synod namespace set ${namespace} --quota\`.`
      : `${name === FIRST_GROUP ? 'Delete keys and run `synod compaction`' : 'Delete data'}, or raise \`--quota-backend-bytes\`.`;
  if (survey.listed.some(({ report }) => report?.disputed.includes(name)))
    yield failure(
      `The stores of group ${name} differ, and no majority agrees on one.`,
      `Start the members that are down. Or choose a wrong member by the hashes in the log, stop it, and run \`synod rebuild --group ${name}\` there.`,
    );
  const alarms = newest?.store?.alarms ?? [];
  for (const { member, kind } of alarms) {
    const who = survey.nameOf(member);
    // A tenant must not hold up restarts and autopilot.
    yield kind === 'noSpace'
      ? (namespace === undefined ? failure : warning)(
          `Alarm NOSPACE: the store of group ${name} is full at ${who}, so writes fail.`,
          name === FIRST_GROUP ? `${free} If the alarm stays, run \`synod alarm disarm\`.` : free,
        )
      : failure(
          `Alarm CORRUPT: the data of ${who} differs from that of the others, so writes fail.`,
          namespace === undefined
            ? `Stop ${who}, run \`synod rebuild\` on its data directory, start it, and run \`synod alarm disarm\`.`
            : `Stop ${who}, run \`synod rebuild --group ${name}\` there, start it, and run \`synod alarm disarm\` at the port of the namespace ${namespace}.`,
        );
  }
  for (const { id, report } of survey.listed) {
    const { usedBytes = 0, quotaBytes = 0 } = report?.replicas[name]?.store ?? {};
    if (
      quotaBytes > 0 &&
      usedBytes > QUOTA_SHARE_MAX * quotaBytes &&
      !alarms.some(({ member }) => member === id)
    )
      yield warning(
        `The store of group ${name} is at ${percentText(usedBytes / quotaBytes)} of its quota at ${survey.nameOf(id)}.`,
        free,
      );
  }
}
