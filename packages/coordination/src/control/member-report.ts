/** What a member says about itself when another one asks. It reports work that it has just seen done. */
import { allMembers, type Membership, memberId, type ReplicaStatus } from '@synod/consensus';
import type { PlacementAccount } from '../service/placement/leader-placement.ts';
import { type CopyFacts, factsOfState, type StoreReport, tryWrite } from './copy-facts.ts';
import { type ControlPorts, catchUp, type OwnAccount } from './ports.ts';
import { question } from './questions.ts';

/** The name of group 0 in reports. */
export const FIRST_GROUP = '0';
/** The question and the answer carry this, so that neither passes a path that drops large packets. */
export const PADDING = ' '.repeat(4096);
const KEEPS_UP_MS = 3_000;
/** A read goes to the leader, may wait for a round under way, has its own, and waits for the commit. */
const ROUND_TRIPS_A_READ = 4;
const COMMIT_POLL_MS = 20;
/** However often it is asked, a leader tries a write in a group at most this often. */
const TRIAL_INTERVAL_MS = 5_000;

/** The timeout is for the work beside the reads. Add `keepsUpMs` to it. */
export const REPORT = question<{ readonly triesWrites?: boolean; readonly padding?: string }, MemberReport>(
  'health-report',
  2_000,
);

export interface MemberReport extends OwnAccount {
  readonly zone?: string | undefined;
  readonly isWitness?: true | undefined;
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
  /** These are undefined if it runs an earlier release. */
  readonly network?: NetworkReport;
  readonly wallClockMs?: number;
  readonly padding?: string;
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
  /** At the leader: entries wait, and none was committed while it reported. */
  readonly isStuck?: boolean;
  /** At the leader: the members that answer it, and get entries as they come. */
  readonly followers: readonly string[];
  /** At a leader that moves to the best member by itself. */
  readonly placement?: PlacementAccount | undefined;
  /** See ReplicaStatus. */
  readonly snapshotFailure?: string | undefined;
  /** Undefined: the group has no store. */
  readonly store?: StoreReport | undefined;
}

type OpenCopy = Pick<CopyFacts, 'name' | 'account' | 'store'> & { readonly status: ReplicaStatus };

/** The names of the groups that this member keeps up with, and of those that it leads without committing. */
interface Evidence {
  readonly current: ReadonlySet<string>;
  readonly stuck: ReadonlySet<string>;
}

/** A member keeps up with a group if a linearizable read takes less than this. It grows with the longest link of the cluster. */
export function keepsUpMs({ cluster, roundTripMs }: ControlPorts): number {
  const roundTrips = [
    ...allMembers(cluster.replica.status().membership).map(roundTripMs),
    ...cluster.voterReports.current.flatMap(({ peers }) => peers.map((peer) => peer.roundTripMs)),
  ];
  return KEEPS_UP_MS + Math.round(ROUND_TRIPS_A_READ * Math.max(0, ...roundTrips.map((ms) => ms ?? 0)));
}

export class Reporter {
  private readonly ports: ControlPorts;
  /** By group: when this member last tried a write. */
  private readonly triedMs = new Map<string, number>();

  constructor(ports: ControlPorts) {
    this.ports = ports;
    ports.members.serve(REPORT, ({ triesWrites = false }) => this.report(triesWrites));
  }

  private async report(triesWrites: boolean): Promise<MemberReport> {
    const { ports } = this;
    const { directory } = ports.cluster.machine;
    const ids = [...directory.list(), ...directory.leaving()].map(({ id }) => id);
    const [account, evidence] = await Promise.all([
      ports.describe(triesWrites),
      this.gatherEvidence(triesWrites),
    ]);
    const hosted = ports.copies.copies().filter(({ isHosted }) => isHosted);
    const faults = hosted.flatMap(({ name, fault }) => (fault === undefined ? [] : [[name, fault] as const]));
    return {
      ...account,
      zone: ports.zone,
      isWitness: ports.isWitness || undefined,
      reaches: ids.filter((id) => ports.reaches(id)),
      replicas: Object.fromEntries(
        this.openCopies().map((copy) => [copy.name, replicaReport(copy, evidence)]),
      ),
      opening: hosted.flatMap(({ name, status }) => (status === undefined ? name : [])),
      faults: Object.fromEntries(faults),
      disputed: hosted.flatMap(({ name, isDisputed }) => (isDisputed ? name : [])),
      lastCopiesAt: [...new Set(hosted.flatMap(({ lastCopiesAt }) => lastCopiesAt))],
      network: networkReport(ports, ids),
      wallClockMs: ports.wallClockMs(),
      padding: PADDING,
    };
  }

