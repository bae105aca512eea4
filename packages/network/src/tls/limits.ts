/** Limits for connections that have not authenticated yet. */

/**
 * On a port for plaintext and TLS, a connection must send its first byte within this time. It is long because pools
 * open connections ahead of need.
 */
export const FIRST_BYTE_TIMEOUT_MS = 2 * 60 * 60 * 1_000;

/** The longest wait for the client's hello, for the rest of the handshake, and for DNS after it. Then the connection is closed. */
export const HANDSHAKE_TIMEOUT_MS = 10_000;

/** Concurrent handshakes on one listening address, of about 90 KiB each. Beyond this, the client with the most loses its oldest. */
export const HANDSHAKES_MAX = 512;

/** Further handshakes begin in a later turn of the event loop. The answer to a hello takes a millisecond or two. */
export const HELLOS_A_TURN = 8;

/**
 * Node keeps up to two encrypted writes of a connection in buffers that never shrink. So large writes go in pieces. The connections of a
 * port share `PORT_PIECES_BYTES`, and a piece has at least one record.
 */
export const PORT_PIECES_BYTES = 16 * 1024 * 1024;
export const RECORD_BYTES = 16 * 1024;
export const PIECE_BYTES_MAX = 1024 * 1024;

/** How often a port with certified connections reads its TrustNotice. */
export const NOTICE_POLL_MS = 500;
