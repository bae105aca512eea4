/**
 * Real replicas with cores of either protocol, on memory disks and an in-memory network that share one queue of jobs.
 * Runs with the same seed are identical. Time passes only by `tick`.
 */
import assert from 'node:assert/strict';
import type { ProtocolName } from '../../src/core/core.ts';
import type { Lane, ReplicaEvent } from '../../src/core/ports.ts';
import { MemoryDisk } from '../../src/journal/memory-disk.ts';
import { createPaxosCore } from '../../src/paxos/paxos-core.ts';
import { createRaftCore } from '../../src/raft/raft-core.ts';
import { openReplica, type ReplicaOpenResult } from '../../src/replica/open.ts';
import { type ProposalFailure, Proposals } from '../../src/replica/proposals.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { TrimmingOptions } from '../../src/replica/trimming.ts';
import { simpleMembership } from '../../src/vocabulary/membership.ts';
import {
  clusterId,
  GROUP_ZERO,
  type GroupNumber,
  type MemberId,
  memberId,
} from '../../src/vocabulary/numbers.ts';
import { bytesOf, ToyMachine } from './toy-machine.ts';

export const ELECTION_TIMEOUT_TICKS = 10;
export const TICK_MS = 100;

export interface ClusterOptions {
  /** Default raft. */
  readonly protocol?: ProtocolName;
  readonly members?: number;
  readonly seed?: number;
  readonly trimming?: Partial<TrimmingOptions>;
  /** Leaders are thrifty, with an interval of one tick. */
  readonly isThrifty?: boolean;
  readonly segmentBytes?: number;
  /** The replicas belong to this group and share disks, network and time with those of another group. */
  readonly beside?: { readonly cluster: Cluster; readonly group: GroupNumber };
}

/** A simple generator of numbers in [0, 1) (xorshift). */
export function seededRandom(seed: number): () => number {
  let state = seed * 2654435761 + 1;
  return () => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 0) / 2 ** 32;
  };
}

/** A member across its restarts. */
export interface Member {
  readonly id: MemberId;
  readonly disk: MemoryDisk;
  machine: ToyMachine;
  /** Undefined while the member is down. */
  replica: Replica | undefined;
  proposals: Proposals<number> | undefined;
  /** Whether the next starts have no state until another member sends one. */
  hasLostState: boolean;
  /** Whether other members may get its state. */
  givesState: boolean;
  events: ReplicaEvent[];
  /** Jobs of an earlier start do nothing. */
  life: number;
}

export class Cluster {
  floorBytes = 0;
  readonly random: () => number;
  readonly members: Member[];
  nowMs = 0;
  /** Decides which messages the network loses. Tests replace it. */
  loses: (from: Member, to: Member, lane: Lane, bytes: Uint8Array) => boolean = () => false;
  private readonly options: ClusterOptions;
  private readonly jobs: (() => void)[];
  private readonly atNextTick: (() => void)[] = [];
  private readonly group: GroupNumber;
  /** All groups that share these disks and this network, including this one. */
  private readonly groups: Map<GroupNumber, Cluster>;

  constructor(options: ClusterOptions = {}) {
    this.options = options;
    const { beside } = options;
    this.group = beside?.group ?? GROUP_ZERO;
    this.jobs = beside?.cluster.jobs ?? [];
    this.groups = (beside?.cluster.groups ?? new Map<GroupNumber, Cluster>()).set(this.group, this);
    this.random = seededRandom(options.seed ?? 1);
    this.members = Array.from({ length: options.members ?? 3 }, (_, i) => this.makeMember(i));
    for (const member of this.members) this.start(member);
  }

  private makeMember(position: number): Member {
    const id = memberId((position + 1).toString(16).padStart(16, 'a'));
    const neighbour = this.options.beside?.cluster.members[position];
    const disk = neighbour?.disk ?? new MemoryDisk({ schedule: (job) => this.jobs.push(job) });
    return {
      id,
      disk,
      machine: new ToyMachine({ schedule: (job) => this.jobs.push(job) }),
      replica: undefined,
      proposals: undefined,
      hasLostState: false,
      givesState: true,
      events: [],
      life: 0,
    };
  }

  private schedulerOf(member: Member): (job: () => void) => void {
    const { life } = member;
    return (job) => this.jobs.push(() => member.life === life && job());
  }

