/** The limits of admission, each with what happens there. docs/internals/spec/admission.md explains how they work together. */

/** Clients' jobs may take this long in a turn of the event loop, plus one job. The others wait for the next turn. */
export const TURN_MS = 10;
/** The same while several clients are active, unless all of them are busy. A write takes about six turns, so short turns keep it fast. */
export const SHARED_TURN_MS = 1;
/** A thread is quiet if it has served no client for this long. */
export const QUIET_AFTER_MS = 20;
/** Bulk work then takes this much of every turn. */
export const BULK_TURN_MS = 2;
/** Otherwise bulk work gets this share of the thread's time. */
export const BULK_SHARE = 1 / 5;
/** Node accepts one connection in a turn. For each millisecond of a turn's budget, so many turns in a row may do only that. */
export const ACCEPTING_TURNS_A_MS = 8;
/** The event loop reads or writes about so many bytes in a millisecond. It does that outside of jobs. */
export const TRANSFER_BYTES_A_MS = 256 * 1024;
/** A client counts as active for this long after a job. */
export const ACTIVE_MS = 1_000;
/** A client is busy if it causes so many operations a second, and this share of the busiest client's. See `OPERATION_WEIGHT`. */
export const BUSY_OPERATIONS_A_SECOND = 200;
export const BUSY_SHARE = 1 / 3;
/** For this long after a request has given up waiting, the newest of its lane goes first. */
export const NEWEST_FIRST_MS = 1_000;
/** A lane is overrun once its requests have kept giving up for this long. */
export const OVERRUN_AFTER_MS = 400;
/** Its queue then has a limit for this long. Further requests are refused at once. */
export const OVERRUN_MS = 10_000;
/** That limit is at least so many requests, and otherwise what the lane serves in this time. */
export const OVERRUN_WAITING_MIN = 16;
export const OVERRUN_WAIT_MS = 250;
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
/** While that budget is used up, a client with more than this share of it loses each further answer that it does not read at once. */
export const EXHAUSTING_SHARE = 1 / 16;
/** The share of the memory limit that one answer may take. A larger one is refused. */
export const ANSWER_SHARE = 1 / 4;
/** No client of gRPC takes more. */
export const ANSWER_BYTES_MAX = 2 ** 31;
/** A request or an answer up to this size never waits for memory. The limit on connections bounds their sum. */
export const SMALL_BYTES = 16 * 1024;

/** A request that has waited this long for memory, or for the same client's earlier requests, is refused. */
export const WAIT_MS_MAX = 10_000;
/** While others wait for memory, a client that has neither read nor sent for this long loses its request. */
export const STALL_MS_MAX = 3_000;
/** How often waiting requests are checked against these two limits. */
export const REVIEW_MS = 250;

/** Long answers of one kind that are built for one client at a time. With more, all of them would be late. */
export const BUILDS_A_LANE_MAX = 4;
/** After a page of this size, its client gets one page at a time while others are active. */
export const LARGE_PAGE_BYTES = 64 * 1024;
/** The size of one part of a long answer. Encoding it takes about a millisecond. */
export const PART_BYTES = 128 * 1024;

/** The weight of a write is its bytes, and this much for each key or other thing that it changes. */
export const OPERATION_WEIGHT = 1024;
/** While others are active, a client's writes wait if those under way weigh more than its window. It stays within these bounds. */
export const WINDOW_WEIGHT_MIN = 16 * 1024;
export const WINDOW_WEIGHT_MAX = 4 * 1024 * 1024;
/** Windows grow until full ones make a write take this much longer, or this share of its time if that is more. */
export const WRITE_DELAY_MS = 5;
export const WRITE_DELAY_SHARE = 1 / 4;
/** A modest client's write is slow if it takes longer than this, and than so many of the fastest writes. */
export const SLOW_WRITE_MS = 25;
export const SLOW_WRITE_FACTOR = 3;
/** Full windows rest until only this share of the modest clients' writes is slow. */
export const SLOW_WRITES_SHARE = 1 / 50;
/** A place in a full window rests at most so many times as long as its write took. */
export const WINDOW_REST_MAX = 3;
/** What a waiting request takes in memory besides its message. */
export const REQUEST_BYTES = 2 * 1024;

/** The share of the memory limit for what clients keep standing: watches and blocking queries. One owner gets half of it. */
export const STANDING_SHARE = 1 / 4;
/** These bytes are on Node's heap, which has a limit of its own. */
export const STANDING_BYTES_MAX = 2 ** 30;
/** When a client has left, one job ends so many of its watches. A watch counts once more for each KiB of its key. */
export const WATCHES_ENDED_A_JOB = 1_000;
