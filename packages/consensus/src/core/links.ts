/** The links between two members: which one a message takes, and how long a round trip is. */
import { joined } from '../bytes/writer.ts';
import type { GroupNumber, MemberId } from '../vocabulary/numbers.ts';
import type { MessageCodec, PeerMessage } from './messages.ts';
import type { Lane, RoundTrip, Transport } from './ports.ts';

/** Groups other than 0 share this many links to a peer. */
export const DATA_LINKS = 8;

/**
 * Each link is a connection of its own, because bytes that the kernel has taken cannot be overtaken.
 * - `beat`: urgent messages of all groups.
 * - `prompt`: the other messages of group 0.
 * - `data0` and so on: the other messages of the other groups.
 * - `bulk`: snapshots.
 */
export type LinkKind = 'beat' | 'prompt' | 'bulk' | `data${number}`;

export const DATA_LINK_KINDS: readonly LinkKind[] = Array.from(
  { length: DATA_LINKS },
  (_, number): LinkKind => `data${number}`,
);

const URGENT_CALL_BYTES_MAX = 16 * 1024;

/** Small questions and answers between services travel with the heartbeats. */
export function isUrgentCall(bytes: Uint8Array): boolean {
  return bytes.length <= URGENT_CALL_BYTES_MAX;
}

export function linkKindOf(lane: Lane, group: GroupNumber, isUrgent: boolean): LinkKind {
  if (isUrgent) return 'beat';
  if (lane === 'snapshot') return 'bulk';
  return group === 0 ? 'prompt' : DATA_LINK_KINDS[group % DATA_LINKS]!;
}

export function sendMessage(
  transport: Transport,
  to: MemberId,
  lane: Lane,
  group: GroupNumber,
  codec: MessageCodec,
  message: PeerMessage,
): void {
  const isUrgent = codec.isUrgent?.(message);
  if (isUrgent || codec.encodePieces === undefined || transport.sendPieces === undefined)
    transport.send(to, lane, codec.encode(message), group, isUrgent);
  else sendInPieces(transport, to, lane, codec.encodePieces(message), group);
}

export function sendInPieces(
  transport: Transport,
  to: MemberId,
  lane: Lane,
  pieces: readonly Uint8Array[],
  group?: GroupNumber,
): void {
  if (pieces.length > 1 && transport.sendPieces !== undefined) transport.sendPieces(to, lane, pieces, group);
  else transport.send(to, lane, joined(pieces), group, false);
}

/**
 * Adds a measured round trip to an estimate. It rises with TCP's weights (RFC 6298). It falls faster, so that a peer
 * that stalled once does not slow down a later fail-over.
 */
export function withRoundTrip(estimate: RoundTrip | undefined, measuredMs: number): RoundTrip {
  if (estimate === undefined) return { smoothedMs: measuredMs, variationMs: 0 };
  const { smoothedMs, variationMs } = estimate;
  const excessMs = measuredMs - smoothedMs;
  return {
    smoothedMs: smoothedMs + excessMs / (excessMs > 0 ? 8 : 2),
    latestMs: measuredMs,
    variationMs: variationMs + (Math.max(0, excessMs) - variationMs) / 4,
  };
}