  /** Starts a member that is down. */
  open(member: Member): ReplicaOpenResult {
    member.life++;
    const defer = this.schedulerOf(member);
    member.machine = member.machine.afterCrash({
      schedule: defer,
      result: (origin, position) => member.proposals?.result(origin, position),
    });
    member.events = [];
    let result: ReplicaOpenResult | undefined;
    openReplica(
      {
        disk: member.disk,
        clock: { nowMs: () => this.nowMs, defer },
        transport: {
          send: (to, lane, bytes, group) =>
            this.groups.get(group ?? GROUP_ZERO)?.deliver(member, to, lane, bytes),
          queuedBytes: () => 0,
        },
        group: this.group,
        machine: member.machine,
        observer: { observe: (event) => this.observe(member, event) },
        electionTimeoutTicks: ELECTION_TIMEOUT_TICKS,
        tickMs: TICK_MS,
        trimming: this.options.trimming ?? {},
        ...(this.options.isThrifty && { thriftyTimer: (job) => this.atNextTick.push(() => defer(job)) }),
        awaitsState: member.hasLostState && member.machine.appliedIndex === 0,
        floorBytes: () => this.floorBytes,
        mayGiveState: () => member.givesState,
        identity: {
          protocol: this.options.protocol ?? 'raft',
          clusterId: clusterId('00000000000000c1'),
          memberId: member.id,
          foundingMembership: simpleMembership({ voters: this.members.map(({ id }) => id), learners: [] }),
        },
        salt: 77,
        segmentBytes: this.options.segmentBytes ?? 64 * 1024,
        makeCore: (protocolRecovered, incarnation) => {
          const options = {
            id: member.id,
            group: this.group,
            protocolRecovered,
            electionTimeoutTicks: ELECTION_TIMEOUT_TICKS,
            random: this.random,
          };
          return this.options.protocol === 'paxos'
            ? createPaxosCore({ ...options, incarnation })
            : createRaftCore(options);
        },
      },
      (opened) => {
        result = opened;
      },
    );
    this.settle();
    assert(result !== undefined, 'opening ended');
    return result;
  }

  start(member: Member): void {
    const result = this.open(member);
    if (!result.ok) assert.fail(`not opened: ${JSON.stringify(result)}`);
    member.replica = result.replica;
    member.proposals = new Proposals({
      replica: result.replica,
      member: member.id,
      incarnation: result.incarnation,
      timeoutTicks: 100,
      retryTicks: 2 * ELECTION_TIMEOUT_TICKS,
    });
  }

  /** Deletes the state of a member that is down. Its journal stays. */
  loseState(member: Member): void {
    member.machine = new ToyMachine({ schedule: (job) => this.jobs.push(job) });
    member.hasLostState = true;
  }

  /** Cuts the power of one member. */
  crash(member: Member, survives?: () => boolean): void {
    this.endLife(member);
    member.disk.crash(survives);
  }

  /** Kills the process of one member; its power stays on. */
  kill(member: Member): void {
    this.endLife(member);
    member.disk.kill();
  }

  private endLife(member: Member): void {
    member.life++;
    member.replica = undefined;
    member.proposals = undefined;
    member.disk.failOn('sync', undefined);
  }

  private observe(member: Member, event: ReplicaEvent): void {
    member.events.push(event);
    if (event.kind === 'roleChanged') member.proposals?.leaderChanged(event.leader);
  }

  private deliver(from: Member, to: MemberId, lane: Lane, bytes: Uint8Array): void {
    const target = this.members.find(({ id }) => id === to);
    if (target === undefined || this.loses(from, target, lane, bytes)) return;
    this.jobs.push(() => target.replica?.receive(from.id, lane, bytes));
  }

  /** Runs all jobs, including new ones, until none is left. */
  settle(): void {
    let ran = 0;
    for (let job = this.jobs.shift(); job !== undefined; job = this.jobs.shift()) {
      job();
      assert(++ran < 2_000_000, 'the cluster comes to rest');
    }
  }

  /** Runs `count` jobs. */
  settleSome(count: number): void {
    for (let i = 0; i < count; i++) this.jobs.shift()?.();
  }

  tick(count = 1): void {
    for (let i = 0; i < count; i++) {
      this.nowMs += TICK_MS;
      for (const job of this.atNextTick.splice(0)) job();
      for (const member of this.members) {
        member.replica?.tick();
        member.proposals?.tick();
      }
      this.settle();
    }
  }

  /** The leader of the newest term. */
  leader(): Member | undefined {
    let best: Member | undefined;
    let bestEpoch = 0;
    for (const member of this.members) {
      const status = member.replica?.status();
      if (status?.role === 'leader' && status.epoch > bestEpoch) {
        best = member;
        bestEpoch = status.epoch;
      }
    }
    return best;
  }

  /** Ticks until there is a leader. */
  elect(): Member {
    for (let i = 0; i < 20 * ELECTION_TIMEOUT_TICKS; i++) {
      const leader = this.leader();
      if (leader !== undefined) return leader;
      this.tick();
    }
    throw new Error('no leader was elected');
  }

  followers(): Member[] {
    const leader = this.elect();
    return this.members.filter((member) => member !== leader);
  }

  /** Proposes at a member. The returned record gets the result. */
  propose(member: Member, body: string): { failure?: ProposalFailure; position?: number } {
    const outcome: { failure?: ProposalFailure; position?: number } = {};
    assert(member.proposals !== undefined, 'the member is up');
    member.proposals.propose(bytesOf(body), (failure, position) => {
      if (failure !== undefined) outcome.failure = failure;
      if (position !== undefined) outcome.position = position;
    });
    return outcome;
  }
}
