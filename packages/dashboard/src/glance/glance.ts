/** The cluster at a glance, as the dashboard and `synod top` gather it. */

import type { Heaviest } from './heaviest.ts';
import type { MemberLoad } from './member-load.ts';
import type { HealthVerdict, MemberSite } from './verdict.ts';

export interface ClusterGlance {
  readonly members: readonly GlanceMember[];
  readonly alarms: readonly { readonly member: string; readonly kind: 'noSpace' | 'corrupt' }[];
  /** Undefined: no member gave one. */
  readonly health?: HealthVerdict | undefined;
  /** Only in `synod top`, and only for root. */
  readonly heaviest?: Heaviest | undefined;
}

export interface GlanceMember {
  /** 16 hex digits. */
  readonly id: string;
  readonly name: string;
  readonly isLearner: boolean;
  readonly peerUrls: readonly string[];
  readonly isReachable: boolean;
  /** Undefined: the member is not reachable, or does not report. */
  readonly vitals: MemberVitals | undefined;
}

/** What a member says about itself. */
export interface MemberVitals {
  readonly leader: string | undefined;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly storeBytesUsed: number;
  /** 0: no quota. */
  readonly storeBytesMax: number;
  readonly version: string;
  /** The ids of the members that it is connected to. Undefined: not known. */
  readonly connectedTo: readonly string[] | undefined;
  readonly load: MemberLoad | undefined;
  readonly diskBytesFree?: number | undefined;
  readonly uptimeSeconds?: number;
  readonly dashboardUrl?: string | undefined;
  readonly database?: DatabaseVitals | undefined;
  /** The groups beside the first. A replica is undefined if the member has not opened the group. */
  readonly groups?: readonly { readonly name: string; readonly replica: GlanceReplica | undefined }[];
}

export interface DatabaseVitals {
  readonly role: string;
  readonly sessions: number | undefined;
  readonly takeovers: number | undefined;
  readonly walPosition: number | undefined;
  readonly lagBytes: number | undefined;
  readonly archiveBytes: number | undefined;
  readonly transactionIdAge?: number | undefined;
}

export interface GlanceReplica {
  readonly leads: boolean;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
}

export type GlanceRole = 'leader' | 'follower' | 'learner' | 'witness' | 'unreachable';

/** The leader of the highest term. Followers name a dead leader until their timeout, so their word alone does not count. */
export function leaderOf({ members }: ClusterGlance): GlanceMember | undefined {
  const reports = members.flatMap(({ vitals }) => (vitals?.leader === undefined ? [] : [vitals]));
  const [latest] = reports.sort((a, b) => b.term - a.term);
  const named = members.find(({ id }) => id === latest?.leader);
  if (named === undefined) return undefined;
  const voters = members.filter(({ isLearner }) => !isLearner);
  const areFew = voters.filter(({ isReachable }) => isReachable).length < majorityOf(voters);
  // A leader that has lost its majority steps down only after a timeout.
  if (areFew && named.isReachable && !hasMajority(named, voters)) return undefined;
  if (named.vitals !== undefined) return named.vitals.leader === named.id ? named : undefined;
  const isHeard = reports.some(({ connectedTo }) => connectedTo?.includes(named.id));
  return named.isReachable || isHeard ? named : undefined;
}

export const majorityOf = (voters: readonly GlanceMember[]): number => Math.floor(voters.length / 2) + 1;

/** Whether the member is connected to enough voters to lead. */
export function hasMajority({ id, vitals }: GlanceMember, voters: readonly GlanceMember[]): boolean {
  return (
    voters.filter((voter) => voter.id === id || vitals?.connectedTo?.includes(voter.id)).length >=
    majorityOf(voters)
  );
}

export function roleOf(member: GlanceMember, glance: ClusterGlance): GlanceRole {
  if (!member.isReachable) return 'unreachable';
  if (member === leaderOf(glance)) return 'leader';
  if (member.isLearner) return 'learner';
  return siteOf(member, glance)?.isWitness ? 'witness' : 'follower';
}

/** Undefined: the member has no zone and is no witness, or does not run. */
export function siteOf(
  member: Pick<GlanceMember, 'name'>,
  { health }: Pick<ClusterGlance, 'health'>,
): MemberSite | undefined {
  return health?.sites?.find(({ name }) => name === member.name);
}

export function byName(a: GlanceMember, b: GlanceMember): number {
  return a.name.localeCompare(b.name, 'en', { numeric: true });
}

export function groupNames(members: readonly GlanceMember[]): string[] {
  return [...new Set(members.flatMap(({ vitals }) => vitals?.groups ?? []).map(({ name }) => name))].sort();
}

export function replicaOf({ vitals }: GlanceMember, group: string): GlanceReplica | undefined {
  return vitals?.groups?.find(({ name }) => name === group)?.replica;
}

/** The highest value that any member reports. Undefined: none does. */
export function highest(
  { members }: ClusterGlance,
  read: (vitals: MemberVitals) => number | undefined,
): number | undefined {
  const values = members.flatMap(({ vitals }) => (vitals && read(vitals)) ?? []);
  return values.length === 0 ? undefined : Math.max(...values);
}

/** Committed entries that the member has yet to apply. */
export function lagOf({ vitals }: GlanceMember, glance: ClusterGlance): number | undefined {
  return vitals && Math.max(0, highest(glance, ({ commitIndex }) => commitIndex)! - vitals.appliedIndex);
}
