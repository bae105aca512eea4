/** Limits on what one connection of a ZooKeeper client may use. */

/** Requests of one connection that wait for their turn. At this number, nothing more is read from it. */
export const WAITING_REQUESTS_MAX = 1_000;
/** While it is not read for that reason, its session is renewed at this interval. */
export const VOUCHING_MS = 250;
/** Answers that a client has not read yet. Above this size, no more of its requests are read or carried out. */
export const UNREAD_BYTES_MAX = 4 * 1024 ** 2;
/** A client that lets this much of answers and events wait is disconnected. It learns what it missed when it sets its watches again. */
export const UNREAD_BYTES_FATAL = 64 * 1024 ** 2;
/** How long a client may take for its first frame. */
export const FIRST_FRAME_TIMEOUT_MS = 10_000;
/** How long a client may take for a login that the member requires. Enough to type it into `zkCli`. */
export const LOGIN_TIMEOUT_MS = 30_000;
/** How long a closed connection may take to deliver the last answer. */
export const LAST_ANSWER_TIMEOUT_MS = 1_000;
/** For so long after its leader is lost, a member lets new clients wait for the next one. Then it sends them to other members. */
export const LEADER_WAIT_MS = 3_000;
/** Buffers for answers that are kept for the next connection that needs one. */
export const SPARE_WRITERS_MAX = 1_024;
export const SPARE_WRITER_BYTES_MAX = 16 * 1024;
