/** Measures the replacement of one, two or three of three members: its duration and the longest time without a commit. */
import { decodeMembership, type MemberId, type Membership } from '@synod/consensus';
import type { ProtocolUnderTest } from '../checkers/protocol-under-test.ts';
import { CalmCluster } from './calm-cluster.ts';
import { type MeasurementTable, whole } from './measurement-table.ts';

const SEED = 1;
const DELAY_MS = 10;
const ENTRIES = 1_000;
const LIMIT_MS = 60_000;
const PUT_EVERY_MS = 1;
const RETRY_MS = 500;
/** Puts run for this long before and after the change. */
const STEADY_MS = 2_000;

interface Change {
  readonly ms: number;
  readonly entries: number;
  readonly longestGapMs: number;
}

export function measureMembership(protocols: readonly ProtocolUnderTest[]): MeasurementTable {
  const rows = [1, 2, 3].map((replaced) => [
    `${replaced} of 3`,
    ...protocols.flatMap((protocol) => {
      const { ms, entries, longestGapMs } = replace(protocol, replaced);
      return [whole(ms), String(entries), whole(longestGapMs)];
    }),
  ]);
  return {
    name: 'membership',
    title: `Time and log entries needed to replace members with empty members, and the longest gap between commits. The log starts with ${whole(ENTRIES)} entries, and a put arrives every millisecond. The one-way delay is ${DELAY_MS} ms`,
    columns: ['replaced', ...protocols.flatMap(({ name }) => [`${name}: ms`, 'entries', 'longest gap, ms'])],
    rows,
  };
}

/** The leader is replaced only if all three members are. */
function replace(protocol: ProtocolUnderTest, replaced: number): Change {
  const cluster = new CalmCluster({ protocol, members: 3, seed: SEED, delayMs: DELAY_MS });
  const { world } = cluster;
  cluster.makeLeader(0);
  cluster.fill(ENTRIES);
  const old = world.members.map(({ id }) => id);
  const fresh = Array.from({ length: replaced }, () => world.recruit().id);
  const wanted = [...old.slice(0, 3 - replaced), ...fresh].sort();
  const commits = new CommitGaps(cluster);
  cluster.until(() => commits.putOne(), STEADY_MS, PUT_EVERY_MS);
  const memberships = new Memberships(cluster);
  const countBefore = memberships.count;
  let askedMs = Number.NEGATIVE_INFINITY;
  const isThere = (): boolean => {
    commits.putOne();
    if (memberships.isThere(wanted)) return true;
    if (cluster.nowMs < askedMs + RETRY_MS) return false;
    askedMs = cluster.nowMs;
    world.leader()?.life?.replica.changeMembership({ voters: wanted, learners: [] });
    return false;
  };
  const ms = cluster.until(isThere, LIMIT_MS, PUT_EVERY_MS);
  const entries = memberships.count - countBefore;
  cluster.until(() => commits.putOne(), STEADY_MS, PUT_EVERY_MS);
  return { ms, entries, longestGapMs: commits.longestMs };
}

/** Sends puts to the current leader and measures the gaps between their commits. */
class CommitGaps {
  longestMs = 0;
  private readonly cluster: CalmCluster;
  private lastMs: number | undefined;

  constructor(cluster: CalmCluster) {
    this.cluster = cluster;
  }

  /** @returns false, so that `CalmCluster.until` can call it as a condition */
  putOne(): false {
    const { cluster } = this;
    const leader = cluster.world.leader();
    if (leader !== undefined) cluster.put(leader, (failure) => this.ended(failure !== undefined));
    return false;
  }

  private ended(isFailure: boolean): void {
    if (isFailure) return;
    const { nowMs } = this.cluster;
    this.longestMs = Math.max(this.longestMs, nowMs - (this.lastMs ?? nowMs));
    this.lastMs = nowMs;
  }
}

/** Follows the committed log and counts its memberships. */
class Memberships {
  count = 0;
  newest: Membership | undefined;
  private readonly cluster: CalmCluster;
  private read = 0;

  constructor(cluster: CalmCluster) {
    this.cluster = cluster;
    this.readOn();
  }

  readOn(): void {
    const { commandLog } = this.cluster.world;
    while (this.read < commandLog.last) {
      this.read++;
      const entry = commandLog.at(this.read)!;
      if (entry.kind !== 'membership') continue;
      this.count++;
      this.newest = decodeMembership(entry.payload);
    }
  }

  isThere(voters: readonly MemberId[]): boolean {
    this.readOn();
    const { newest } = this;
    return newest?.outgoingVoters.length === 0 && newest.voters.join() === voters.join();
  }
}
