/** The limits of admission, each with what happens there. docs/internals/spec/admission.md explains how they work together. */

/** Node accepts one connection in a turn. So many turns in a row may do only that. */
export const ACCEPTING_TURNS_MAX = 80;
/** The event loop reads or writes about so many bytes in a millisecond. It does that outside of jobs. */
export const TRANSFER_BYTES_A_MS = 256 * 1024;
/** For this long after a request has given up waiting, the newest of its lane goes first. */
export const NEWEST_FIRST_MS = 1_000;
/** A request that ends after a shorter wait has not given up. Its client had another reason. */
export const LONG_WAIT_MS = 100;

/** Reports cover one to two periods. A client that was idle for two periods is forgotten. */
export const PERIOD_MS = 10_000;
/** Past this many combinations of user, address and kind of request, further addresses count as one. */
export const LANES_MAX = 20_000;
/** Rows in each table of a report. */
export const REPORT_ROWS = 10;

/** The share of the memory limit for requests and answers under way. The garbage that they leave takes as much again. */
export const UNDER_WAY_SHARE = 1 / 4;
/** More than this would only make queues longer. */
export const UNDER_WAY_BYTES_MAX = 512 * 2 ** 20;
/** While the member's memory is scarce, owners wait as if the budget were only this part of itself. */
export const SCARCE_SHARE = 1 / 4;
/** While the budget is used up, a client with more than this share of it loses each further answer that it does not read at once. */
export const EXHAUSTING_SHARE = 1 / 16;
/** The share of the memory limit that one answer may take. A larger one is refused. */
export const ANSWER_SHARE = 1 / 4;
/** No client of gRPC takes more. */
export const ANSWER_BYTES_MAX = 2 ** 31;
/** A request or an answer up to this size never waits for memory. The limit on connections bounds their sum. */
export const SMALL_BYTES = 16 * 1024;

/** A request that has waited this long for memory, or for the same client's earlier requests, is refused. */
export const WAIT_MS_MAX = 10_000;
/** While the queue for memory moves, a request waits this long. An HTTP connection would be closed after a minute of silence. */
export const WHOLE_WAIT_MS_MAX = 50_000;
/** While others wait for memory, a client that has neither read nor sent for this long loses its request. */
export const STALL_MS_MAX = 3_000;
/** How often waiting requests are checked against these two limits. */
export const REVIEW_MS = 250;

/** Long answers of one kind that are built for one client at a time. With more, all of them would be late. */
export const BUILDS_A_LANE_MAX = 4;
/** The size of one part of a long answer. Encoding it takes about a millisecond. */
export const PART_BYTES = 128 * 1024;

/** The weight of a write is its bytes, and this much for each key, copy or event that it causes. */
export const OPERATION_WEIGHT = 1024;
/** Writes wait while their window is full. Its size stays within these bounds. An owner with less than the lower bound never waits. */
export const WINDOW_WEIGHT_MIN = 16 * 1024;
export const WINDOW_WEIGHT_MAX = 16 * 1024 * 1024;
/** A window begins with this size, and returns to it when its writes are no longer late. */
export const WINDOW_WEIGHT_USUAL = 1024 * 1024;
/** A larger window also returns to that size after this time without heavy use. */
export const WINDOW_IDLE_MS = 1_000;
/** A window shrinks while its queue delays most writes by more than this. */
export const WRITE_DELAY_MS = 50;
/** What a waiting request takes in memory besides its message. */
export const REQUEST_BYTES = 2 * 1024;

/** The share of the memory limit for what clients keep standing: watches and blocking queries. One owner gets half of it. */
export const STANDING_SHARE = 1 / 4;
/** These bytes are on Node's heap, which has a limit of its own. */
export const STANDING_BYTES_MAX = 2 ** 30;
/** When a client has left, one job ends so many of its watches. A watch counts once more for each KiB of its key. */
export const WATCHES_ENDED_A_JOB = 1_000;
