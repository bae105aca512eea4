/** The limits of etcd's calls, and etcd's values for those that a flag can change. Limits of messages: `messages/limits.ts`. */
import { REQUEST_BYTES_MAX } from '@synod/network/grpc/limits.ts';
import { TRANSACTION_OPERATIONS_MAX } from '../messages/limits.ts';

/**
 * How much larger a request becomes in the proposal whose size etcd limits: the proposal's number, and the request's tag and
 * length. Measured on etcd 3.4 at its limit.
 */
export const PROPOSAL_OVERHEAD_BYTES = 17;

/** Without a leader for this many election timeouts, streams that require one are ended, and a starting member serves anyway. */
export const ELECTION_TIMEOUTS_WITHOUT_LEADER = 3;

/** `--experimental-watch-progress-notify-interval`: the time between bookmarks of a silent watch that asked for them. */
export const PROGRESS_INTERVAL_MS = 600_000;

/**
 * The largest watch response that is encoded at once, in events and, if it has several events, in bytes. A longer one is encoded
 * in pieces, as fast as its client reads them, and the member serves others in between.
 */
export const WATCH_EVENTS_AT_ONCE_MAX = 1_000;
export const WATCH_BYTES_AT_ONCE_MAX = 1024 * 1024;

/** The most events in one piece, and the bytes after which a piece ends. */
export const WATCH_PIECE_EVENTS_MAX = 1_000;
export const WATCH_PIECE_BYTES_MAX = 64 * 1024;

/** Bytes of responses that wait behind a long response on a watch stream; past it the stream fails. */
export const WATCH_ANSWERS_WAITING_BYTES_MAX = 8 * 1024 * 1024;

/** Unanswered requests of one keep-alive stream; past it the stream fails. */
export const KEEP_ALIVES_WAITING_MAX = 4096;

/** Watches on one stream; past it a creation is refused. */
export const WATCHES_PER_STREAM_MAX = 100_000;

/** Messages that a client may send on a stream before the stream is served; past it the stream fails. */
export const MESSAGES_WAITING_MAX = 1024;

/** How often a password is compared while its user is signed out at the same time. */
export const AUTHENTICATION_TRIES_MAX = 8;

/** Records in the first message of a streamed range, as in etcd. Later messages may have more. */
export const RANGE_FIRST_CHUNK_RECORDS = 10;

/** Keys of a lease, or leases, in one piece of a response that is encoded in pieces. */
export const LEASE_PIECE_ITEMS = 2_000;

/** etcd's values for the options of its calls. The versions are what clients are told. */
export const ETCD_DEFAULTS = {
  transactionOperationsMax: TRANSACTION_OPERATIONS_MAX,
  requestBytesMax: REQUEST_BYTES_MAX,
  progressIntervalMs: PROGRESS_INTERVAL_MS,
  serverVersion: '3.7.0',
  clusterVersion: '3.7.0',
} as const;

/** A stream with at least this many watches sends the events of a turn together. With fewer, that is not worth the wait. */
export const BATCHING_WATCHES_MIN = 16;
/** Bytes of events that wait for that, in one delivery and in a whole stream. Their sum is below the size of any fragment. */
export const WATCH_BATCHED_PART_BYTES_MAX = 64 * 1024;
export const WATCH_BATCHED_BYTES_MAX = 384 * 1024;
/** After sending, such a stream collects events for 1 ms per this many responses sent. */
export const WATCH_RESPONSES_A_MS = 10;
/** The longest such pause, and so the most that it adds to an event's latency. */
export const WATCH_PAUSE_MS_MAX = 20;

/** What a message of a stream takes in memory besides its bytes, while it waits for its turn. */
export const WAITING_MESSAGE_BYTES = 128;
/** One job serves the waiting messages of a stream until they add up to this. */
export const MESSAGE_BYTES_A_JOB = 16 * 1024;
/** Messages that are served while their client is behind with reading. Further ones wait until it has caught up. */
export const MESSAGES_UNREAD_MAX = 1024;

/** So many events for this member's watchers count as one operation in the writer's window. */
export const EVENTS_AN_OPERATION = 4;

/** What a watch takes in memory besides its keys. */
export const WATCH_BYTES = 900;

/**
 * A member in a long catch-up refuses the calls that wait at this interval. etcd's Go client tries 100 times, 25 ms apart. So with
 * only this member, it waits for 5 s or more, which is as long as a read would.
 */
export const SEND_ON_INTERVAL_MS = 50;
