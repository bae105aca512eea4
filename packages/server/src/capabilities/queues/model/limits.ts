/** The limits of requests. Past one, a request gets an error that names it. Most are those of Amazon SQS. */

export interface WholeRange {
  readonly min: number;
  readonly max: number;
}

/** Body and attributes of one message, and of all messages in a batch. */
export const MESSAGE_BYTES_MAX = 1024 * 1024;
/** A client may escape each byte of a message as six. */
export const REQUEST_BYTES_MAX = 7 * MESSAGE_BYTES_MAX;
export const BATCH_ENTRIES_MAX = 10;
export const MESSAGE_ATTRIBUTES_MAX = 10;
/** Of the name, and of the type. */
export const ATTRIBUTE_NAME_LENGTH_MAX = 256;
export const TRACE_HEADER_LENGTH_MAX = 1024;

export const VISIBILITY_SECONDS: WholeRange = { min: 0, max: 43_200 };
export const DELAY_SECONDS: WholeRange = { min: 0, max: 900 };
export const WAIT_SECONDS: WholeRange = { min: 0, max: 20 };
export const RETENTION_SECONDS: WholeRange = { min: 60, max: 1_209_600 };
export const KEY_REUSE_SECONDS: WholeRange = { min: 60, max: 86_400 };
export const MESSAGE_SIZE: WholeRange = { min: 1024, max: MESSAGE_BYTES_MAX };
export const MESSAGES_A_RECEIVE: WholeRange = { min: 1, max: 10 };
export const RECEIVES_BEFORE_DEAD: WholeRange = { min: 1, max: 1_000 };
export const RESULTS_A_LIST: WholeRange = { min: 1, max: 1_000 };
export const JOBS_A_LIST_DEFAULT = 100;
export const MOVES_A_SECOND: WholeRange = { min: 1, max: 500 };
/** A queue keeps no more than the most that a list shows. */
export const TASKS_A_LIST: WholeRange = { min: 1, max: 10 };
export const ALLOWED_SOURCES_MAX = 10;
export const TAG_LIMITS = { count: 50, keyLength: 128, valueLength: 256 } as const;
export const POLICY_LIMITS = { bytes: 8_192, statements: 20, principals: 50, actions: 7 } as const;
/** With `--sqs-cooldowns`: the time between two purges, and between deleting and creating a name. */
export const COOLDOWN_MS = 60_000;

/** How far ahead `synod.not-before` may be: ten years. */
export const LONG_DELAY_MS_MAX = 3_650 * 24 * 60 * 60 * 1000;
/** What a worker may store with a job. A longer error is cut. */
export const RESULT_BYTES_MAX = 64 * 1024;
export const PROGRESS_BYTES_MAX = 4 * 1024;
export const ERROR_LENGTH_MAX = 2_000;
/** How long the id and the result of a job stay after its end. */
export const KEEP_SECONDS: WholeRange = { min: 0, max: 366 * 86_400 };
export const KEEP_SECONDS_DEFAULT = 86_400;
/** The backoffs that one job may list. */
export const BACKOFFS_MAX = 32;
export const BACKOFF_SECONDS: WholeRange = { min: 0, max: LONG_DELAY_MS_MAX / 1000 };
export const TIMEOUT_SECONDS: WholeRange = { min: 1, max: VISIBILITY_SECONDS.max };
export const EVERY_SECONDS: WholeRange = { min: 1, max: 366 * 86_400 };
/** The id of a run is this id, `@`, and the due time. */
export const RECURRING_ID_LENGTH_MAX = 100;
export const PATTERN_LENGTH_MAX = 500;
export const RATE_LIMIT = {
  count: { min: 0, max: 1_000_000_000 },
  perMs: { min: 1_000, max: 31 * 86_400_000 },
} as const;
/** A page of messages that are only looked at ends after this many bytes. */
export const PEEK_BYTES_MAX = 2 * MESSAGE_BYTES_MAX;
/** Work for all queues looks at this many, and then lets the member do other work. */
export const QUEUES_A_STEP = 200;
/** How long a request waits for a member to start, a group to open, or a leader to be elected. Past it: 503. */
export const UNAVAILABLE_AFTER_MS = 5_000;
/** Fields of a form. A full batch of SQS has less than half as many. SNS takes any number of attributes, with three fields each. */
export const FORM_FIELDS_MAX = { sqs: 1_000, sns: 5_000 } as const;

/** The stream on which a member asks the hosts of groups. The number is the version of its frames and of `GROUP_QUESTIONS`. */
export const QUESTION_STREAM = 'queues-1';
/** The same, from a worker to its member, which has group 0. */
export const GROUP_ZERO_STREAM = 'queues-of-keys';
/** Questions that a member has open at one host, and the bytes that wait for the connection. Past either: RequestThrottled. */
export const OPEN_QUESTIONS_MAX = 100_000;
export const UNSENT_BYTES_MAX = 32 * 1024 * 1024;
/** No question and no answer comes near this. A longer frame ends the stream. */
export const FRAME_BYTES_MAX = 64 * 1024 * 1024;
/** Far above the longest wait of a receive. An answer that is later ends the stream. */
export const ANSWER_MS_MAX = 60_000;
/** How often a member with a stream to a host looks whether that host has fallen silent. */
export const SILENCE_CHECK_MS = 250;
