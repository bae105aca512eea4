/** Inputs and outputs of the calls for queues, which are those of Amazon SQS and some of Synod's own. */

export interface AnsweredMessage {
  readonly MessageId: string;
  readonly Body: string;
  /** Only after a receive. */
  readonly ReceiptHandle: string;
  /** Only after a peek. */
  readonly Status: 'delayed' | 'ready' | 'inFlight';
  readonly Attributes: {
    readonly SentTimestamp: string;
    readonly ApproximateReceiveCount: string;
    readonly MessageGroupId?: string;
    readonly SynodFence?: string;
    /** An AnsweredStory as JSON. */
    readonly SynodStory?: string;
  };
  readonly MessageAttributes?: Readonly<
    Record<string, { readonly StringValue?: string; readonly BinaryValue?: string }>
  >;
}

export interface AnsweredStory {
  /** The sender's id. */
  readonly Id?: string | undefined;
  /** JSON. */
  readonly Progress?: string | undefined;
  readonly Failures: readonly { readonly Attempt: number; readonly AtMs: number; readonly Error: string }[];
  readonly Rules?: JobRulesInput | undefined;
}

/** What a sender has chosen for one job. */
export interface JobRulesInput {
  readonly Attempts?: number | undefined;
  readonly TimeoutSeconds?: number | undefined;
  /** The delay after each failed attempt. The last one repeats. */
  readonly BackoffSeconds?: readonly number[] | undefined;
}

/** For each entry of SendJobs. */
export interface SentJob {
  readonly MessageId: string;
  readonly IsDuplicate?: true | undefined;
}

/** Of one call of SendJobs. */
export const JOBS_A_SEND_MAX = 1_000;

export interface AnsweredEvent {
  readonly Kind: 'progress' | 'done' | 'retrying' | 'failed' | 'expired';
  /** The sender's id, or else that of the message. */
  readonly Id: string;
  readonly Attempt: number;
  /** The progress or the result as JSON, or the error. */
  readonly Text?: string | undefined;
}

export interface AnsweredEvents {
  readonly Events: readonly AnsweredEvent[];
  /** Some events before these are no longer kept. */
  readonly HasMissed: boolean;
  readonly NextToken: string;
}

/** A cron pattern with its time zone, or a period. */
export interface RecurringSchedule {
  readonly Pattern?: string | undefined;
  readonly TimeZone?: string | undefined;
  readonly EverySeconds?: number | undefined;
}

export interface AnsweredRecurringJob extends RecurringSchedule {
  readonly Id: string;
  readonly Body: string;
  /** The next due time, since 1970. */
  readonly DueMs: number;
}

/**
 * `retrying`: it waits for its next attempt. `failed`: it became a dead letter. `expired`: it was older than the
 * queue's retention.
 */
export type JobState = 'delayed' | 'waiting' | 'running' | 'retrying' | 'done' | 'failed' | 'expired';

export const JOB_STATES: readonly JobState[] = [
  'delayed',
  'waiting',
  'running',
  'retrying',
  'done',
  'failed',
  'expired',
];

export interface AnsweredJob extends AnsweredStory {
  /** The sender's id, or else that of the message. */
  readonly Id: string;
  readonly State: JobState;
  readonly Attempts: number;
  readonly SentMs: number;
  /** Only while its message exists. */
  readonly Body?: string | undefined;
  /** JSON. */
  readonly Result?: string | undefined;
}

export interface DescribedQueue {
  readonly Name: string;
  readonly Id: number;
  readonly Ready: number;
  readonly InFlight: number;
  readonly Delayed: number;
  /** Those in flight that wait for their next attempt. */
  readonly Retrying: number;
  /** Its own messages that are now in its dead-letter queue. */
  readonly Failed: number;
  /** The messages in it that have failed in other queues. */
  readonly DeadLetters: number;
  readonly OldestAgeMs: number;
  readonly DeadLetterQueue?: string | undefined;
  readonly Groups: readonly number[];
  readonly IsPaused: boolean;
  readonly RateLimit?: { readonly Count: number; readonly PeriodMs: number } | undefined;
  /** The most messages that receivers hold at once. */
  readonly Concurrency?: number | undefined;
}

export function hasEnded(state: JobState): boolean {
  return state === 'done' || state === 'failed' || state === 'expired';
}

export function defaultDeadLetterQueue(name: string): string {
  return name.endsWith('.fifo') ? name.replace(/\.fifo$/, '-dead.fifo') : `${name}-dead`;
}

/** What a receive asks for to get all fields of AnsweredMessage. */
export const ALL_ATTRIBUTES = {
  AttributeNames: ['All', 'SynodFence', 'SynodStory'],
  MessageAttributeNames: ['All'],
} as const;

export interface SendChoices {
  readonly delayMs?: number | undefined;
  readonly priority?: number | undefined;
  readonly group?: string | undefined;
  readonly deduplicationId?: string | undefined;
  readonly attributes?: Readonly<Record<string, string>> | undefined;
}

/** In a FIFO queue, a message without ids joins the group `default` and is no duplicate. */
export function sendInput(
  queue: string,
  body: string,
  { delayMs, priority, group, deduplicationId, attributes = {} }: SendChoices,
) {
  const isFifo = queue.endsWith('.fifo');
  const pairs = Object.entries(attributes).map(([name, StringValue]) => [
    name,
    { DataType: 'String', StringValue },
  ]);
  if (priority !== undefined)
    pairs.push(['synod.priority', { DataType: 'Number', StringValue: String(priority) }]);
  return {
    MessageBody: body,
    MessageAttributes: Object.fromEntries(pairs),
    MessageGroupId: group ?? (isFifo ? 'default' : undefined),
    MessageDeduplicationId: deduplicationId ?? (isFifo ? crypto.randomUUID() : undefined),
    SynodDelayMs: delayMs === undefined ? undefined : Math.ceil(delayMs),
  };
}

/** A member reads only the name. */
export function queueArn(name: string): string {
  return `arn:aws:sqs:us-east-1:000000000000:${name}`;
}

export function redrivePolicy(deadLetterQueue: string, attempts: number): string {
  return JSON.stringify({ deadLetterTargetArn: queueArn(deadLetterQueue), maxReceiveCount: attempts });
}

/** The client library sends several calls of such an action as one, whose name ends in `Burst`. */
export const BURST_ACTIONS: readonly string[] = [
  'SendMessage',
  'SendJob',
  'SendJobs',
  'DeleteMessage',
  'FinishMessage',
];
export const BURST_CALLS_MAX = 32;

export interface BurstCall {
  readonly Input: object;
  readonly Invocation: string;
}

export interface BurstOutput {
  /** In the order of the calls. Null: the call was refused. */
  readonly Outputs: readonly (object | null)[];
}
