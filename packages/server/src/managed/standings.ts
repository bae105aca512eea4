/** What managed members ask each other, outside the log. */
import type { MemberFacts } from '@synod/coordination';
import type { HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { membersOf } from '../host/health.ts';
import type { Host } from '../host/host.ts';
import { QUESTION_TIMEOUT_MS } from './limits.ts';

export const MANAGED_QUESTION = {
  standing: 'managed-standing',
  trial: 'managed-trial',
  callBack: 'managed-call-back',
  /** An observer asks the member above it for `standingsOf`. */
  standings: 'managed-standings',
} as const;

export interface ManagedStanding {
  /** Of the newest setup that the member has taken up. */
  readonly version: number;
  /** It still runs with earlier settings. */
  readonly isBehind: boolean;
  /** The pin of the authority that signed its certificates. */
  readonly pin: string;
  /** It is about to restart, or does not serve yet. */
  readonly isRestarting: boolean;
  /** Why it could not start with the cluster's settings. */
  readonly failure?: string | undefined;
  /** Sentences on its flags that override a setting. */
  readonly conflicts: readonly string[];
  /** The ids of the members that it has a link to. */
  readonly reaches: readonly string[];
}

export interface StandingMember extends MemberFacts {
  /** Undefined: it does not answer. */
  readonly standing?: ManagedStanding | undefined;
}

/** Of all members, this one too. */
export async function standingsOf(host: Host): Promise<StandingMember[]> {
  const ask = (id: string) =>
    host.members
      .ask<ManagedStanding>(id, MANAGED_QUESTION.standing, {}, QUESTION_TIMEOUT_MS)
      .catch(() => undefined);
  const members = await membersOf(host.service);
  return await Promise.all(members.map(async (member) => ({ ...member, standing: await ask(member.id) })));
}

export function failuresIn({ findings }: HealthVerdict): string[] {
  return findings.filter(({ severity }) => severity === 'failure').map(({ problem }) => problem);
}

/** With two sites of one member each, uploads lack a disk whenever one of the two is away. */
export function failuresBesideDisks(verdict: HealthVerdict): string[] {
  return failuresIn({ ...verdict, findings: verdict.findings.filter(({ isLackOfDisks }) => !isLackOfDisks) });
}
