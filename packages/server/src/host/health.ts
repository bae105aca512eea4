/** The health of the cluster as capabilities see it: what they report, and the verdict that they can pass on. */

import type { MemberFacts } from '@synod/coordination';
import type {
  CoordinationService,
  MemberList,
  ServiceFailure,
} from '@synod/coordination/service/service-api.ts';
import type { HealthFinding, HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import type { HttpRoute } from './http/http-routes.ts';
import { isServiceFailure } from './service-calls.ts';
import type { Uplink } from './uplink.ts';

export type { HealthFinding };

/** See `HealthQuestion.triesWrites`. */
export type HealthCheck = (
  triesWrites: boolean,
) => readonly HealthFinding[] | Promise<readonly HealthFinding[]>;

/** What `synod health` asks beside the capabilities. A check answers quickly, and also without a leader. */
export class HealthChecks {
  /** Every member runs these. Its name is put before each problem. */
  readonly ofMember: HealthCheck[] = [];
  /** Only the member that is asked runs these. */
  readonly ofCluster: HealthCheck[] = [];
}

export const CLUSTER_HEALTH_ROUTE = { method: 'GET', path: '/health/cluster' } as const;

export interface HealthQuestion {
  /** Names or ids of members and observers. The verdict is as if they were down. */
  readonly without: readonly string[];
  /** Whether idle groups must prove that they commit. Only the command asks for that, so that monitoring writes nothing. */
  readonly triesWrites?: boolean;
}

export interface ClusterHealth {
  judge(question: HealthQuestion): Promise<HealthVerdict>;
  /** For pages that ask often: the last verdict, if it is only some seconds old. */
  recent(): Promise<HealthVerdict>;
  /** For what an observer cannot answer itself. */
  readonly uplink: Uplink;
  /** Why this member's disk counts as failing, if it does. */
  diskTrouble(): string | undefined;
  /** Gives the verdict over HTTP, also on addresses that give no access to data. */
  readonly route: HttpRoute;
}

/** As this member knows them. */
export async function membersOf(service: CoordinationService): Promise<readonly MemberFacts[]> {
  const list = await new Promise<MemberList | ServiceFailure>((complete) =>
    service.members(false, { complete }),
  );
  return isServiceFailure(list) ? [] : list.members;
}

export const failure = finding('failure');
export const degraded = finding('degraded');
export const warning = finding('warning');

/** A limit of a sound layout. The verdict states it beside the members that may fail. As a finding, it would raise an alert for good. */
export function caveat(problem: string): HealthFinding {
  return { ...warning(problem, ''), isCaveat: true };
}

/** @param troubles `Tasks.troubles` */
export function taskFindings(troubles: ReadonlyMap<string, string>): HealthFinding[] {
  return Array.from(troubles, ([task, reason]) =>
    warning(`It cannot ${task}: ${reason.replace(/\.$/, '')}.`, 'It tries again by itself.'),
  );
}

function finding(severity: HealthFinding['severity']): (problem: string, remedy: string) => HealthFinding {
  return (problem, remedy) => ({ severity, problem, remedy });
}
