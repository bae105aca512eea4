/** Options and timing that cores of both protocols share. */
import { assert } from '../vocabulary/assert.ts';
import type { GroupNumber, MemberId } from '../vocabulary/numbers.ts';
import type { RecoveredLog } from './core.ts';

export interface CoreOptions {
  readonly id: MemberId;
  /** The replicated log that this core decides. Every message names it. Default: group 0. */
  readonly group?: GroupNumber;
  /** The contents of the journal. */
  readonly protocolRecovered: RecoveredLog;
  /** The shortest election timeout: a tick may bring a longer one. Default 10. */
  readonly electionTimeoutTicks?: number;
  /** Default 1. */
  readonly heartbeatTicks?: number;
  /** A replica whose disk finishes no write for this long does not campaign. Default: the election timeout. */
  readonly diskTimeoutTicks?: number;
  /** Returns a number in [0, 1). The only source of randomness. */
  readonly random: () => number;
}

export interface CoreTiming {
  /** A follower gives up a leader after about this long without a message (R20). Each protocol adds its own random part. */
  readonly electionTimeoutTicks: number;
  readonly heartbeatTicks: number;
  readonly diskTimeoutTicks: number;
}

const DEFAULT_ELECTION_TIMEOUT_TICKS = 10;
const DEFAULT_HEARTBEAT_TICKS = 1;

export function coreTiming(options: CoreOptions): CoreTiming {
  const electionTimeoutTicks = options.electionTimeoutTicks ?? DEFAULT_ELECTION_TIMEOUT_TICKS;
  const heartbeatTicks = options.heartbeatTicks ?? DEFAULT_HEARTBEAT_TICKS;
  assert(heartbeatTicks >= 1, 'a heartbeat interval is at least one tick');
  assert(electionTimeoutTicks > heartbeatTicks, 'an election timeout is longer than a heartbeat interval');
  return {
    electionTimeoutTicks,
    heartbeatTicks,
    diskTimeoutTicks: options.diskTimeoutTicks ?? electionTimeoutTicks,
  };
}
