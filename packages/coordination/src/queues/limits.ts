/** The limits of queues. All members must apply the log alike, so a change needs a new cluster version. */
import { CLIENT_RETRIES_MS } from '../state/client-retries.ts';

/** The cluster version from which the rules that ask `isRevised` hold. */
export const REVISED_IN = 4;

/** The cluster version that has jobs: ids, failures, results, pauses and rate limits. */
export const JOBS_VERSION = 5;

/** The cluster version from which jobs that came together share rows. */
export const SHARED_ROWS_VERSION = 11;

/** The cluster version that has the rules of one job, replacing, postponing, a limit of running jobs, events and recurring jobs. */
export const JOB_RULES_VERSION = 14;

/** Queues in a cluster. Past it, no queue is created. */
export const QUEUES_MAX = 10_000;

/** Messages that receivers hold in one part of a queue. Past it, a receive gets nothing. */
export const IN_FLIGHT_MAX = 120_000;

/** How long one receive may hide a message, with all extensions. */
export const HIDDEN_MS_MAX = 12 * 60 * 60 * 1000;

/** A longer backoff does not count against the retention. Shorter ones do, so a message that always fails expires. */
export const AGEING_BACKOFF_MS_MAX = 60 * 60 * 1000;

/** Failures that a message keeps: the first, and the latest. */
export const FAILURES_KEPT = 10;

export const JOB_ID_LENGTH_MAX = 128;

/** The most events that a part keeps for its followers, and for how long after the last `follow`. Past either, they miss events. */
export const EVENTS_KEPT = { bytes: 16 * 1024 * 1024, ms: 600_000 } as const;

/** A recurring job catches up on each due time of this period. One job stands for all older ones. */
export const CATCH_UP_MS = 300_000;

/** Leaves room below 2^53 for the longest delay. */
export const QUEUE_TIME_MS_MAX = 2 ** 52;

export const PRIORITY_MAX = 9;

/** A message that comes back after this many receives has no priority, or it could keep all lower ones waiting (Q30). */
export const URGENT_RECEIVES_MAX = 3;

/** How long the id of a client's call, or the attempt id of a receive, is remembered. */
export const INVOCATION_WINDOW_MS = CLIENT_RETRIES_MS;

/** How long a deduplication id is remembered. */
export const DEDUPLICATION_WINDOW_MS = 300_000;

/** The windows before REVISED_IN. */
export const EARLIER_WINDOWS_MS = { invocations: 120_000, attempts: 300_000 } as const;

/** Ids in one of these windows. Past it, sends that need another one are refused until some have expired. */
export const REMEMBERED_IDS_MAX = 10_000_000;

/** Messages that one tick makes ready or removes. The rest waits for the next tick. */
export const MESSAGES_A_TICK_MAX = 4_000;

/** Rounds of dead letters that one receive moves before it ends without messages. The member then asks again. */
export const DEAD_LETTER_ROUNDS_MAX = 4;

/** How long the directory remembers that a name was deleted. */
export const DELETED_NAME_MS = 60_000;

/** A group remembers a deleted queue until it deletes one this much younger, and has applied this many commands since. */
export const DROPPED_KEPT = { queues: 100_000, commands: 1_000_000 } as const;

/** Groups for queues, besides group 0. */
export const QUEUE_GROUPS_MAX = 16;