  private async gatherEvidence(triesWrites: boolean): Promise<Evidence> {
    const { ports } = this;
    const { cluster, copies } = ports;
    const endMs = ports.nowMs() + keepsUpMs(ports);
    await copies.refresh();
    const led = this.openCopies().filter(({ status }) => status.leader !== undefined);
    const leading = led.filter(({ status }) => status.role === 'leader');
    if (triesWrites) this.tryWrites(leading);
    const current = new Set<string>();
    const reads = led.map(async ({ name }) => {
      if (await (name === FIRST_GROUP ? catchUp(cluster) : copies.catchUp(name))) current.add(name);
    });
    await Promise.race([Promise.all(reads), ports.sleep(endMs - ports.nowMs())]);
    const inTime = new Set(current);
    // A read needs only heartbeats, so it passes also where entries do not.
    for (; ; await ports.sleep(COMMIT_POLL_MS)) {
      await copies.refresh();
      const stuck = this.openCopies().filter(
        ({ name, status: { role, commitIndex, lastIndex } }) =>
          role === 'leader' &&
          commitIndex < lastIndex &&
          commitIndex === leading.find((before) => before.name === name)?.status.commitIndex,
      );
      if (stuck.length === 0 || ports.nowMs() >= endMs)
        return { current: inTime, stuck: new Set(stuck.map(({ name }) => name)) };
    }
  }

  private tryWrites(leading: readonly OpenCopy[]): void {
    const { cluster, copies, nowMs } = this.ports;
    for (const [name, atMs] of this.triedMs)
      if (nowMs() - atMs > TRIAL_INTERVAL_MS) this.triedMs.delete(name);
    for (const { name } of leading.filter(({ name }) => !this.triedMs.has(name))) {
      this.triedMs.set(name, nowMs());
      if (name === FIRST_GROUP) tryWrite(cluster);
      else copies.tryWrite(name);
    }
  }

  /** Group 0 comes first. */
  private openCopies(): OpenCopy[] {
    const { cluster, copies } = this.ports;
    return [
      { name: FIRST_GROUP, status: cluster.replica.status(), ...factsOfState(cluster) },
      ...copies
        .copies()
        .flatMap(({ status, ...copy }) => (status && copy.isHosted ? { ...copy, status } : [])),
    ];
  }
}

function networkReport(ports: ControlPorts, ids: readonly string[]): NetworkReport {
  const { voterReports, replica, service } = ports.cluster;
  const timeoutMs = replica.electionTimeoutTicks * ports.tickMs;
  const peers = ids
    .filter((id) => id !== service.memberId)
    .map((id) => [id, { roundTripMs: ports.roundTripMs(id), isHeard: voterReports.hears(memberId(id)) }]);
  return {
    rank: voterReports.rank,
    // The flag is rounded to ticks.
    raisedTimeoutMs: timeoutMs >= ports.electionTimeoutMs + ports.tickMs ? timeoutMs : undefined,
    peers: Object.fromEntries(peers),
  };
}

function replicaReport({ name, status, account, store }: OpenCopy, evidence: Evidence): ReplicaReport {
  const { leader, epoch, commitIndex, appliedIndex, membership, progress } = status;
  return {
    leader,
    epoch,
    commitIndex,
    appliedIndex,
    membership,
    isCurrent: evidence.current.has(name),
    isStuck: evidence.stuck.has(name),
    followers: progress.flatMap(({ id, recentlyActive, state }) =>
      recentlyActive && state === 'replicate' ? id : [],
    ),
    placement: account,
    snapshotFailure: status.snapshotFailure,
    store,
  };
}
