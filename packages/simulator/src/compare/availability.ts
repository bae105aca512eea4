/** Measures how available a cluster is on a bad network, and judges that by the rules W1 to W5. */
import { key, leaseId, putCommand } from '@synod/coordination';
import type { SimulatedMember } from '../members/simulated-member.ts';
import { require } from '../model/rule-broken.ts';
import type { BadNetwork } from './bad-networks.ts';
import type { CalmCluster } from './calm-cluster.ts';

export interface Availability {
  /** The puts that were sent once the cluster had settled. */
  readonly puts: number;
  /** The times of those that succeeded. */
  readonly latenciesMs: readonly number[];
  readonly largePutsFailed: number;
  /** Since the strike. */
  readonly elections: number;
  /** From the strike until another member led; Infinity if none did. */
  readonly replacedMs: number;
  /** The bytes sent and written, in multiples of what the large puts need. Undefined without large puts. */
  readonly copies: { readonly sent: number; readonly written: number } | undefined;
  /** By how much a lease without keep-alives outlived its TTL; Infinity if it did not end. */
  readonly leaseLateMs: number;
}

const FOUNDING_MS_MAX = 60_000;
/** Time to measure the round trips. */
const WARM_UP_MS = 10_000;
const WATCHED_MS = 60_000;
/** Longer than any request may take. */
const ANSWER_MS_MAX = 100_000;
const PUT_INTERVAL_MS = 200;
const LARGE_PUT_INTERVAL_MS = 10_000;
const STEP_MS = 50;
const LARGE_BYTES = 1024 * 1024;
const SMALL_BYTES = 10;
const LEASE = leaseId('0000000000000001');
const LEASE_SECONDS = 30;

const SUCCESS_SHARE_MIN = 0.99;
/** Small puts and heartbeats add about a tenth. */
const COPIES_MAX = 1.3;
/** Beside the messages of its grant and its expiry, a lease may wait behind one large put. */
const LEASE_LATE_MS_MAX = 7_000;

/** Each member in turn gets a small put, five a second. @throws RuleBroken */
export function measureAvailability(cluster: CalmCluster, network: BadNetwork): Availability {
  const { world } = cluster;
  const { members, queue, checker } = world;
  found(cluster);
  const first = cluster.leader;
  const before = { elections: checker.elections, sent: world.network.bytes, written: writtenBytes(members) };
  network.strike(world, first);
  const struckMs = cluster.nowMs;
  const { settleMs, largePuts = { count: 0, at: 'leader' } } = network;
  const latenciesMs: number[] = [];
  let [puts, waiting, largePutsFailed] = [0, 0, 0];
  let replacedMs = Number.POSITIVE_INFINITY;
  const planPut = (afterMs: number, place: number, bytes: number, done: (ms: number | undefined) => void) => {
    waiting++;
    queue.after(afterMs, () =>
      put(cluster, cluster.member(place % members.length), bytes, (ms) => {
        waiting--;
        done(ms);
      }),
    );
  };
  for (let number = 0; number * PUT_INTERVAL_MS < settleMs + WATCHED_MS; number++)
    planPut(number * PUT_INTERVAL_MS, number, SMALL_BYTES, (ms) => {
      if (number * PUT_INTERVAL_MS < settleMs) return;
      puts++;
      if (ms !== undefined) latenciesMs.push(ms);
    });
  const isForwarded = largePuts.at === 'follower';
  for (let number = 0; number < largePuts.count; number++)
    planPut(1_000 + number * LARGE_PUT_INTERVAL_MS, first.place + Number(isForwarded), LARGE_BYTES, (ms) => {
      if (ms === undefined) largePutsFailed++;
    });
  const lease = watchLease(cluster, settleMs);
  const isOver = (): boolean => {
    if ((world.leader() ?? first) !== first) replacedMs = Math.min(replacedMs, cluster.nowMs - struckMs);
    lease.look();
    return waiting === 0;
  };
  cluster.until(isOver, settleMs + WATCHED_MS + ANSWER_MS_MAX, STEP_MS);
  require(waiting === 0, 'R21', () => `${network.title}: ${waiting} puts are never answered`);
  const largeBytes = largePuts.count * LARGE_BYTES;
  const sent = (world.network.bytes - before.sent) / largeBytes / (members.length - 1 + Number(isForwarded));
  const written = (writtenBytes(members) - before.written) / largeBytes / members.length;
  return {
    puts,
    latenciesMs,
    largePutsFailed,
    elections: checker.elections - before.elections,
    replacedMs,
    copies: largeBytes === 0 ? undefined : { sent, written },
    leaseLateMs: lease.lateMs,
  };
}

