/** The networks and disks under which the clusters are measured. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Network } from './network.ts';

/** Members are given by their places, with the roles that they have before the trouble. */
export interface Scene {
  readonly network: Network;
  readonly leader: number;
  readonly followers: readonly [number, number];
  /** Sends one put of 1 MiB, which is not counted. */
  putLarge(place: number): void;
  slowSyncs(places: readonly number[], delayMs: number): void;
}

export interface Row {
  readonly title: string;
  /** Begins the trouble, which lasts until the end. */
  begin(scene: Scene): void | Promise<void>;
  /** The members whose clients write. Default: all. */
  writers?(scene: Scene): readonly number[];
  /** The interval between puts of 1 MiB. Infinity: only one. */
  readonly largePutEveryMs?: number;
  /** Another member should take over. */
  readonly hasBadLeader?: true;
}

const HOUR_MS = 3_600_000;

export const ROWS: Readonly<Record<string, Row>> = {
  thin: {
    title: '2 Mbit/s, one put of 1 MiB',
    begin: ({ network }) => network.set({ bitsPerSecond: 2_000_000 }),
    largePutEveryMs: Infinity,
  },
  lossy: {
    title: '80 ms, 5 % loss, 1 MiB every 10 s',
    begin: ({ network }) => network.set({ roundTripMs: 80, loss: 0.05 }),
    largePutEveryMs: 10_000,
  },
  broken: {
    title: '600 ms, the links broke once',
    async begin({ network }) {
      network.set({ roundTripMs: 600 });
      await sleep(10_000);
      await network.breakLinks();
    },
  },
  cut: {
    title: 'a follower cut from the leader',
    begin: ({ network, leader, followers }) => network.set({ loss: 1 }, [leader], [followers[0]]),
    writers: ({ followers }) => [followers[0]],
    hasBadLeader: true,
  },
  far: {
    title: 'the leader 80 ms from the others',
    begin: ({ network, leader, followers }) => network.set({ roundTripMs: 80 }, [leader], followers),
    writers: ({ followers }) => followers,
    hasBadLeader: true,
  },
  mtu: {
    title: 'the leader drops large packets',
    begin({ network, leader, followers, putLarge }) {
      network.set({ packetBytesMax: 1_200 }, [leader], followers);
      putLarge(leader);
    },
    writers: ({ followers }) => followers,
    hasBadLeader: true,
  },
  slow: {
    title: 'syncs of 1.5 s, 1 MiB every 10 s',
    begin: ({ slowSyncs, leader, followers }) => slowSyncs([leader, ...followers], 1_500),
    largePutEveryMs: 10_000,
  },
  stalled: {
    title: 'the leader’s disk stalls',
    begin: ({ slowSyncs, leader }) => slowSyncs([leader], HOUR_MS),
    writers: ({ followers }) => followers,
    hasBadLeader: true,
  },
  long: {
    title: 'a round trip of 2 s',
    begin: ({ network }) => network.set({ roundTripMs: 2_000 }),
  },
};
