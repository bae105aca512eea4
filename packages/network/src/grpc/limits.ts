/** The limits of gRPC calls, each with what happens there. */

/**
 * etcd's default for `max-request-bytes`, and what it allows on top of it on the wire before it refuses a message
 * unread.
 */
export const REQUEST_BYTES_MAX = 1_572_864;
export const MESSAGE_OVERHEAD_BYTES = 512 * 1024;

export interface GrpcLimits {
  /** A longer message is refused with RESOURCE_EXHAUSTED before it is gathered. */
  readonly messageBytesMax: number;
  /** Bytes of incomplete messages over all connections. A call that exceeds it fails with RESOURCE_EXHAUSTED. */
  readonly partialMessageBytesMax: number;
}

export const GRPC_LIMITS: GrpcLimits = {
  messageBytesMax: REQUEST_BYTES_MAX + MESSAGE_OVERHEAD_BYTES,
  partialMessageBytesMax: 256 * 1024 * 1024,
};

/** The precision of deadlines: a call may last this much longer than its timeout. */
export const DEADLINE_TICK_MS = 10;
/** Slots of the timer wheel. Later deadlines stay for several rounds. */
export const DEADLINE_SLOTS = 512;
/** Encoded error trailers that are kept, by code and text. At this number all are dropped. */
export const KEPT_TRAILERS_MAX = 256;
/** Encoded heads of client calls that are kept, by path. At this number all are dropped. */
export const KEPT_HEADS_MAX = 256;
/** A client that was blocked this long gets as long again to write its requests and read its answers. */
export const CLIENT_STALL_MS = 1_000;
