/** Whether each group is served, and would be without some members. */

import { majoritySize } from '@synod/consensus';
import type { StoreReport } from '@synod/coordination/control/copy-facts.ts';
import {
  type GroupFailure,
  groupFailure,
  type StoreFailure,
  storeFailures,
} from '@synod/coordination/control/departure-rules.ts';
import { FIRST_GROUP } from '@synod/coordination/control/member-report.ts';
import {
  among,
  idsOf,
  isOutOfUse,
  type Survey,
  type SurveyedGroup,
  spareOf,
} from '@synod/coordination/control/survey.ts';
import { FULL_STORE_SHARE } from '@synod/coordination/limits.ts';
import { namespaceOfGroup } from '@synod/coordination/namespaces/namespaces-module.ts';
import { counted, listText, percentText } from '@synod/dashboard/text/quantities.ts';
import { degraded, failure, type HealthFinding, warning } from '../../host/health.ts';
import { HOW_TO_FREE_MEMORY, howToFree } from './log-words.ts';

const QUOTA_SHARE_MAX = 0.8;
/** `synod group list` has the others. */
const NAMED_GROUPS_MAX = 10;
const SERVE_AGAIN = 'If you need it, start all members with the flags of its capability.';
const RECOVER = 'If they are lost for good, run `synod recover`.';

/** @param without ids */
export function groupFindings(survey: Survey, without: readonly string[]): HealthFinding[] {
  const troubled = survey.groups.flatMap((group) => {
    const failing = groupFailure(survey, group, without);
    const finding = failing
      ? ofGroupFailure(failing, survey, without)
      : isOutOfUse(survey, group)
        ? warning('there is data that no member serves.', SERVE_AGAIN)
        : ofCopies(survey, group);
    return finding === undefined ? [] : { name: group.name, finding };
  });
  // A member that is down has the same effect on most groups.
  const alike = [...Map.groupBy(troubled, ({ finding }) => JSON.stringify(finding)).values()];
  const ofStores = survey.groups.flatMap((group) => [
    ...storeFailures(survey, group).map((failing) => ofStoreFailure(failing, survey)),
    ...storeWarnings(survey, group),
  ]);
  return [
    ...alike.map((groups) => {
      const { finding } = groups[0]!;
      return { ...finding, problem: `In ${groupsText(groups)}, ${finding.problem}` };
    }),
    // A full memory has the same effect on all groups.
    ...Array.from(Map.groupBy(ofStores, ({ problem }) => problem).values(), (equal) => equal[0]!),
  ];
}

/** These are only warnings, because a tenant must not hold up the operator. But the verdict must not say that everything is served. */
export function fullNamespaces({ groups }: Survey): string[] {
  return groups.flatMap(({ name, newest }) => {
    const namespace = namespaceOfGroup(name);
    const isFull = namespace !== undefined && newest?.store?.alarms.some(({ kind }) => kind === 'noSpace');
    return isFull ? namespace : [];
  });
}

/** Such as `groups 0 and files`. */
export function groupsText(groups: readonly { readonly name: string }[]): string {
  const names = groups.map(({ name }) => name);
  const more = names.length > NAMED_GROUPS_MAX ? names.splice(NAMED_GROUPS_MAX - 1) : [];
  return `${groups.length === 1 ? 'group' : 'groups'} ${listText(more.length > 0 ? [...names, `${more.length} more`] : names)}`;
}

