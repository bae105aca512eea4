/** Asks all members and capabilities, and gives the one verdict on the cluster (docs/operate/health.md). */

import type { MemberFacts } from '@synod/coordination';
import type { ControlPorts } from '@synod/coordination/control/ports.ts';
import type { SurveyedGroup } from '@synod/coordination/control/survey.ts';
import {
  among,
  askCapabilities,
  isOutOfUse,
  type Survey,
  spareOf,
  takeSurvey,
} from '@synod/coordination/control/survey.ts';
import { summaryOf } from '@synod/dashboard/glance/observer-tree.ts';
import type { GroupVerdict, HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { listText } from '@synod/dashboard/text/quantities.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { HealthQuestion } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import { OwnCallError } from '../../host/own-calls.ts';
import { backupAges } from '../backup/taking/backup-history.ts';
import { fullNamespaces, groupFindings } from './group-findings.ts';
import { lagIn, memberFindings, reportedFindings } from './member-findings.ts';
import { memberVerdicts } from './network-verdict.ts';
import { lackOfParents, observerFindings } from './observer-findings.ts';
import { findObserver, listObservers } from './observer-list.ts';
import { findingsOf } from './own-findings.ts';
import { clockFindings, siteFindings, sitesIn, spareFindings } from './site-findings.ts';
import { upgradeVerdict } from './upgrade-verdict.ts';
import { whyLeader } from './why-leader.ts';

const WORST_FIRST = ['failure', 'degraded', 'warning'];

/** Rejects with OwnCallError if a name is not known. */
export async function judge(
  host: Host,
  ports: ControlPorts,
  { without: given, triesWrites }: HealthQuestion,
): Promise<HealthVerdict> {
  const members = ports.cluster.machine.directory.list();
  const observerOf = (one: string) =>
    members.some(({ name }) => name === one) ? undefined : findObserver(host, one);
  const without = [...new Set(given.filter((one) => !observerOf(one)).map((one) => idOf(members, one)))];
  const withoutObservers = new Set(given.flatMap((one) => observerOf(one)?.name ?? []));
  const [survey, observers] = await Promise.all([takeSurvey(ports, triesWrites), listObservers(host)]);
  const [ofCapabilities, ofCluster, ages] = await Promise.all([
    askCapabilities(ports, survey, without),
    findingsOf(host.checks.ofCluster),
    // The verdict does without these figures.
    backupAges(host).catch(() => undefined),
  ]);
  const findings = [
    ...reportedFindings(survey, without),
    ...groupFindings(survey, without),
    ...memberFindings(survey),
    ...siteFindings(survey),
    ...spareFindings(survey),
    ...clockFindings(survey),
    ...ofCapabilities.filter(({ isCaveat }) => !isCaveat),
    ...ofCluster,
    ...lackOfParents(host.observers.roster.list(), members.length),
    ...observerFindings(observers.filter(({ name }) => !withoutObservers.has(name))),
  ].sort((a, b) => WORST_FIRST.indexOf(a.severity) - WORST_FIRST.indexOf(b.severity));
  const full = fullNamespaces(survey);
  const caveats = [
    ...ofCapabilities.filter(({ isCaveat }) => isCaveat).map(({ problem }) => problem),
    ...full.map((name) => `The namespace ${name} has no space, and takes no writes.`),
  ];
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
    ...(full.length > 0 && { fullNamespaces: full }),
    ...ages,
    groups: used.map((group) => groupVerdict(survey, group)),
    ...(sites.length > 0 && { sites }),
    members: memberVerdicts(survey),
    upgrade: upgradeVerdict(survey, observers, host.clusterVersion()),
    ...(observers.length > 0 && { observers: summaryOf(observers) }),
  };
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
