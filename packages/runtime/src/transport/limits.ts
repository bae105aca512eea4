/** Limits and intervals of the transport between members. */
import type { Lane } from '@synod/consensus';
import { openFilesLimit } from '@synod/network/sockets/connection-budget.ts';

/**
 * The longest frame. A longer one is dropped when sending, and ends the connection when received. Above the size of
 * every append and snapshot chunk.
 */
export const FRAME_BYTES_MAX = 64 * 1024 * 1024;

/**
 * A frame is dropped and counted if the link would then have more than this many bytes queued, on all lanes together.
 * The limits differ by lane, so that consensus messages still find room when messages that can be repeated no longer
 * do.
 */
export const LANE_QUEUE_BYTES_MAX: Readonly<Record<Lane, number>> = {
  consensus: 64 * 1024 * 1024,
  forward: 32 * 1024 * 1024,
  feed: 8 * 1024 * 1024,
  call: 8 * 1024 * 1024,
  snapshot: 32 * 1024 * 1024,
};

/** A ping follows this many bytes at once, without waiting for its interval. */
export const BYTES_BETWEEN_PINGS = 128 * 1024;

/** A link is backlogged if a ping behind this many bytes takes LATE_AFTER_MS longer than a round trip. */
export const BACKLOG_BYTES_MIN = 16 * 1024;
export const LATE_AFTER_MS = 100;

/** A link on which nothing arrives for this many ping intervals stands still. It no longer counts as backlogged. */
export const STANDSTILL_PINGS = 3;

/** An idle link that does not measure the round trip is pinged at every this many intervals, while it answers. */
export const RARE_PING_INTERVALS = 4;

/** Connections that have not proved to be a peer's. They get an eighth of the file descriptors, and at most 256. */
export function strangersMax(): number {
  return Math.min(256, Math.ceil(openFilesLimit() / 8));
}

export interface TransportTiming {
  /** For connecting, with TLS, and again for the handshake. The attempt fails after this. */
  readonly handshakeTimeoutMs: number;
  /** Wait before the next attempt to connect. Doubles from the first value to the last, plus up to a quarter at random. */
  readonly reconnectFirstMs: number;
  readonly reconnectLastMs: number;
  /** Interval of pings, and the time without any bytes from the peer after which a link is closed. */
  readonly pingIntervalMs: number;
  readonly silenceMaxMs: number;
  /** A peer counts as silent when the answer to a ping is this late. Members set their election timeout. */
  readonly silentAfterMs: number;
  /** Interval between two log lines with the same source and reason. */
  readonly refusalLogIntervalMs: number;
  /** Time for sending queued frames when the member stops. */
  readonly closeTimeoutMs: number;
}

export const TRANSPORT_TIMING: TransportTiming = {
  handshakeTimeoutMs: 5_000,
  reconnectFirstMs: 50,
  reconnectLastMs: 1_000,
  pingIntervalMs: 1_000,
  silenceMaxMs: 5_000,
  silentAfterMs: 1_000,
  refusalLogIntervalMs: 10_000,
  closeTimeoutMs: 500,
};

/** `synod health` tells of trouble with a peer for this long after it was last seen. */
export const RECENT_MS = 15_000;
