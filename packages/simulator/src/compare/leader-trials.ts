/** Situations in which leadership must move by itself, or must stay (W5). Each begins with a calm cluster that `first` leads. */
import { key, putCommand } from '@synod/coordination';
import type { SimulatedMember } from '../members/simulated-member.ts';
import { require } from '../model/rule-broken.ts';
import type { CalmCluster } from './calm-cluster.ts';

const STEP_MS = 50;
const PUT_INTERVAL_MS = 200;
const PROOF_MS = 10_000;
const REPLACEMENT_MS = 15_000;
const PAUSE_MS = 60_000;
const HOLD_MS = 600_000;
const LARGE_PUT = putCommand(key('large'), new Uint8Array(20_000));

export class LeaderTrial {
  readonly cluster: CalmCluster;
  readonly first: SimulatedMember;
  readonly second: SimulatedMember;
  readonly third: SimulatedMember;
  /** The moves and stays that were judged. */
  judged = 0;
  /** Runs five times a second. */
  load: () => void = () => this.cluster.put(this.third, () => {});

  constructor(cluster: CalmCluster) {
    const { members, queue } = cluster.world;
    this.cluster = cluster;
    this.first = cluster.leader;
    [this.second, this.third] = members.filter((member) => member !== this.first) as [
      SimulatedMember,
      SimulatedMember,
    ];
    const work = (): void => {
      this.load();
      queue.after(PUT_INTERVAL_MS, work);
    };
    work();
  }

  /** The leader neither changes nor begins a transfer. */
  stays(forMs: number, why: string): void {
    const { leader } = this.cluster;
    const isMoving = (): boolean => this.cluster.leader !== leader || leader.core!.status().transferring;
    const afterMs = this.cluster.until(isMoving, forMs, STEP_MS);
    require(afterMs > forMs, 'W5', () => `leadership moves after ${afterMs} ms, although ${why}`);
    this.judged++;
  }

  /** Another member leads after a time between these two. */
  moves(soonestMs: number, latestMs: number, why: string, to?: SimulatedMember): void {
    const { cluster } = this;
    const { leader } = cluster;
    const { epoch } = leader.core!.status();
    const hasMoved = (): boolean =>
      cluster.leader !== leader && (cluster.world.leader()?.core?.status().epoch ?? 0) > epoch;
    const afterMs = cluster.until(hasMoved, latestMs, STEP_MS);
    require(afterMs <= latestMs, 'W5', () => `leadership stays for ${latestMs} ms, although ${why}`);
    require(afterMs >= soonestMs, 'W5', () => `leadership moves after only ${afterMs} ms when ${why}`);
    require(to === undefined || cluster.leader === to, 'W5', () => `the wrong member leads when ${why}`);
    this.judged++;
  }

  /** Restarts a follower with another rank, and waits until it follows again: two that start together may elect a leader. */
  rank(member: SimulatedMember, rank: number): void {
    member.end(undefined);
    member.leaderRank = rank;
    member.start();
    this.cluster.until(() => member.life?.knownLeader !== undefined, REPLACEMENT_MS);
  }

  /** Adds this time to all round trips of a member. */
  distance({ place }: SimulatedMember, roundTripMs: number): void {
    const { network, members } = this.cluster.world;
    for (const other of members) {
      network.setLag(place, other.place, roundTripMs / 2);
      network.setLag(other.place, place, roundTripMs / 2);
    }
  }

  /** @returns the kind or code of the answer */
  moveByHand(to: SimulatedMember): string | undefined {
    let answer: string | undefined;
    this.cluster.leader.life!.service.moveLeader(to.id, {
      complete(result) {
        answer = result.kind === 'serviceFailure' ? result.code : result.kind;
      },
    });
    this.cluster.until(() => answer !== undefined, REPLACEMENT_MS);
    return answer;
  }
}

