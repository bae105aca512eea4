/** How long a member waits when it joins or stops, and what clients and peers may send. */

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

/** Peers that are in no list of members here and introduced themselves with their addresses; the next one is refused. */
export const INTRODUCED_PEERS_MAX = 32;

export interface JoinPaces {
  /** The time for one member's answer. */
  readonly answerMs: number;
  /** The pause between two rounds of questions. */
  readonly pauseMs: number;
  /** How long to continue while no member answers, and while those that answer do not know this member yet. */
  readonly silenceMaxMs: number;
  readonly unknownMaxMs: number;
}

export const JOIN_PACES: JoinPaces = {
  answerMs: 2_000,
  pauseMs: 500,
  silenceMaxMs: 30_000,
  unknownMaxMs: 5_000,
};
