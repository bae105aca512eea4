/**
 * A member whose state was set aside, until another member's state has arrived. Its replica runs and votes, but no client is served,
 * and questions of other members about keys and leases get no answer.
 */
import {
  decodeEnvelope,
  type Entry,
  type Lane,
  MalformedBytes,
  type MemberId,
  type Replica,
  type Transport,
} from '@synod/consensus';
import { callsWithoutState } from '@synod/coordination';

export interface AwaitingStateParts {
  readonly replica: Replica;
  readonly send: Transport['send'];
  readonly tickMs: number;
  /** The latest cluster version that this member understands. */
  readonly version: number;
  /** From `livesInLog`. */
  readonly lives: ReadonlyMap<string, number>;
}

export class AwaitingState {
  readonly lives: ReadonlyMap<string, number>;
  private readonly replica: Replica;
  private readonly receiveCall: (from: MemberId, bytes: Uint8Array) => void;
  private readonly timer: NodeJS.Timeout;

  constructor({ replica, send, tickMs, version, lives }: AwaitingStateParts) {
    this.replica = replica;
    this.receiveCall = callsWithoutState(version, (to, bytes) => send(to, 'call', bytes));
    this.lives = lives;
    // After a stall, messages that have arrived are handled before the tick (pitfall 37).
    this.timer = setInterval(() => setImmediate(() => this.replica.tick()), tickMs);
  }

  receive(from: MemberId, lane: Lane, bytes: Uint8Array): void {
    if (lane === 'call') this.receiveCall(from, bytes);
    else this.replica.receive(from, lane, bytes);
  }

  peerUnreachable(peer: MemberId): void {
    this.replica.peerUnreachable(peer);
  }

  /** Stops the ticks. The replica goes on, and its new owner ticks it. */
  end(): void {
    clearInterval(this.timer);
  }

  async stop(): Promise<void> {
    this.end();
    await new Promise<void>((resolve) => this.replica.stop(resolve));
  }
}

/**
 * The latest known life of each other member, by id. Every proposal names the life of its member. Without a state, a member needs
 * these to recognize a peer that runs with an old copy of its data (pitfall 30).
 */
export function livesInLog(entries: readonly Entry[]): ReadonlyMap<string, number> {
  const lives = new Map<string, number>();
  for (const entry of entries) {
    if (entry.kind !== 'command') continue;
    const origin = originOf(entry.payload);
    if (origin !== undefined && origin.incarnation > (lives.get(origin.member) ?? 0))
      lives.set(origin.member, origin.incarnation);
  }
  return lives;
}

function originOf(
  payload: Uint8Array,
): { readonly member: string; readonly incarnation: number } | undefined {
  try {
    return decodeEnvelope(payload);
  } catch (error) {
    if (error instanceof MalformedBytes) return undefined;
    throw error;
  }
}