export const LEADER_TRIALS: Readonly<Record<string, (trial: LeaderTrial) => void>> = {
  'the highest rank leads'(trial) {
    trial.rank(trial.second, 2);
    trial.rank(trial.third, 3);
    // The proof began during the restarts.
    trial.moves(PROOF_MS - 500, REPLACEMENT_MS, 'other members have higher ranks', trial.third);
    trial.stays(PAUSE_MS + REPLACEMENT_MS, 'the highest rank leads');
  },

  'every leader becomes the far one'(trial) {
    for (const soonestMs of [PROOF_MS, PAUSE_MS - 1_000, PAUSE_MS - 1_000]) {
      const { leader } = trial.cluster;
      trial.distance(leader, 80);
      trial.moves(soonestMs, soonestMs + REPLACEMENT_MS - PROOF_MS, 'the leader is far');
      trial.distance(leader, 0);
    }
  },

  'the leader stalls'(trial) {
    const { first, cluster } = trial;
    const { queue } = cluster.world;
    const stall = (): void => {
      first.pause();
      queue.after(700, () => first.resume());
      queue.after(710, stall);
    };
    stall();
    // It misses most of its ticks, and must still report once a second.
    trial.moves(PROOF_MS, PROOF_MS + 3_000, 'the leader stalls');
  },

  'noise moves nothing'(trial) {
    const { first } = trial;
    trial.distance(first, 12);
    first.disk.slowness = 30;
    trial.stays(2 * REPLACEMENT_MS, 'the leader is only a little slower');
    first.disk.slowness = 1;
    for (let times = 0; times < 3; times++) {
      trial.distance(first, 80);
      trial.stays(3_000, 'the leader has only just become far');
      trial.distance(first, 0);
      trial.stays(PROOF_MS, 'the leader was far for only a moment');
    }
    // One slow sync, and then rare writes.
    trial.load = () => {};
    first.disk.bytesPerSecond = 400;
    for (let times = 0; times < 8; times++) {
      trial.cluster.put(first, () => {});
      trial.stays(3_000, 'only one sync was slow');
      first.disk.bytesPerSecond = trial.second.disk.bytesPerSecond;
    }
  },

  'a move by hand holds'(trial) {
    const { first, second, third } = trial;
    trial.load = () => {};
    trial.moveByHand(second);
    // The member that was asked forgets the move.
    trial.rank(first, 2);
    trial.distance(second, 80);
    trial.stays(HOLD_MS - 1_000, 'it was moved by hand');
    trial.moves(0, 3_000, 'the hold has ended', first);
    require(trial.moveByHand(third) === 'leaderMoved', 'W5', () => 'a move by hand waits for the last move');
  },

  'a hold gives way to a link that is broken in one direction'(trial) {
    const { first, second, third, cluster } = trial;
    const { network } = cluster.world;
    trial.moveByHand(first);
    network.clog(first.place, second.place, 2 * REPLACEMENT_MS);
    trial.moves(PROOF_MS, REPLACEMENT_MS, 'a voter does not hear the leader');
    trial.stays(PAUSE_MS, 'the leader reaches all voters');
    const { leader } = cluster;
    network.clog((leader === third ? first : third).place, leader.place, 2 * REPLACEMENT_MS);
    trial.moves(PROOF_MS, REPLACEMENT_MS, 'the leader does not hear a voter');
  },

  'the best member lags'(trial) {
    const { first, second, cluster } = trial;
    const { network, members } = cluster.world;
    trial.rank(second, 2);
    for (const { place } of members) network.setBandwidth(place, second.place, 20_000);
    trial.load = () => first.life!.service.submit(LARGE_PUT, { complete: () => {} });
    trial.stays(REPLACEMENT_MS, 'the best member lags');
    trial.load = () => {};
    for (const { place } of members) network.setBandwidth(place, second.place, Number.POSITIVE_INFINITY);
    trial.moves(0, PAUSE_MS, 'the best member has caught up', second);
  },

  'rank 0 does not lead for long'(trial) {
    const { first, second, cluster } = trial;
    trial.rank(second, 0);
    trial.stays(3_000, 'the members are equals');
    const answer = trial.moveByHand(second);
    require(answer === 'transfereeOfRankZero', 'W5', () => `a move by hand to rank 0 gives ${answer}`);
    // The core knows no ranks, so this is like an election that the member wins.
    first.run(() => first.life!.replica.transferLeadership(second.id));
    const afterMs = cluster.until(() => cluster.world.leader() === second, REPLACEMENT_MS);
    require(afterMs <= REPLACEMENT_MS, 'W5', () => 'a member of rank 0 cannot be elected');
    trial.moves(0, 1_000, 'a member of rank 0 was elected');
    trial.stays(PROOF_MS, 'no member is better');
  },

  'a member that must not lead gets nothing'(trial) {
    const { second, third } = trial;
    trial.rank(second, 3);
    trial.rank(third, 2);
    // An earlier release sends no reports.
    second.life!.voterReports.tick = () => {};
    const release = third.life!.voterReports.hinder('awaitsState');
    trial.stays(2 * REPLACEMENT_MS, 'the better members do not report, or wait for a state');
    release();
    trial.moves(PROOF_MS, REPLACEMENT_MS, 'a better member has its state', third);
    third.life!.voterReports.hinder('diskFull');
    trial.moves(PAUSE_MS - 1_000, PAUSE_MS + 3_000, 'the disk of the leader is full');
    require(trial.cluster.leader !== second, 'W5', () => 'a member that does not report takes over');
  },

  'a slow disk is noticed'(trial) {
    const { second, cluster } = trial;
    const slow = (): string =>
      cluster.world.members.flatMap(({ life, place }) => (life?.voterReports.slowDisk ? place : [])).join();
    const expect = (places: string, why: string): void =>
      require(slow() === places, 'W5', () => `the disks of [${slow()}] count as slow, although ${why}`);
    second.disk.bytesPerSecond = 1_000;
    trial.load = () => cluster.nowMs % 1_000 < PUT_INTERVAL_MS && cluster.put(trial.third, () => {});
    trial.stays(PROOF_MS - 1_000, 'only a follower is slow');
    expect('', 'none has been slow for long');
    trial.stays(PROOF_MS, 'only a follower is slow');
    expect(`${second.place}`, `m${second.place} alone is slow`);
    for (const { disk } of cluster.world.members) disk.bytesPerSecond = 1_000;
    trial.stays(REPLACEMENT_MS, 'all disks are slow');
    expect('', 'all are alike');
  },

  'two sites reach only their witness'(trial) {
    const { first, second, third, cluster } = trial;
    trial.rank(third, 0);
    cluster.separate(first.place, [second.place]);
    trial.stays(REPLACEMENT_MS, 'only a member of rank 0 reaches more voters');
    const isCutOff = [first, second, third].map(({ life }) => life!.voterReports.isCutOff);
    require(isCutOff.join() === 'false,true,false', 'W5', () =>
      'the other site does not know that it is cut off');
  },
};
