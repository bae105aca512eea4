/** The limits of queues. All members must apply the log alike, so a change needs a new cluster version. */

/** Queues in a cluster. Past it, no queue is created. */
export const QUEUES_MAX = 10_000;

/** Messages in flight in one part of a queue. Past it, a receive gets nothing. */
export const IN_FLIGHT_MAX = 120_000;

/** How long one receive may hide a message, with all extensions. */
export const HIDDEN_MS_MAX = 12 * 60 * 60 * 1000;

export const PRIORITY_MAX = 9;

/** How long the id of a client's call is remembered. Clients wait up to 60 s before they repeat a call. */
export const INVOCATION_WINDOW_MS = 120_000;

/** How long a deduplication id and the attempt id of a receive are remembered. */
export const DEDUPLICATION_WINDOW_MS = 300_000;

/** Ids in one of these windows. Past it, sends that need another one are refused until some have expired. */
export const REMEMBERED_IDS_MAX = 10_000_000;

/** Messages that one tick makes ready or removes. The rest waits for the next tick. */
export const MESSAGES_A_TICK_MAX = 4_000;

/** Rounds of dead letters that one receive moves before it ends without messages. The member then asks again. */
export const DEAD_LETTER_ROUNDS_MAX = 4;

/** How long the directory remembers that a name was deleted. */
export const DELETED_NAME_MS = 60_000;

/** Groups for queues, besides group 0. */
export const QUEUE_GROUPS_MAX = 16;
