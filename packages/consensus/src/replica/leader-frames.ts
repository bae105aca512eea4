/**
 * W9: the bytes of an unfinished message are a sign of the leader. On a thin link a large message fills the routers' queues, which
 * then drop the heartbeats beside it.
 */
import type { Input } from '../core/inputs.ts';
import type { Transport } from '../core/ports.ts';
import type { GroupNumber, MemberId } from '../vocabulary/numbers.ts';
import { FRAME_SIGN_BYTES_MIN, FRAME_SIGN_TIMEOUTS_MAX } from './limits.ts';

/** A heartbeat may be this many ticks after the last message without being lost. */
const USUAL_SILENCE_TICKS = 2;

export class LeaderFrames {
  private readonly transport: Pick<Transport, 'arrivedBytes'>;
  private readonly group: GroupNumber;
  /** Undefined: no leader is known, or this replica leads. */
  private leader: MemberId | undefined;
  /** Ticks since its last whole message. Infinite after its link broke, because a dead process's kernel still sends what it has. */
  private silentTicks = 0;
  /** What had arrived of its unfinished message at the last sign, or when the silence began. */
  private countedBytes = 0;

  constructor(transport: Pick<Transport, 'arrivedBytes'>, group: GroupNumber) {
    this.transport = transport;
    this.group = group;
  }

  follow(leader: MemberId | undefined): void {
    this.leader = leader;
    this.silentTicks = 0;
  }

  /** Takes each input of the core. */
  saw(input: Input): void {
    if (input.kind === 'message' && input.from === this.leader) this.silentTicks = 0;
    else if (input.kind === 'unreachable' && input.peer === this.leader)
      this.silentTicks = Number.POSITIVE_INFINITY;
  }

  /** @returns whether the leader's heartbeats are missing, and enough of its message has arrived to stand for one */
  tick(electionTimeoutTicks: number): boolean {
    if (this.leader === undefined || ++this.silentTicks < USUAL_SILENCE_TICKS) return false;
    if (this.silentTicks > FRAME_SIGN_TIMEOUTS_MAX * electionTimeoutTicks) return false;
    const bytes = this.transport.arrivedBytes?.(this.leader, this.group) ?? 0;
    const hasBegun = this.silentTicks === USUAL_SILENCE_TICKS;
    const isSign = !hasBegun && bytes >= this.countedBytes + FRAME_SIGN_BYTES_MIN;
    if (hasBegun || isSign) this.countedBytes = bytes;
    return isSign;
  }
}