/** Its problem continues the words "In group NAME,". */
export function ofGroupFailure(
  failing: GroupFailure,
  survey: Survey,
  without: readonly string[],
): HealthFinding {
  const { group } = failing;
  if (failing.kind === 'notServed') return whyNotServed(survey, group);
  if (failing.kind === 'onlyWitnesses')
    return failure(
      `only witnesses would be left without ${survey.namesOf(without)}, and they serve no clients.`,
      'Add a member first, or undo a drain.',
    );
  if (failing.kind === 'tooFewHolders')
    return failure(
      `no member serves the data, and too few would have it without ${survey.namesOf(without)}.`,
      SERVE_AGAIN,
    );
  const { voters } = failing;
  const left = group.current.filter(({ id }) => !without.includes(id));
  const awaited = (group.placement?.target ?? survey.voters).filter(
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
    return degraded(
      removed.length === 1
        ? `the copy of ${survey.namesOf(removed)} has not been replaced yet.`
        : `the copies of ${removed.length} removed members have not been replaced yet.`,
      remedy,
    );
  const voting = Math.min(...voterSets.map(({ length }) => length));
  return voting < copies
    ? degraded(`only ${voting} of ${copies} copies have been made so far.`, remedy)
    : undefined;
}

function whyNotServed(
  survey: Survey,
  { name, voterSets, hosts, isStuck, newest }: SurveyedGroup,
): HealthFinding {
  if (isStuck)
    return failure(
      `writes fail: the leader ${survey.nameOf(newest!.leader!)} hears a majority, but gets no entry committed.`,
      'Look for a network that drops large packets (compare the MTU along the way), and for disks that hang.',
    );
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

export function ofStoreFailure(failing: StoreFailure, survey: Survey): HealthFinding {
  const { name } = failing.group;
  if (failing.kind === 'storesDiffer')
    return failure(
      `The stores of group ${name} differ, and no majority agrees on one.`,
      `Start the members that are down. Or choose a wrong member by the hashes in the log, stop it, and run \`synod rebuild --group ${name}\` there.`,
    );
  const who = survey.nameOf(failing.alarm.member);
  if (failing.alarm.kind === 'noSpace') return ofNoSpace(survey, name, failing.alarm);
  const namespace = namespaceOfGroup(name);
  return failure(
    `Alarm CORRUPT: the data of ${who} differs from that of the others, so writes fail.`,
    namespace === undefined
      ? `Stop ${who}, run \`synod rebuild\` on its data directory, start it, and run \`synod alarm disarm\`.`
      : `Stop ${who}, run \`synod rebuild --group ${name}\` there, start it, and run \`synod alarm disarm\` at the port of the namespace ${namespace}.`,
  );
}

function* storeWarnings(survey: Survey, { name, newest }: SurveyedGroup): Generator<HealthFinding> {
  const alarms = newest?.store?.alarms ?? [];
  for (const alarm of alarms)
    if (alarm.kind === 'noSpace' && namespaceOfGroup(name) !== undefined)
      yield { ...ofNoSpace(survey, name, alarm), severity: 'warning' };
  for (const { id, report } of survey.listed) {
    const { usedBytes = 0, quotaBytes = 0 } = report?.replicas[name]?.store ?? {};
    if (
      quotaBytes > 0 &&
      usedBytes > QUOTA_SHARE_MAX * quotaBytes &&
      !alarms.some(({ member }) => member === id)
    )
      yield warning(
        `The store of group ${name} is at ${percentText(usedBytes / quotaBytes)} of its quota at ${survey.nameOf(id)}.`,
        howToFree(name),
      );
  }
}

function ofNoSpace(survey: Survey, group: string, alarm: StoreReport['alarms'][number]): HealthFinding {
  const member = survey.nameOf(alarm.member);
  const store = survey.listed.find(({ id }) => id === alarm.member)?.report?.replicas[group]?.store;
  if (alarm.isAutomatic && store?.isMemoryFull)
    return failure(`Alarm NOSPACE: the memory of ${member} is full, so writes fail.`, HOW_TO_FREE_MEMORY);
  const fact = `Alarm NOSPACE: the store of group ${group} is full at ${member}`;
  const remedy =
    howToFree(group) + (group === FIRST_GROUP ? ' If the alarm stays, run `synod alarm disarm`.' : '');
  const looksFull = store?.quotaBytes && store.usedBytes >= FULL_STORE_SHARE * store.quotaBytes;
  if (!alarm.isAutomatic || looksFull) return failure(`${fact}, so writes fail.`, remedy);
  return failure(
    `${fact}, or that member's memory was full, so writes fail.`,
    `An alarm for memory ends once ${member} runs and has caught up. For a full store: ${remedy}`,
  );
}
