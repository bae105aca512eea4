/** Asks all members and capabilities, and gives the one verdict on the cluster (docs/operate/health.md). */

import { setTimeout as delay } from 'node:timers/promises';
import { holdersOf, type MemberFacts, placementsModule } from '@synod/coordination';
import type { SeenMember } from '@synod/coordination/autopilot/planner.ts';
import { summaryOf } from '@synod/dashboard/glance/observer-tree.ts';
import type { GroupVerdict, HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { listText } from '@synod/dashboard/text/quantities.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { lastBackupMs } from '../backup/taking/backup-history.ts';
import { StreamNotServed } from '../groups/groups-api.ts';
import { failure, type HealthFinding } from '../host/health.ts';
import { OwnCallError } from '../host/own-calls.ts';
import { groupFindings, isOutOfUse } from './group-findings.ts';
import { lagIn, memberFindings, reportedFindings } from './member-findings.ts';
import { type HealthSources, keepsUpMs, type MemberReport } from './member-report.ts';
import { memberVerdicts } from './network-verdict.ts';
import { lackOfParents, observerFindings } from './observer-findings.ts';
import { findObserver, listObservers } from './observer-list.ts';
import { findingsOf } from './own-findings.ts';
import { QUESTION } from './questions.ts';
import { objectionToRemoval } from './removal.ts';
import { seenMembers } from './seen-members.ts';
import { siteFindings, sitesIn } from './site-findings.ts';
import { among, Survey, type SurveyedGroup, type SurveyedMember, spareOf } from './survey.ts';
import { whyLeader } from './why-leader.ts';

export { reportOf } from './member-report.ts';

/** What a report may take beside the read in it. */
const REPORT_MS = 2_000;
const CAPABILITY_TIMEOUT_MS = 15_000;
/** An objection to a removal counts when it has outlasted an election. */
const OBJECTION_MS = 2_000;
const OBJECTION_POLL_MS = 200;
const WORST_FIRST = ['failure', 'degraded', 'warning'];

/** @param given names or ids of members and observers. Rejects with OwnCallError if one is not known. */
export async function judge(sources: HealthSources, given: readonly string[]): Promise<HealthVerdict> {
  const members = sources.cluster.machine.directory.list();
  const observerOf = (one: string) =>
    members.some(({ name }) => name === one) ? undefined : findObserver(sources.host, one);
  const without = [...new Set(given.filter((one) => !observerOf(one)).map((one) => idOf(members, one)))];
  const withoutObservers = new Set(given.flatMap((one) => observerOf(one)?.name ?? []));
  const [survey, observers] = await Promise.all([takeSurvey(sources), listObservers(sources.host)]);
  const [ofCapabilities, ofCluster, backupMs] = await Promise.all([
    capabilityFindings(sources, survey, without),
    findingsOf(sources.host.checks.ofCluster),
    lastBackupMs(sources.host).catch(() => undefined),
  ]);
  const findings = [
    ...reportedFindings(survey, without),
    ...groupFindings(survey, without),
    ...memberFindings(survey),
    ...siteFindings(survey),
    ...ofCapabilities.filter(({ isCaveat }) => !isCaveat),
    ...ofCluster,
    ...lackOfParents(sources.host.observers.roster.list(), members.length),
    ...observerFindings(observers.filter(({ name }) => !withoutObservers.has(name))),
  ].sort((a, b) => WORST_FIRST.indexOf(a.severity) - WORST_FIRST.indexOf(b.severity));
  const caveats = ofCapabilities.filter(({ isCaveat }) => isCaveat).map(({ problem }) => problem);
  const sites = sitesIn(survey);
  const worst = findings[0]?.severity;
  const used = survey.groups.filter((group) => !isOutOfUse(survey, group));
  const spares = used.map(({ current, voterSets }) =>
    spareOf(
      current.filter(({ id }) => !without.includes(id)),
      voterSets,
    ),
  );
  return {
    version: 1,
    isOk: worst !== 'failure' && (given.length > 0 || worst !== 'degraded'),
    without: [...without.map((id) => survey.nameOf(id)), ...withoutObservers],
    findings,
    spare: Math.max(0, Math.min(...spares)),
    ...(caveats.length > 0 && { caveats }),
    backupAgeSeconds: backupMs && Math.max(0, Math.round((Date.now() - backupMs) / 1000)),
    groups: used.map((group) => groupVerdict(survey, group)),
    ...(sites.length > 0 && { sites }),
    members: memberVerdicts(survey),
    ...(observers.length > 0 && { observers: summaryOf(observers) }),
  };
}

export async function judgeRemoval(sources: HealthSources, id: string): Promise<string | undefined> {
  for (const endMs = performance.now() + OBJECTION_MS; ; await delay(OBJECTION_POLL_MS)) {
    const objection = objectionToRemoval(await takeSurvey(sources), id);
    if (objection === undefined || performance.now() > endMs) return objection;
  }
}

export async function seeMembers(sources: HealthSources): Promise<SeenMember[]> {
  return seenMembers(await takeSurvey(sources));
}

function idOf(members: readonly MemberFacts[], given: string): string {
  const found = members.filter(({ id, name }) => name === given || id === given.padStart(16, '0'));
  if (found.length === 1) return found[0]!.id;
  const names = listText(members.map(({ id, name }) => name || id).sort());
  throw new OwnCallError(
    STATUS.invalidArgument,
    found.length === 0
      ? `there is no member ${JSON.stringify(given)}. The members are ${names}`
      : `several members are named ${given}. Give the ID that \`synod member list\` shows`,
  );
}

async function takeSurvey(sources: HealthSources): Promise<Survey> {
  const { host, cluster, groups } = sources;
  const timeoutMs = keepsUpMs(sources) + REPORT_MS;
  const ask = async ({ id }: MemberFacts): Promise<Pick<SurveyedMember, 'state' | 'report'>> => {
    if (!host.reaches(id)) return { state: 'down' };
    try {
      const report = await host.members.ask<MemberReport>(id, QUESTION.report, {}, timeoutMs);
      return { state: 'reporting', report };
    } catch (error) {
      if (!host.reaches(id)) return { state: 'down' };
      return { state: error instanceof StreamNotServed ? 'older' : 'silent' };
    }
  };
  const { directory } = cluster.machine;
  const leaving = directory.leaving();
  const members = await Promise.all(
    [...directory.list(), ...leaving].map(async (member) => ({
      ...member,
      isLeaving: leaving.includes(member),
      ...(await ask(member)),
    })),
  );
  members.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  const placements = cluster.machine.state(placementsModule);
  const takerCount = placements.takers().length;
  const records = groups.records().map((record) => {
    const { name } = record;
    const placement = groups.placementOf(name);
    const copies = placement && Math.min(placements.copiesOf(name), takerCount);
    return { name, hosts: placement?.holders ?? holdersOf(record), placement, copies };
  });
  return new Survey({ members, records });
}

/** Each capability is asked at one member: this one, unless it has the capability off or another keeps up with more groups. */
async function capabilityFindings(
  { host }: HealthSources,
  survey: Survey,
  without: readonly string[],
): Promise<HealthFinding[]> {
  const rank = (member: SurveyedMember): number =>
    2 * survey.groups.filter(({ current }) => current.includes(member)).length +
    Number(member.id === host.service.memberId);
  const askedAt = new Map<string, string>();
  for (const { id, report } of survey.listed.sort((a, b) => rank(a) - rank(b)))
    for (const name of report?.capabilities ?? []) askedAt.set(name, id);
  const found = [...askedAt].map(([name, id]) =>
    host.members
      .ask<HealthFinding[]>(id, QUESTION.capability, { name, without }, CAPABILITY_TIMEOUT_MS)
      .catch(({ message }: Error) =>
        failure(
          `The capability ${name} gives no account at ${survey.nameOf(id)}: ${message}.`,
          'Read its log.',
        ),
      ),
  );
  return (await Promise.all(found)).flat();
}

function groupVerdict(survey: Survey, group: SurveyedGroup): GroupVerdict {
  const { name, newest, isServed, current, voterSets } = group;
  const voters = [...new Set(voterSets.flat())];
  const lags = survey.listed.flatMap(({ id, report }) => {
    const lag = lagIn(group, report);
    return lag === undefined ? [] : [[survey.nameOf(id), lag] as const];
  });
  return {
    name,
    leader: isServed && newest?.leader !== undefined ? survey.nameOf(newest.leader) : undefined,
    whyLeader: isServed ? whyLeader(survey, group) : undefined,
    voting: among(current, voters).map(({ id }) => survey.nameOf(id)),
    voterCount: voters.length,
    lag: Object.fromEntries(lags),
  };
}
