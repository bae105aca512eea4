/**
 * Payloads on their way into the log. Collects those of one turn and proposes them together. Forwards them if another
 * replica leads, and holds them while no leader is known. Also encodes forwarded payloads.
 */

import { MalformedBytes } from '../bytes/malformed.ts';
import { ByteReader } from '../bytes/reader.ts';
import { ByteWriter, roomToRefer } from '../bytes/writer.ts';
import type { RejectReason } from '../core/effects.ts';
import { sendInPieces } from '../core/links.ts';
import type { Transport } from '../core/ports.ts';
import { HOPS_MAX } from '../observer/limits.ts';
import type { GroupNumber, MemberId } from '../vocabulary/numbers.ts';
import {
  FORWARD_MESSAGE_BYTES_MAX,
  FORWARD_QUEUED_BYTES_MAX,
  PROPOSED_BYTES_A_TURN,
  RELAYED_QUEUE_BYTES_MAX,
  SUBMIT_QUEUE_BYTES_MAX,
} from './limits.ts';

/** Payloads in the order of arrival. Adding one that still waits has no effect. */
class PayloadQueue {
  private readonly bytesMax: number;
  private payloads = new Set<Uint8Array>();
  private bytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get isEmpty(): boolean {
    return this.payloads.size === 0;
  }

  /** Returns false if the queue is full. */
  add(payload: Uint8Array): boolean {
    if (this.payloads.has(payload)) return true;
    if (this.bytes + payload.length > this.bytesMax) return false;
    this.payloads.add(payload);
    this.bytes += payload.length;
    return true;
  }

  remove(payload: Uint8Array): void {
    if (this.payloads.delete(payload)) this.bytes -= payload.length;
  }

  /** Puts payloads back at the front, regardless of the limit, since they were accepted before. */
  putBack(payloads: readonly Uint8Array[]): void {
    this.payloads = new Set([...payloads, ...this.payloads]);
    this.bytes = 0;
    for (const { length } of this.payloads) this.bytes += length;
  }

  /** Takes payloads from the front, up to `bytesMax` bytes. A single payload may be larger. */
  take(bytesMax: number): Uint8Array[] {
    if (this.isEmpty) return [];
    const taken: Uint8Array[] = [];
    let bytes = 0;
    for (const payload of this.payloads) {
      if (bytes > 0 && bytes + payload.length > bytesMax) break;
      taken.push(payload);
      bytes += payload.length;
    }
    // `clear` would put the new table into the old generation.
    if (taken.length === this.payloads.size) this.payloads = new Set();
    else for (const payload of taken) this.payloads.delete(payload);
    this.bytes -= bytes;
    return taken;
  }
}

export interface ProposalBatch {
  readonly local: readonly Uint8Array[];
  readonly relayed: readonly Uint8Array[];
}

export class ProposalQueue {
  /** Payloads of this member's services. */
  private readonly local = new PayloadQueue(SUBMIT_QUEUE_BYTES_MAX);
  /** Payloads forwarded by followers. */
  private readonly relayed = new PayloadQueue(RELAYED_QUEUE_BYTES_MAX);
  /** Payloads that observers forwarded in this turn, and the most hops among them. */
  private readonly passing = new PayloadQueue(RELAYED_QUEUE_BYTES_MAX);
  private passingHops = 0;
  /** Whether the last batch was refused for a temporary reason. Nothing is proposed until `retry`. */
  private blocked = false;
  private readonly transport: Transport;
  private readonly group: GroupNumber;

  constructor(transport: Transport, group: GroupNumber) {
    this.transport = transport;
    this.group = group;
  }

  submit(payload: Uint8Array): boolean {
    return this.local.add(payload);
  }

  withdraw(payload: Uint8Array): void {
    this.local.remove(payload);
  }

  relay(payloads: readonly Uint8Array[]): void {
    for (const payload of payloads) this.relayed.add(payload);
  }

  /** Something changed, so a refused batch may succeed now. */
  retry(): void {
    this.blocked = false;
  }

  get isReady(): boolean {
    return !this.blocked && !(this.local.isEmpty && this.relayed.isEmpty);
  }

