/** The limits of HTTP/1.1 connections, each with what happens there. */

/**
 * An idle connection is closed after this time. It is longer than any pool or proxy keeps one (Envoy: an hour), so
 * that the client closes first and no request meets a closing connection.
 */
export const IDLE_MS = 2 * 60 * 60 * 1000;

/** After this silence TCP probes the connection, which finds peers that vanished. */
export const DEAD_PEER_MS = 60_000;

/** The head of a request must be complete within this time of its first byte. Otherwise it is answered with 408. */
export const HEAD_MS = 60_000;

/** A client may pause this long while sending a request or reading an answer. Then the connection is closed. */
export const STALL_MS = 60_000;

/** After an early answer, what the client still sends is read and discarded for this long. Then the connection is closed. */
export const LINGER_MS = 60_000;

/**
 * A client that ends its direction has left, and its request is dropped. But scripts and `nc` end it right after their last request.
 * So a request without keep-alive has at least this long for its answer.
 */
export const HALF_CLOSED_MS = 1_000;

/** The longest head of a request. A longer one is answered with 431, as over HTTP/2. */
export const HEAD_BYTES_MAX = 64 * 1024;

/** With this many pipelined requests waiting, a connection is not read. It is closed if none starts for STALL_MS. */
export const PIPELINED_MAX = 32;

/**
 * The pause between the requests of such a connection while other clients are active. Node parses all requests of a
 * 64 KiB read at once, which takes milliseconds, so those reads must be rare.
 */
export const PIPELINED_PAUSE_MS = 1;

/** How often connections check their deadlines. */
export const TICK_MS = 1_000;
