/** A cluster for measurements: no clients, no faults, the same delay for every message, and production's sizes. */
import { latin1Encode, TRIMMING_DEFAULTS } from '@synod/consensus';
import { key, putCommand } from '@synod/coordination';
import type { ServiceFailure } from '@synod/coordination/service/service-api.ts';
import type { SimulatedMember } from '../members/simulated-member.ts';
import { World, type WorldOptions } from '../run/world.ts';
import { CALM_NETWORK } from '../world/network.ts';
import type { WorldShape } from '../world/world-shape.ts';

export interface CalmClusterOptions
  extends Pick<
    WorldOptions,
    'protocol' | 'seed' | 'mutant' | 'observers' | 'childrenMax' | 'zones' | 'modules' | 'listener'
  > {
  readonly members: number;
  /** The delay of every message. */
  readonly delayMs: number;
  readonly trimming?: WorldShape['trimming'];
}

export interface Traffic {
  readonly messages: number;
  readonly bytes: number;
}

/** The size of the value that every put writes. */
export const VALUE_BYTES = 256;
const SEGMENT_BYTES = 1024 * 1024;
/** The precision of measured times. */
const STEP_MS = 0.5;
const SETTLE_MS = 5_000;
const LEADER_TRIES_MAX = 50;

/** The world of a calm cluster, before its members start. */
export function calmWorld({ delayMs, trimming = TRIMMING_DEFAULTS, ...options }: CalmClusterOptions): World {
  const sizes = { segmentBytes: SEGMENT_BYTES, trimming, hasTightLimits: false };
  const world = new World({ ...options, timing: 'partial', faults: [], clients: 0, sizes });
  world.network.conditions = { ...CALM_NETWORK, delayMinMs: delayMs, delayMaxMs: delayMs };
  return world;
}

export class CalmCluster {
  readonly world: World;
  private readonly delayMs: number;

  constructor(options: CalmClusterOptions, world = calmWorld(options)) {
    this.delayMs = options.delayMs;
    this.world = world;
    for (const member of this.world.servers) member.start();
    this.world.advance(SETTLE_MS);
  }

  get nowMs(): number {
    return this.world.queue.nowMs;
  }

  /** Without the random part. */
  get electionTimeoutMs(): number {
    const { electionTimeoutTicks, tickMs } = this.world.shape;
    return electionTimeoutTicks * tickMs;
  }

  get leader(): SimulatedMember {
    return this.world.leader()!;
  }

  member(place: number): SimulatedMember {
    return this.world.members[place]!;
  }

  /** Transfers the leadership to the member at this place. */
  makeLeader(place: number): void {
    for (let tries = 0; tries < LEADER_TRIES_MAX; tries++) {
      const leader = this.world.leader();
      if (leader?.place === place) return;
      leader?.life?.replica.transferLeadership(this.member(place).id);
      this.world.advance(SETTLE_MS);
    }
  }

  traffic(): Traffic {
    const { messages, bytes } = this.world.network;
    return { messages, bytes };
  }

  since(before: Traffic): Traffic {
    const { messages, bytes } = this.world.network;
    return { messages: messages - before.messages, bytes: bytes - before.bytes };
  }

  /** Writes one value of 256 bytes. `done` gets the failure, if any. */
  put(member: SimulatedMember, done: (failure: ServiceFailure | undefined) => void): void {
    member.life?.service.submit(PUT, {
      complete: (result) => done(result.kind === 'serviceFailure' ? result : undefined),
    });
  }

  /** Writes values in batches and waits for each batch. */
  fill(entries: number): void {
    for (let left = entries; left > 0; left -= PUTS_A_BATCH) {
      let waiting = Math.min(left, PUTS_A_BATCH);
      for (let i = Math.min(left, PUTS_A_BATCH); i > 0; i--) this.put(this.leader, () => waiting--);
      this.until(() => waiting === 0, SETTLE_MS);
    }
  }

  /** Runs the world until the condition holds. @returns the milliseconds that took; Infinity if they exceed the limit */
  until(condition: () => boolean, limitMs: number, stepMs = STEP_MS): number {
    const startMs = this.nowMs;
    while (this.nowMs < startMs + limitMs) {
      if (condition()) return this.nowMs - startMs;
      this.world.advance(stepMs);
    }
    return condition() ? this.nowMs - startMs : Number.POSITIVE_INFINITY;
  }

  /** Cuts all links between this member and the others, in both directions. */
  separate(place: number, others: readonly number[]): void {
    for (const other of others) {
      this.world.network.cut(place, other);
      this.world.network.cut(other, place);
    }
  }

  /** Mends the links that `separate` cut. */
  join(place: number, others: readonly number[]): void {
    for (const other of others) {
      this.world.network.mend(place, other);
      this.world.network.mend(other, place);
    }
  }

  /** Converts a time to multiples of a message's delay. */
  inDelays(milliseconds: number): number {
    return milliseconds / this.delayMs;
  }
}

const PUTS_A_BATCH = 100;

const PUT = putCommand(key('k'), latin1Encode('v'.repeat(VALUE_BYTES)));
