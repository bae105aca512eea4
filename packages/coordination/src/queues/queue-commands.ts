/** The commands of queues and their results (docs/internals/spec/queues.md). A queue is named by its id in the directory. */
import type { KeyspaceResult, TransactionCommand } from '../keyspace/keyspace-commands.ts';
import type { Revision } from '../state/values.ts';

export type QueueCommand = { readonly module: 'queues' } & (
  | PartCommand
  | QueueTick
  | QueueCommit
  /** Creates the queue's part in this group, or gives it newer settings. */
  | { readonly kind: 'configure'; readonly queue: number; readonly settings: PartSettings }
  /** As `configure`, for a queue with a pause or a rate limit. */
  | {
      readonly kind: 'regulate';
      readonly queue: number;
      readonly settings: PartSettings;
      readonly gate: GateRules;
    }
  /** As `regulate`, whose bytes have no place for `runningMax`. */
  | {
      readonly kind: 'regulateRunning';
      readonly queue: number;
      readonly settings: PartSettings;
      readonly gate: Required<GateRules>;
    }
  /** Sends the jobs of due times, except those that were sent before (U10). */
  | { readonly kind: 'recur'; readonly runs: readonly DueRun[] }
  /** Deletes the part for good: a late `configure` does not bring it back. */
  | { readonly kind: 'drop'; readonly queue: number }
  /** Takes letters from the outbox of another group, except those that were taken before. `fromGroup` is their series (outbox.ts). */
  | { readonly kind: 'adopt'; readonly fromGroup: number; readonly letters: readonly NumberedLetter[] }
  /** As `adopt`, whose bytes have no place for the stories of letters. */
  | { readonly kind: 'adoptStories'; readonly fromGroup: number; readonly letters: readonly NumberedLetter[] }
  /** Removes the letters from the outbox that another group has adopted. */
  | { readonly kind: 'handedOver'; readonly toGroup: number; readonly through: number }
);

export type PartCommand =
  | QueueSend
  | QueueTake
  | QueueSettle
  | QueueHide
  /** Undoes a take whose client never got the messages (Q10). */
  | { readonly kind: 'giveBack'; readonly queue: number; readonly receipts: readonly Receipt[] }
  | { readonly kind: 'purge'; readonly queue: number; readonly invocation: string }
  /** Moves ready messages to other queues, where they begin again. */
  | { readonly kind: 'move'; readonly queue: number; readonly moves: readonly MessageMove[] }
  | JobCommand;

export type JobCommand =
  | JobSend
  | JobFailure
  /** Notes the progress of a message that the receipt still holds. */
  | { readonly kind: 'report'; readonly queue: number; readonly receipt: Receipt; readonly progress: string }
  /** As `settle` with the latest receipt. A job keeps the result. */
  | { readonly kind: 'finish'; readonly queue: number; readonly receipt: Receipt; readonly result: string }
  /** Ends the delay or the backoff of a message. */
  | { readonly kind: 'hasten'; readonly queue: number; readonly number: number }
  | JobRemoval
  | JobsSend
  /** Ends the latest attempt without counting it. The message comes back after the delay. */
  | { readonly kind: 'postpone'; readonly queue: number; readonly receipt: Receipt; readonly delayMs: number }
  /** Makes the part keep its events for a while. All logs of the group share `roomBytes`. */
  | { readonly kind: 'follow'; readonly queue: number; readonly roomBytes: number }
  /** Adds a recurring job, or replaces the one with its id. The same schedule keeps its due time. */
  | { readonly kind: 'setRecurring'; readonly queue: number; readonly recurring: Omit<Recurrence, 'stamp'> }
  | { readonly kind: 'removeRecurring'; readonly queue: number; readonly id: string };

export interface NewJob extends Pick<MessageStory, 'id' | 'keepMs' | 'sentMs' | 'rules'> {
  readonly message: NewMessage;
}

export interface JobsSend {
  readonly kind: 'sendJobs';
  readonly queue: number;
  readonly invocation: string;
  /** `replace`: a job with the same id gives way (U11). `duplicate`: the sender's member has found the id in another part. */
  readonly jobs: readonly { readonly job: NewJob; readonly mode: 'add' | 'replace' | 'duplicate' }[];
}

