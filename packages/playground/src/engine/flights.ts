/** The messages that are under way in one world, decoded from the bytes that its members send. */
import type { MessageCodec } from '@synod/consensus';
import type { Append } from '@synod/consensus/raft/messages.ts';
import type { SentPacket } from '@synod/simulator/world/network.ts';
import { FLIGHTS_MAX } from './limits.ts';
import {
  EMPTY_APPEND,
  MESSAGE_MEANINGS,
  type MessageMeaning,
  type ShownMessageKind,
} from './message-kinds.ts';

export interface MessageFlight extends MessageMeaning {
  readonly number: number;
  readonly kind: ShownMessageKind;
  readonly isRefusal: boolean;
  readonly from: number;
  readonly to: number;
  readonly sentMs: number;
  readonly endMs: number;
  readonly isLost: boolean;
}

/** How long a lost message is shown. */
const LOST_SHOWN_MS = 15;
/** How long a message is kept after its end, so that one faster than a frame can be shown. */
const KEPT_MS = 100;

export class MessageFlights {
  /** Messages sent so far. */
  count = 0;
  private flights: MessageFlight[] = [];
  private readonly lastSentMs = new Map<ShownMessageKind, number>();

  add(packet: SentPacket, codec: MessageCodec, sentMs: number): void {
    const { from, to, lane, bytes, arrivalMs } = packet;
    const message = lane === 'consensus' || lane === 'feed' ? codec.decode(bytes) : { kind: lane };
    const kind = message.kind as ShownMessageKind;
    const isRefusal = 'granted' in message && message.granted === false;
    const isProbe = kind === 'append' && (message as Append).entries.length === 0;
    const { family, isAnswer, says } = isProbe ? EMPTY_APPEND : MESSAGE_MEANINGS[kind];
    this.lastSentMs.set(kind, sentMs);
    this.flights.push({
      number: this.count++,
      kind,
      family,
      isAnswer,
      isRefusal,
      says: isRefusal ? 'I refuse my vote.' : says,
      from,
      to,
      sentMs,
      endMs: arrivalMs ?? sentMs + LOST_SHOWN_MS,
      isLost: arrivalMs === undefined,
    });
    if (this.count % FLIGHTS_MAX === 0) this.flights = this.endingAfter(sentMs - KEPT_MS);
  }

  endingAfter(atMs: number): MessageFlight[] {
    return this.flights.filter(({ endMs }) => endMs > atMs).slice(-FLIGHTS_MAX);
  }

  wasSent(kind: ShownMessageKind, sinceMs: number): boolean {
    return (this.lastSentMs.get(kind) ?? -1) >= sinceMs;
  }
}
