/** How long a member waits when it stops, and what clients may send. */

/** How long a stopping member waits for another to lead, then for open requests to be answered, then for connections to end. */
export const HANDOVER_TIMEOUT_MS = 2_000;
export const DRAIN_TIMEOUT_MS = 2_000;
export const SHUTDOWN_TIMEOUT_MS = 500;

/** How often it checks these conditions. */
export const STOP_POLL_MS = 10;

/**
 * How much larger than --max-request-bytes a command may be in Synod's own encoding. Protocols apply the limit to requests as clients
 * encode them; this one only keeps the commands of a faulty protocol out of the log.
 */
export const COMMAND_OVERHEAD_BYTES = 512 * 1024;