export interface Recurrence {
  /** The leader makes the job of each due time from it. Its `sentMs` is the date at which it was last set or run. */
  readonly job: NewJob;
  /** Only the server reads it. */
  readonly schedule: string;
  /** The next due time, since 1970. */
  readonly dueMs: number;
  /** Of the command that has last written it. */
  readonly stamp: number;
}

export interface DueRun {
  readonly queue: number;
  /** These two name the recurring job as the leader has read it. The run is void if it has changed since. */
  readonly id: string;
  readonly stamp: number;
  readonly job: NewJob;
  /** The due time after this one. Undefined: there is none, and the recurring job ends. */
  readonly nextMs: number | undefined;
}

/** What a sender has chosen for one job. These beat the settings of its queue and of its worker. */
export interface JobRules {
  /** After this many receives it becomes a dead letter. 0: as its queue says. */
  readonly attempts: number;
  /** Only workers read these two. 0 and an empty list: as the worker says. */
  readonly timeoutMs: number;
  readonly backoffsMs: readonly number[];
}

/** Sends a message, unless the part knows its id (U7). */
export interface JobSend extends Pick<MessageStory, 'id' | 'keepMs' | 'sentMs'> {
  readonly kind: 'sendJob';
  readonly queue: number;
  readonly invocation: string;
  readonly message: NewMessage;
}

/** Ends the latest attempt. The message comes back after the backoff, or becomes a dead letter now. */
export interface JobFailure {
  readonly kind: 'fail';
  readonly queue: number;
  readonly receipt: Receipt;
  /** Undefined: the worker was stopped. The attempt does not count, and the message keeps its place. */
  readonly failure: Omit<FailedAttempt, 'attempt'> | undefined;
  readonly backoffMs: number;
  readonly deadLetters: QueueTake['deadLetters'];
}

/** Deletes messages in any state, and frees their ids. */
export interface JobRemoval {
  readonly kind: 'remove';
  readonly queue: number;
  readonly numbers: readonly number[];
  /** Jobs that have ended, each with the queue in which it became a dead letter, or 0. */
  readonly ended: readonly { readonly id: string; readonly source: number }[];
}

/** What a message takes along to every queue, besides its content. Most messages have none. */
export interface MessageStory {
  /** The sender's id, which makes the message a job. Empty: it has none. */
  readonly id: string;
  /** How long the id and the result stay after the job has ended. */
  readonly keepMs: number;
  /** Since 1970. With `moves`, it tells which of the queues that know an id had the job last. */
  readonly sentMs: number;
  readonly moves: number;
  /** JSON. Empty: none was reported. */
  readonly progress: string;
  /** The first and the latest ones, oldest first. */
  readonly failures: readonly FailedAttempt[];
  readonly rules?: JobRules | undefined;
}

export interface FailedAttempt {
  readonly attempt: number;
  /** Since 1970. */
  readonly wallMs: number;
  readonly error: string;
}

export interface GateRules {
  readonly isPaused: boolean;
  /** At most `count` messages are received in any `perMs`. */
  readonly limit: { readonly count: number; readonly perMs: number } | undefined;
  /** Receivers hold at most this many messages at once. */
  readonly runningMax?: number;
}

export interface PartSettings {
  /** The version of the queue in the directory. Only rises. */
  readonly version: number;
  /** Whether the messages of a message group are received in order. Never changes. */
  readonly isOrdered: boolean;
  readonly retentionMs: number;
  /** For ordered queues, where a change affects the messages that are still delayed (Q16). */
  readonly delayMs: number;
}

export interface QueueSend {
  readonly kind: 'send';
  readonly queue: number;
  /** Equal in all attempts of one call (Q29). Empty: the client has no such id. */
  readonly invocation: string;
  readonly messages: readonly NewMessage[];
}

/** The content of a message begins with an id of this length. The module reads no more of it. */
export const MESSAGE_ID_BYTES = 16;

export interface NewMessage {
  readonly content: Uint8Array;
  /** A hash of the id of its message group. 0: it has none. */
  readonly strand: number;
  readonly priority: number;
  /** Ordered queues ignore it. */
  readonly delayMs: number;
  /** Empty: the message is never a duplicate. */
  readonly deduplication: string;
}

