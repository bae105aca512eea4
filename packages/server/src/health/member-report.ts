/** What a member says about itself when another one asks. Fields may be added, but none may change its meaning. */
import { setTimeout as delay } from 'node:timers/promises';
import { allMembers, type Membership, memberId, type ReplicaStatus, type Transport } from '@synod/consensus';
import type { CoordinationMember, PlacementAccount } from '@synod/coordination';
import type { RunningCapability } from '../contract/capability.ts';
import { type CopyFacts, type StoreReport, storeReport } from '../groups/copy-facts.ts';
import type { MemberGroups } from '../groups/member-groups.ts';
import type { HealthFinding } from '../host/health.ts';
import type { Host } from '../host/host.ts';
import { releaseVersion } from '../release/release-version.ts';
import { ownFindings } from './own-findings.ts';

/** The name of group 0 in reports. */
export const FIRST_GROUP = '0';
const KEEPS_UP_MS = 3_000;
/** A read goes to the leader, may wait for a round under way, has its own, and waits for the commit. */
const ROUND_TRIPS_A_READ = 4;

export interface HealthSources {
  readonly host: Host;
  readonly cluster: CoordinationMember;
  readonly transport: Pick<Transport, 'roundTrip'>;
  readonly groups: MemberGroups;
  readonly capabilities: ReadonlyMap<string, RunningCapability>;
}

export interface MemberReport {
  readonly release: string;
  readonly zone?: string | undefined;
  readonly isWitness?: true | undefined;
  /** Those that it can give an account of. A witness has none. */
  readonly capabilities: readonly string[];
  /** The values of the flags that all members should agree on. */
  readonly flags: Readonly<Record<string, string>>;
  /** Ids of the members that it has a link to, and its own. */
  readonly reaches: readonly string[];
  /** By group. One that the member has not opened is missing. */
  readonly replicas: Readonly<Record<string, ReplicaReport>>;
  /** The groups that it hosts and has no replica of now. */
  readonly opening: readonly string[];
  /** By group: why the member has taken it down. */
  readonly faults: Readonly<Record<string, string>>;
  /** The groups whose stores differed at the last comparison, without a majority for one. */
  readonly disputed: readonly string[];
  /** Ids of the members that have data of which no reachable member has a copy. */
  readonly lastCopiesAt: readonly string[];
  readonly findings: readonly HealthFinding[];
  /** Undefined: it runs an earlier release. */
  readonly network?: NetworkReport;
}

export interface NetworkReport {
  readonly rank: number;
  /** The election timeout in force in group 0. Undefined: that of its flag. */
  readonly raisedTimeoutMs: number | undefined;
  /** By the id of another member. `isHeard` is defined between voters that have known each other for some seconds. */
  readonly peers: Readonly<
    Record<string, { readonly roundTripMs: number | undefined; readonly isHeard: boolean | undefined }>
  >;
}

export interface ReplicaReport {
  readonly leader: string | undefined;
  readonly epoch: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly membership: Pick<Membership, 'voters' | 'outgoingVoters'>;
  /** A quorum has confirmed the leader just now, and this member has applied everything that was committed then. */
  readonly isCurrent: boolean;
  /** At the leader: the members that answer it, and get entries as they come. */
  readonly followers: readonly string[];
  /** At a leader that moves to the best member by itself. */
  readonly placement?: PlacementAccount | undefined;
  /** Undefined: the group has no store. */
  readonly store?: StoreReport | undefined;
}

/** A member keeps up with a group if a linearizable read takes less than this. It grows with the longest link of the cluster. */
export function keepsUpMs({ cluster, transport }: HealthSources): number {
  const roundTrips = [
    ...allMembers(cluster.replica.status().membership).map((id) => transport.roundTrip?.(id)?.smoothedMs),
    ...cluster.voterReports.current.flatMap(({ peers }) => peers.map(({ roundTripMs }) => roundTripMs)),
  ];
  return KEEPS_UP_MS + Math.round(ROUND_TRIPS_A_READ * Math.max(0, ...roundTrips.map((ms) => ms ?? 0)));
}

