/** What a capability reports about its health, and the findings that follow from the replicated logs that it uses. */
import type { MemberFacts } from '@synod/coordination';
import type {
  CoordinationService,
  MemberList,
  ServiceFailure,
} from '@synod/coordination/service/service-api.ts';
import type { Groups } from '../groups/groups-api.ts';
import { isServiceFailure } from './service-calls.ts';

export interface HealthFinding {
  /**
   * `failure`: some requests fail. `degraded`: they succeed, but a copy or a vote is missing. `warning`: nothing is missing
   * yet, and the operator should act.
   */
  readonly severity: 'failure' | 'degraded' | 'warning';
  readonly problem: string;
  readonly remedy: string;
}

export type HealthCheck = () => readonly HealthFinding[] | Promise<readonly HealthFinding[]>;

/** What `synod health` asks beside the capabilities. A check answers quickly, and also without a leader. */
export class HealthChecks {
  /** Every member runs these. Its name is put before each problem. */
  readonly ofMember: HealthCheck[] = [];
  /** Only the member that is asked runs these. */
  readonly ofCluster: HealthCheck[] = [];
}

export interface HealthSources {
  readonly service: CoordinationService;
  readonly groups: Pick<Groups, 'list'>;
  /** Whether this member has a link to the one with this id. True for itself. */
  reaches(member: string): boolean;
}

const START_MEMBERS = 'Start the members that are down, and check the network between them.';

const ALARMS = {
  noSpace:
    'Delete data, compact and defragment, or raise --quota-backend-bytes. Then run `synod alarm disarm`.',
  corrupt:
    'Stop the member that the alarm names, run `synod rebuild` there, and start it. Then run `synod alarm disarm`.',
} as const;

/** Of group 0, which every capability needs, and of the groups with these names. */
export async function logFindings(
  sources: HealthSources,
  without: readonly string[],
  groupNames: readonly string[] = [],
): Promise<HealthFinding[]> {
  const { service, groups } = sources;
  const members = await membersOf(service);
  const quorum = (what: string, voters: readonly string[], missingAt: readonly string[] = []) => {
    const nameOf = (id: string): string => members.find((member) => member.id === id)?.name || id;
    const isAway = (id: string): boolean =>
      without.includes(id) || !sources.reaches(id) || missingAt.includes(nameOf(id));
    return quorumFindings(what, voters.length, voters.filter(isAway).map(nameOf));
  };
  const findings = service.activeAlarms().map(({ kind }) => alarmFinding(kind));
  if (!service.hasLeader) findings.push(failure('the cluster has no leader', START_MEMBERS));
  const voters = members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
  findings.push(...quorum('the cluster', voters));
  const reports = groups.list();
  for (const name of groupNames) {
    const { status, missingAt } = reports.find((report) => report.name === name) ?? {};
    const what = `the group ${name}`;
    if (status === undefined) {
      findings.push(failure(`${what} is not open at this member`, 'See the log of this member.'));
      continue;
    }
    if (status.leader === undefined) findings.push(failure(`${what} has no leader`, START_MEMBERS));
    if (missingAt?.length)
      findings.push(
        degraded(
          `${missingAt.join(', ')} never opened ${what}`,
          'Start all members with the same capabilities.',
        ),
      );
    findings.push(...quorum(what, status.membership.voters, missingAt));
  }
  return findings;
}

/** As this member knows them. */
export async function membersOf(service: CoordinationService): Promise<readonly MemberFacts[]> {
  const list = await new Promise<MemberList | ServiceFailure>((complete) =>
    service.members(false, { complete }),
  );
  return isServiceFailure(list) ? [] : list.members;
}

export function failure(problem: string, remedy: string): HealthFinding {
  return { severity: 'failure', problem, remedy };
}

export function degraded(problem: string, remedy: string): HealthFinding {
  return { severity: 'degraded', problem, remedy };
}

export function warning(problem: string, remedy: string): HealthFinding {
  return { severity: 'warning', problem, remedy };
}

function alarmFinding(kind: keyof typeof ALARMS): HealthFinding {
  return failure(`the alarm ${kind.toUpperCase()} is active`, ALARMS[kind]);
}

function quorumFindings(what: string, voterCount: number, away: readonly string[]): HealthFinding[] {
  if (away.length === 0) return [];
  const left = voterCount - away.length;
  const facts = `${left} of ${voterCount} voters without ${away.join(', ')}`;
  return 2 * left > voterCount
    ? [degraded(`${what} has ${facts}`, START_MEMBERS)]
    : [failure(`${what} has no majority: ${facts}`, START_MEMBERS)];
}
