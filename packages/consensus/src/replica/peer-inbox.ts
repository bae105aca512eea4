/**
 * Decodes messages from peers and passes them to the replica's parts, by lane. Malformed messages are dropped and
 * reported.
 */
import { MalformedBytes } from '../bytes/malformed.ts';
import type { MessageCodec, PeerMessage } from '../core/messages.ts';
import type { Lane, Observer } from '../core/ports.ts';
import type { Feed } from '../observer/feed.ts';
import type { FeedMessage } from '../observer/messages.ts';
import { unreachable } from '../vocabulary/assert.ts';
import type { MemberId } from '../vocabulary/numbers.ts';
import { decodeForward, hopsOf } from './proposal-queue.ts';
import { decodeSnapshotMessage, type SnapshotMessage } from './snapshot-messages.ts';

/** The receivers of decoded messages. */
export interface PeerInboxPorts {
  readonly codec: MessageCodec;
  readonly observer: Observer;
  readonly consensus: (from: MemberId, message: PeerMessage) => void;
  /** Commands that another member forwarded. None: it has readers, and asks for every message at once. */
  readonly relayed: (from: MemberId, payloads: readonly Uint8Array[], hops: number) => void;
  readonly feed: () => Feed | undefined;
  readonly snapshot: (from: MemberId, message: SnapshotMessage) => void;
}

export class PeerInbox {
  private readonly ports: PeerInboxPorts;

  constructor(ports: PeerInboxPorts) {
    this.ports = ports;
  }

  receive(from: MemberId, lane: Lane, bytes: Uint8Array): void {
    switch (lane) {
      case 'consensus':
        this.receiveConsensus(from, bytes);
        return;
      case 'forward': {
        const payloads = this.decoded(from, () => decodeForward(bytes));
        if (payloads !== undefined) this.ports.relayed(from, payloads, hopsOf(bytes));
        return;
      }
      case 'snapshot': {
        const message = this.decoded(from, () => decodeSnapshotMessage(bytes));
        if (message !== undefined) this.ports.snapshot(from, message);
        return;
      }
      case 'feed': {
        const feed = this.ports.feed();
        const message = this.decoded(from, () => feed?.codec.decode(bytes));
        if (message !== undefined) feed?.receive(from, message as FeedMessage);
        return;
      }
      case 'call':
        // The member routes calls between services before they reach the replica.
        return;
      default:
        unreachable(lane);
    }
  }

  /** Also used for the core's message that arrives with a snapshot. */
  receiveConsensus(from: MemberId, bytes: Uint8Array): void {
    const { codec, consensus } = this.ports;
    let message: PeerMessage;
    // `decoded` would allocate a closure for every consensus message.
    try {
      message = codec.decode(bytes);
    } catch (error) {
      this.refused(from, error);
      return;
    }
    consensus(from, message);
  }

  private decoded<Message>(from: MemberId, decode: () => Message): Message | undefined {
    try {
      return decode();
    } catch (error) {
      this.refused(from, error);
      return undefined;
    }
  }

  /** Rethrows errors other than malformed bytes. */
  private refused(from: MemberId, error: unknown): void {
    if (!(error instanceof MalformedBytes)) throw error;
    this.ports.observer.observe({ kind: 'malformedMessage', from, detail: error.message });
  }
}