/** @throws RuleBroken */
export function judgeAvailability(network: BadNetwork, measured: Availability): void {
  const { puts, latenciesMs, largePutsFailed, elections, replacedMs, copies, leaseLateMs } = measured;
  const demand = (holds: boolean, rule: string, text: string): void =>
    require(holds, rule, () => `${network.title}: ${text}`);
  if (copies !== undefined) {
    demand(copies.sent <= COPIES_MAX, 'W2', `a large put is sent ${copies.sent.toFixed(1)} times`);
    demand(copies.written <= COPIES_MAX, 'W2', `a large put is written ${copies.written.toFixed(1)} times`);
  }
  if (network.leader === 'goes') {
    demand(replacedMs <= network.settleMs, 'W5', `the leader is not replaced within ${network.settleMs} ms`);
    demand(elections === 1, 'W5', `the leader changes ${elections} times`);
  }
  demand(
    latenciesMs.length >= SUCCESS_SHARE_MIN * puts,
    'R21',
    `${latenciesMs.length} of ${puts} puts succeed`,
  );
  demand(largePutsFailed === 0, 'R21', `${largePutsFailed} large puts fail`);
  if (network.leader === 'stays') demand(elections === 0, 'R21', `${elections} elections take place`);
  // A new leader gives every lease its whole TTL again.
  if (elections === 0)
    demand(
      leaseLateMs <= LEASE_LATE_MS_MAX,
      'W4',
      `a lease outlives its TTL by ${leaseLateMs.toFixed(0)} ms`,
    );
}

/** Waits for a leader and the current cluster version. */
function found(cluster: CalmCluster): void {
  const { world } = cluster;
  const isFounded = (): boolean =>
    world.leader() !== undefined &&
    world.members.every(({ life, modules }) => life?.machine.clusterVersion === modules.version);
  cluster.until(isFounded, FOUNDING_MS_MAX, STEP_MS);
  world.advance(WARM_UP_MS);
  require(isFounded(), 'W3', () => 'a new cluster finds no leader, or does not agree on its version');
}

/** `done` gets the time that the put took, or undefined if it failed. */
function put(
  cluster: CalmCluster,
  member: SimulatedMember,
  bytes: number,
  done: (ms: number | undefined) => void,
): void {
  const sentMs = cluster.nowMs;
  member.run(() =>
    member.life!.service.submit(putCommand(key(`k${bytes}`), new Uint8Array(bytes).fill(1)), {
      complete: ({ kind }) => done(kind === 'put' ? cluster.nowMs - sentMs : undefined),
    }),
  );
}

/** Grants a lease after a while. `look` notes when it has ended. */
function watchLease(cluster: CalmCluster, afterMs: number): { lateMs: number; look(): void } {
  const { queue, reference, leaseTimes } = cluster.world;
  let dueMs: number | undefined;
  queue.after(afterMs, () => {
    const member = cluster.world.leader() ?? cluster.member(0);
    const sent = leaseTimes.now();
    const complete = ({ kind }: { readonly kind: string }): void => {
      if (kind !== 'leaseGranted') return;
      leaseTimes.granted(LEASE, LEASE_SECONDS, sent);
      dueMs = cluster.nowMs + LEASE_SECONDS * 1000;
    };
    member.run(() =>
      member.life!.service.submit(
        { module: 'leases', kind: 'grant', id: LEASE, ttlSeconds: LEASE_SECONDS },
        { complete },
      ),
    );
  });
  return {
    lateMs: Number.POSITIVE_INFINITY,
    look() {
      if (dueMs !== undefined && !reference.leases.leases.has(LEASE))
        this.lateMs = Math.min(this.lateMs, cluster.nowMs - dueMs);
    },
  };
}

function writtenBytes(members: readonly SimulatedMember[]): number {
  return members.reduce((sum, { disk }) => sum + disk.writtenBytes, 0);
}
