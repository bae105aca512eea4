/**
 * The limits of HTTP/2, each with what happens there. Most hold for one connection. docs/internals/spec/http2.md has a line and
 * a test for each of them.
 */

/** A burst, and a steady rate after it: enough for any well-behaved client. */
export interface RequestRate {
  readonly burst: number;
  readonly perSecond: number;
}

/** Processor time: a burst, and a share of all time after it. */
export interface OverheadRate {
  readonly burstMs: number;
  /** A share of one processor, between 0 and 1. */
  readonly share: number;
}

export interface Http2Limits {
  /** Larger frames: connection error FRAME_SIZE_ERROR. Announced as SETTINGS_MAX_FRAME_SIZE. */
  readonly frameBytesMax: number;
  /** The decoded fields of one block. A longer request is answered with status 431. Announced. */
  readonly headerListBytesMax: number;
  /**
   * The bytes of a block over HEADERS and CONTINUATION. A longer block ends the connection with ENHANCE_YOUR_CALM.
   */
  readonly headerBlockBytesMax: number;
  /** CONTINUATION frames of one block. More end the connection with ENHANCE_YOUR_CALM (CVE-2024-27316). */
  readonly continuationFramesMax: number;
  /** The dynamic table that a peer's encoder may use. Announced as SETTINGS_HEADER_TABLE_SIZE. */
  readonly headerTableBytesMax: number;
  /** Streams open at once. The next one is reset with REFUSED_STREAM. Announced. */
  readonly concurrentStreamsMax: number;
  /** Bytes that a peer may have in flight to us on a stream and on the connection. More: FLOW_CONTROL_ERROR. */
  readonly streamWindowBytes: number;
  readonly connectionWindowBytes: number;
  /**
   * Processor time for frames that advance no call: resets, pings, settings, empty frames. A peer that uses more is
   * read from more slowly. Enough to cancel every call that may be open at once.
   */
  readonly overhead: OverheadRate;
  /** Requests of one connection. Further ones are answered with "too many requests". Undefined: no limit. */
  readonly requests: RequestRate | undefined;
  /**
   * Frames outside flow control (headers, replies) that wait for the peer to read them. Above it we stop reading
   * until the peer has caught up.
   */
  readonly unreadFrameBytesMax: number;
  /**
   * If answers queue up behind this much DATA, further ones are postponed until as many bytes have left. We also stop reading,
   * unless the window is used up.
   */
  readonly unreadDataBytesMax: number;
  /** Above it `write` returns false; at half of it `onWritable` is called. A write is never split. */
  readonly streamQueueBytes: number;
  /**
   * Bytes queued over all streams for a peer that does not read. A stream that would queue beyond it is reset with
   * ENHANCE_YOUR_CALM. One message may exceed it, so that a peer that reads can get an answer of any size.
   */
  readonly connectionQueueBytesMax: number;
  /**
   * The same over all connections of a listener, with the bytes in their sockets. Above it, the next tick closes those that have read
   * nothing for the longest time.
   */
  readonly listenerQueueBytesMax: number;
  /**
   * A new connection that sends nothing is closed after this time. It is long because pools open connections ahead of
   * need.
   */
  readonly silenceMaxMs: number;
  /** Time for the preface with the first SETTINGS, and for each header block, counted from the first byte. */
  readonly prefaceTimeoutMs: number;
  readonly headerBlockTimeoutMs: number;
  /** Time from GOAWAY until we close the socket, if the peer does not. */
  readonly closeTimeoutMs: number;
}

export const SERVER_LIMITS: Http2Limits = {
  frameBytesMax: 16_384,
  headerListBytesMax: 64 * 1024,
  headerBlockBytesMax: 64 * 1024,
  continuationFramesMax: 32,
  headerTableBytesMax: 4096,
  concurrentStreamsMax: 100_000,
  streamWindowBytes: 1024 * 1024,
  connectionWindowBytes: 16 * 1024 * 1024,
  overhead: { burstMs: 600, share: 0.1 },
  requests: undefined,
  unreadFrameBytesMax: 1024 * 1024,
  unreadDataBytesMax: 4 * 1024 * 1024,
  streamQueueBytes: 1024 * 1024,
  connectionQueueBytesMax: 256 * 1024 * 1024,
  listenerQueueBytesMax: 1024 * 1024 * 1024,
  silenceMaxMs: 2 * 60 * 60 * 1000,
  prefaceTimeoutMs: 10_000,
  headerBlockTimeoutMs: 10_000,
  closeTimeoutMs: 1_000,
};