  /** Takes the payloads to propose in this turn. If any remain, `isReady` stays true. */
  take(): ProposalBatch {
    return {
      local: this.local.take(PROPOSED_BYTES_A_TURN),
      relayed: this.relayed.take(PROPOSED_BYTES_A_TURN),
    };
  }

  forward(leader: MemberId, payloads: readonly Uint8Array[], hops = 1): void {
    sendInPieces(this.transport, leader, 'forward', encodeForward(payloads, hops), this.group);
  }

  /** Takes the payloads of an observer that this replica feeds. */
  passOn(payloads: readonly Uint8Array[], hops: number): void {
    if (hops >= HOPS_MAX) return;
    this.passingHops = Math.max(this.passingHops, hops);
    for (const payload of payloads) this.passing.add(payload);
  }

  /** Sends those towards the leader, or drops them. Their observers submit them again. */
  sendUp(to: MemberId | undefined): void {
    if (this.passing.isEmpty) return;
    const payloads = this.passing.take(RELAYED_QUEUE_BYTES_MAX);
    if (this.hasRoomTo(to))
      for (const message of inMessages(payloads)) this.forward(to, message, this.passingHops + 1);
    this.passingHops = 0;
  }

  private hasRoomTo(peer: MemberId | undefined): peer is MemberId {
    return peer !== undefined && this.transport.queuedBytes(peer, 'forward') <= FORWARD_QUEUED_BYTES_MAX;
  }

  refused(batch: ProposalBatch, reason: RejectReason, leader: MemberId | undefined): void {
    if (reason === 'notLeader' && this.hasRoomTo(leader)) {
      for (const message of inMessages(batch.local)) this.forward(leader, message);
      return;
    }
    // Keep the payloads. Forwarded ones are kept only if this replica still leads; otherwise their members submit them
    // again.
    this.local.putBack(batch.local);
    if (reason !== 'notLeader') this.relayed.putBack(batch.relayed);
    this.blocked = true;
  }
}

function* inMessages(payloads: readonly Uint8Array[]): Generator<Uint8Array[]> {
  let message: Uint8Array[] = [];
  let bytes = 0;
  for (const payload of payloads) {
    if (message.length > 0 && bytes + payload.length > FORWARD_MESSAGE_BYTES_MAX) {
      yield message;
      message = [];
      bytes = 0;
    }
    message.push(payload);
    bytes += payload.length;
  }
  if (message.length > 0) yield message;
}

const FORWARD_VERSION = 1;

/** Room for a count or a length. */
const FIELD_BYTES_MAX = 8;

/**
 * A member proposes or drops what another member forwards. Otherwise two that consider each other the leader would send it back
 * and forth. Only the payloads of observers make more than one hop.
 */
export function encodeForward(payloads: readonly Uint8Array[], hops = 1): Uint8Array[] {
  const writer = new ByteWriter(
    payloads.reduce((sum, payload) => sum + roomToRefer(payload) + FIELD_BYTES_MAX, 2 * FIELD_BYTES_MAX),
  );
  writer.u8(FORWARD_VERSION);
  writer.u8(hops);
  writer.varint(payloads.length);
  for (const payload of payloads) writer.refer(payload);
  return writer.pieces();
}

/** Of a message that `decodeForward` accepts. */
export function hopsOf(bytes: Uint8Array): number {
  return bytes[1]!;
}

/** The payloads are views of `bytes`. @throws MalformedBytes */
export function decodeForward(bytes: Uint8Array): Uint8Array[] {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (version !== FORWARD_VERSION) throw new MalformedBytes(`a forward message of version ${version}`);
  const hops = reader.u8();
  if (hops < 1 || hops > HOPS_MAX) throw new MalformedBytes(`a payload forwarded ${hops} times`);
  const count = reader.varint();
  if (count > reader.remaining) throw new MalformedBytes(`${count} payloads in ${reader.remaining} bytes`);
  const payloads: Uint8Array[] = [];
  for (let i = 0; i < count; i++) payloads.push(reader.bytes());
  reader.end();
  return payloads;
}
