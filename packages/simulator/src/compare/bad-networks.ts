/** The networks and disks on which a cluster must stay available, and what it owes on each. */
import type { SimulatedMember } from '../members/simulated-member.ts';
import type { World } from '../run/world.ts';

export interface BadNetwork {
  readonly title: string;
  /** One way, on every link, from the start. */
  readonly delayMs: number;
  /** Strikes a cluster that has a leader. */
  strike(world: World, leader: SimulatedMember): void;
  /** Puts count once this time has passed since the strike. */
  readonly settleMs: number;
  /** `stays`: no election takes place. `goes`: another member leads when the cluster has settled, and stays. */
  readonly leader: 'stays' | 'goes' | 'any';
  /** Puts of 1 MiB, beside the small ones. */
  readonly largePuts?: { readonly count: number; readonly at: 'leader' | 'follower' };
}

const MIB = 1024 * 1024;
const TWO_MEGABITS = 250_000;
const REPLACEMENT_MS = 15_000;

export const BAD_NETWORKS: readonly BadNetwork[] = [
  {
    title: '2 Mbit/s, one put of 1 MiB',
    delayMs: 1,
    strike: (world) => narrow(world),
    settleMs: 0,
    leader: 'stays',
    largePuts: { count: 1, at: 'leader' },
  },
  {
    title: '80 ms, 5 % loss, 2 Mbit/s, 1 MiB every 10 s',
    delayMs: 40,
    strike(world) {
      narrow(world);
      world.network.conditions = { ...world.network.conditions, segmentLossProbability: 0.05 };
    },
    settleMs: 0,
    leader: 'stays',
    largePuts: { count: 6, at: 'leader' },
  },
  { title: '600 ms, all links break once', delayMs: 300, strike: breakLinks, settleMs: 0, leader: 'stays' },
  {
    title: '2 s, all links break once',
    delayMs: 1_000,
    strike: breakLinks,
    settleMs: REPLACEMENT_MS,
    leader: 'any',
  },
  {
    title: 'a follower is cut from the leader only',
    delayMs: 1,
    strike({ network, members }, { place }) {
      network.cut(place, (place + 1) % members.length);
      network.cut((place + 1) % members.length, place);
    },
    settleMs: REPLACEMENT_MS,
    leader: 'goes',
  },
  {
    title: 'the leader is 80 ms from the others',
    delayMs: 1,
    strike({ network, members }, { place }) {
      for (const other of members) {
        network.setLag(place, other.place, 39);
        network.setLag(other.place, place, 39);
      }
    },
    settleMs: REPLACEMENT_MS,
    leader: 'goes',
  },
  {
    title: 'the leader stalls for 400 ms of every 500',
    delayMs: 1,
    strike: stall,
    settleMs: REPLACEMENT_MS,
    leader: 'goes',
  },
  {
    title: "the leader's syncs take 300 ms",
    delayMs: 1,
    strike(_, { disk }) {
      disk.slowness = 300;
    },
    settleMs: REPLACEMENT_MS,
    leader: 'goes',
  },
  {
    title: 'all disks take 2.5 s a MiB, one put of 1 MiB',
    delayMs: 1,
    strike({ members }) {
      for (const { disk } of members) disk.bytesPerSecond = MIB / 2.5;
    },
    settleMs: 0,
    leader: 'any',
    largePuts: { count: 1, at: 'follower' },
  },
];

function narrow({ network, members }: World): void {
  for (const from of members)
    for (const to of members) network.setBandwidth(from.place, to.place, TWO_MEGABITS);
}

function breakLinks({ network, members }: World): void {
  for (const { place } of members) for (let other = 0; other < place; other++) network.reset(place, other);
}

function stall(world: World, member: SimulatedMember): void {
  member.pause();
  world.queue.after(400, () => member.resume());
  world.queue.after(500, () => stall(world, member));
}
