/** How long a member waits when it joins, and how many unknown peers it takes. */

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
