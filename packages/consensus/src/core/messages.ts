/** Messages as everything outside a core sees them: only a core reads their fields. */

/** A message between two replicas of one protocol. Raft's and Paxos's message types extend it. */
export interface PeerMessage {
  readonly kind: string;
}

/** Encodes and decodes a core's messages. Decoding checks everything, since the bytes come from a network. */
export interface MessageCodec {
  encode(message: PeerMessage): Uint8Array;
  /** The same bytes as a list, which shares large payloads instead of copying them. */
  encodePieces?(message: PeerMessage): readonly Uint8Array[];
  /** @throws MalformedBytes when the bytes are not a message of this protocol and version. */
  decode(bytes: Uint8Array): PeerMessage;
  /** Whether a message should overtake entries: a heartbeat, a vote or a part of a read. Default: none should. */
  isUrgent?(message: PeerMessage): boolean;
}
