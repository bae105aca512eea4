/** The fixed numbers of the bench. */

/** Keys that exist before the first measurement. Puts and ranges choose among them at random. */
export const KEY_COUNT = 10_000;
/**
 * Clients share connections, like clients of one application that share a channel. The connections are spread over
 * all members.
 */
export const CONNECTIONS_MAX = 30;
/** Concurrent requests while the keys are first written. */
export const PRELOAD_IN_FLIGHT = 64;
/** The delay of a client after a failed request, so that a failing server is not flooded. */
export const ERROR_BACKOFF_MS = 10;
/** How long the last answers may take after the end of a measurement. */
export const DRAIN_TIMEOUT_MS = 15_000;
/** The interval at which the progress line is updated. */
export const PROGRESS_INTERVAL_MS = 250;
/** How many different error texts a result keeps. */
export const ERROR_TEXTS_MAX = 5;

/** The client that the bench of floods measures sends a request at this interval, whether or not the last one was answered. */
export const BYSTANDER_INTERVAL_MS = 2;
export const IDLE_CONNECTIONS = 10_000;
/** Each sends one byte of an unfinished request at every interval. */
export const SLOW_WRITERS = 1_000;
/** Each asks for a large value without end, and reads one such value at every interval. */
export const SLOW_READERS = 10;
export const SLOW_INTERVAL_MS = 1_000;
export const LARGE_VALUE_BYTES = 64 * 1024;

/** The bench of bad networks. */
export const NETWORKS = {
  /** The time for which a new cluster runs on a perfect network. */
  calmMs: 3_000,
  putEveryMs: 100,
  valueBytes: { small: 256, large: 1024 * 1024 },
  /** A client gives up after this time, on every system. */
  timeoutMs: 15_000,
  statusEveryMs: 200,
} as const;