export async function reportOf(sources: HealthSources): Promise<MemberReport> {
  const { host, cluster, groups, capabilities } = sources;
  const { directory } = cluster.machine;
  const ids = [...directory.list(), ...directory.leaving()].map(({ id }) => id);
  const [findings, current] = await Promise.all([ownFindings(host), currentGroups(sources)]);
  await groups.refresh();
  const hosted = groups.copies().filter(({ isHosted }) => isHosted);
  const first = {
    name: FIRST_GROUP,
    status: cluster.replica.status(),
    account: cluster.placement.account(),
    store: storeReport(cluster.service),
  };
  const replicas = [first, ...hosted].flatMap(({ name, status, ...copy }) =>
    status === undefined ? [] : [[name, replicaReport(status, copy, current.has(name))] as const],
  );
  const faults = hosted.flatMap(({ name, fault }) => (fault === undefined ? [] : [[name, fault] as const]));
  return {
    release: releaseVersion(),
    zone: host.config.zone,
    isWitness: host.config.isWitness,
    capabilities: host.config.isWitness ? [] : [...capabilities.keys()],
    flags: host.config.sharedFlags ?? {},
    reaches: ids.filter((id) => host.reaches(id)),
    replicas: Object.fromEntries(replicas),
    opening: hosted.flatMap(({ name, status }) => (status === undefined ? name : [])),
    faults: Object.fromEntries(faults),
    disputed: hosted.flatMap(({ name, isDisputed }) => (isDisputed ? name : [])),
    lastCopiesAt: [...new Set(hosted.flatMap(({ lastCopiesAt }) => lastCopiesAt))],
    findings,
    network: networkReport(sources, ids),
  };
}

function networkReport({ host, cluster, transport }: HealthSources, ids: readonly string[]): NetworkReport {
  const { heartbeatMs, electionTimeoutMs } = host.config;
  const { voterReports, replica } = cluster;
  const timeoutMs = replica.electionTimeoutTicks * heartbeatMs;
  const peers = ids
    .filter((id) => id !== host.service.memberId)
    .map(memberId)
    .map((id) => [
      id,
      { roundTripMs: transport.roundTrip?.(id)?.smoothedMs, isHeard: voterReports.hears(id) },
    ]);
  return {
    rank: voterReports.rank,
    // The flag is rounded to ticks.
    raisedTimeoutMs: timeoutMs >= electionTimeoutMs + heartbeatMs ? timeoutMs : undefined,
    peers: Object.fromEntries(peers),
  };
}

/** The names of the groups that this member keeps up with. */
async function currentGroups(sources: HealthSources): Promise<Set<string>> {
  const { cluster, groups } = sources;
  const current = new Set<string>();
  const readFirst = () =>
    new Promise<boolean>((done) => cluster.replica.read((failure) => done(failure === undefined)));
  const late = delay(keepsUpMs(sources), undefined, { ref: false });
  await groups.refresh();
  const led = [{ name: FIRST_GROUP, status: cluster.replica.status() }, ...groups.copies()].filter(
    ({ status }) => status?.leader !== undefined,
  );
  const reads = led.map(async ({ name }) => {
    if (await (name === FIRST_GROUP ? readFirst() : groups.catchUp(name))) current.add(name);
  });
  await Promise.race([Promise.all(reads), late]);
  return new Set(current);
}

function replicaReport(
  { leader, epoch, commitIndex, appliedIndex, membership, progress }: ReplicaStatus,
  { account, store }: Pick<CopyFacts, 'account' | 'store'>,
  isCurrent: boolean,
): ReplicaReport {
  const followers = progress.flatMap(({ id, recentlyActive, state }) =>
    recentlyActive && state === 'replicate' ? id : [],
  );
  return {
    leader,
    epoch,
    commitIndex,
    appliedIndex,
    membership,
    isCurrent,
    followers,
    placement: account,
    store,
  };
}