/** A client trusts its server more: it opens the streams itself, and answers may have any size. */
export const CLIENT_LIMITS: Http2Limits = {
  ...SERVER_LIMITS,
  concurrentStreamsMax: 0,
  streamWindowBytes: 4 * 1024 * 1024,
  connectionWindowBytes: 64 * 1024 * 1024,
  // Queued bytes come from the caller, who controls how much that is.
  connectionQueueBytesMax: Number.POSITIVE_INFINITY,
  unreadDataBytesMax: Number.POSITIVE_INFINITY,

  overhead: { burstMs: Number.POSITIVE_INFINITY, share: 1 },
};

/**
 * When a client's pings are too frequent, and when the server pings an idle connection. Numbers and defaults are
 * etcd's.
 */
export interface KeepaliveLimits {
  /** Pings closer together count as strikes. The third in a row ends the connection (`too_many_pings`). */
  readonly pingIntervalMsMin: number;
  /** Whether pings without an open stream may be as frequent as with one. */
  readonly pingWithoutStream: boolean;
  /** After this time without a frame, the connection is pinged. */
  readonly idleBeforePingMs: number;
  /** Without an answer for this time, it is closed. */
  readonly pingTimeoutMs: number;
}

export const SERVER_KEEPALIVE: KeepaliveLimits = {
  pingIntervalMsMin: 5_000,
  pingWithoutStream: false,
  idleBeforePingMs: 7_200_000,
  pingTimeoutMs: 20_000,
};

/** Early pings that are tolerated before the connection ends. */
export const PING_STRIKES_MAX = 2;
/** The interval between pings without an open stream, if `pingWithoutStream` is off. */
export const PING_INTERVAL_WITHOUT_STREAM_MS = 7_200_000;

/** A peer's probe of the bandwidth is answered after this much DATA, a quarter of the default window, or after this time. */
export const PROBE_DATA_BYTES_MIN = 16 * 1024;
export const PROBE_WAIT_MS_MAX = 5_000;

/** The shortest pause of a connection that has used up its overhead budget: a pause has a cost, too. */
export const OVERHEAD_PAUSE_MS_MIN = 20;

/** Bytes written for one connection in one turn of the event loop. The rest waits for the next write. */
export const TURN_BYTES_MAX = 256 * 1024;
/** A full socket keeps the bytes of one turn. So turns are smaller while full ones could take this share of `listenerQueueBytesMax`. */
export const CROWDED_QUEUE_SHARE = 1 / 4;
export const CROWDED_TURN_BYTES = 64 * 1024;
/** Bytes that wait in a socket count so many times in `listenerQueueBytesMax`. They also take memory in TLS and in the kernel. */
export const SOCKET_COPIES = 2;
/** A peer has stopped reading if it has taken no DATA, or sent nothing, for so many ticks. */
export const STALLED_TICKS = 4;
/** The outgoing buffer's sizes: a connection begins with the first and doubles it up to the second. */
export const OUTPUT_BUFFER_BYTES_MIN = 2 * 1024;
export const OUTPUT_BUFFER_BYTES_MAX = 64 * 1024;
/** So many connections begin or end in one turn, and so many send queued DATA. */
export const TURN_CONNECTIONS_MAX = 32;
/** An end cancels all calls. So fewer connections end in a turn if each has `MANY_STREAMS`. */
export const TURN_LARGE_ENDS_MAX = 8;
export const MANY_STREAMS = 8;
/** How often connections check their deadlines. */
export const TICK_MS = 500;
/** How many ended streams we remember: enough to judge frames that crossed our own on the way. */
export const CLOSED_STREAMS_REMEMBERED = 1_024;