export interface QueueTake {
  readonly kind: 'take';
  readonly queue: number;
  /** A take with the same id gets the same messages and receipts (Q28, Q29). Empty: none. */
  readonly attempt: string;
  readonly count: number;
  readonly hiddenMs: number;
  /** Since 1970. Only for the timestamp that clients see. */
  readonly wallMs: number;
  readonly deadLetters: { readonly receivesMax: number; readonly to: PartAddress } | undefined;
}

export interface PartAddress {
  readonly queue: number;
  /** Undefined: this group. */
  readonly group: number | undefined;
}

export interface MessageMove {
  readonly number: number;
  readonly to: PartAddress;
}

export interface Receipt {
  readonly number: number;
  /** The stamp of the take. A later take in the same group has a higher one. */
  readonly fence: number;
}

/** Which receipts count: all, that of the latest receive, or that one only until its timeout ends. */
export type ReceiptDemand = 'any' | 'latest' | 'held';

export interface QueueSettle {
  readonly kind: 'settle';
  readonly queue: number;
  readonly demand: ReceiptDemand;
  readonly receipts: readonly Receipt[];
}

export interface QueueHide {
  readonly kind: 'hide';
  readonly queue: number;
  readonly demand: ReceiptDemand;
  readonly receipts: readonly (Receipt & { readonly hiddenMs: number })[];
}

/** A transaction of keys with one more condition: all receipts are the latest. If it succeeds, `settles` are deleted. */
export interface QueueCommit {
  readonly kind: 'commit';
  readonly receipts: readonly (Receipt & { readonly queue: number; readonly settles: boolean })[];
  readonly transaction: TransactionCommand;
}

/** Advances queue time. Only a leader writes it. */
export interface QueueTick {
  readonly kind: 'tick';
  /** The number of ticks before this one. If the state has another number, the tick is void. */
  readonly follows: number;
  /** At least this much time has passed since the last tick was made. */
  readonly elapsedMs: number;
  /** The leader had applied all commands up to this stamp, `seenAgoMs` before it made the tick. */
  readonly seen: number;
  readonly seenAgoMs: number;
}

/** The `source` of a letter that comes from a topic. No queue has this id. */
export const PUBLISHED = 2 ** 48;

/** A message on its way to another queue. */
export interface Letter {
  readonly queue: number;
  readonly content: Uint8Array;
  readonly strand: number;
  readonly priority: number;
  readonly receives: number;
  readonly firstReceivedMs: number;
  readonly ageMs: number;
  /** The queue in which it became a dead letter. 0: it is none. */
  readonly source: number;
  readonly story?: MessageStory | undefined;
}

export interface NumberedLetter {
  /** Rises by one with each letter from one group to another. */
  readonly sequence: number;
  readonly letter: Letter;
}

export interface TakenMessage extends Receipt {
  readonly receives: number;
  readonly firstReceivedMs: number;
  readonly source: number;
}

export interface AcceptedMessage {
  readonly number: number;
  /** For a duplicate: the id of the first message, one character for each byte. */
  readonly firstId: string | undefined;
}

export type ReceiptOutcome = 'done' | 'gone' | 'stale' | 'tooLong';

export type QueueOutcome =
  | { readonly kind: 'queueDone' }
  | { readonly kind: 'queueGone' }
  /** Too many ids are remembered. Nothing was sent. */
  | { readonly kind: 'queueBusy' }
  /** The command has a number that no member would propose. It had no effect. */
  | { readonly kind: 'queueOutOfRange' }
  /** `messages` is empty for a repeated invocation in a queue without order. */
  | { readonly kind: 'queueSent'; readonly messages: readonly AcceptedMessage[] }
  /** Each `number` is a place in the command's list of jobs. */
  | { readonly kind: 'queueJobsSent'; readonly duplicates: readonly AcceptedMessage[] }
  | { readonly kind: 'queueTaken'; readonly messages: readonly TakenMessage[] }
  | { readonly kind: 'queueReceipts'; readonly outcomes: readonly ReceiptOutcome[] }
  /** How many messages were moved, hastened or removed, or how many runs were sent. */
  | { readonly kind: 'queueMoved'; readonly count: number }
  | { readonly kind: 'queueTickVoid' };

export type QueueResult = (QueueOutcome & { readonly revision: Revision }) | KeyspaceResult;
