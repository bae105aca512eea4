/** Messages that were received, and the ways to end the work on one. */
import { ALL_ATTRIBUTES, type AnsweredMessage, type JobRulesInput } from '@synod/client/queue-messages.ts';
import { checkOptions, checkWhole, type OptionNames, toJson } from './argument-checks.ts';
import type { Cancellable } from './cancellation.ts';
import { ExhaustedError, InvalidError, LeaseLostError } from './errors.ts';
import { op } from './operations.ts';
import { isRefusal, type QueueCalls, VISIBILITY_SECONDS_MAX, WAIT_SECONDS_MAX } from './queue-calls.ts';
import { errorsOf, type JobError, storyIn, textOfError } from './queue-job.ts';
import { type Operations, type Transaction, type TransactionResult, transact } from './transaction.ts';

/** What `queue.receive()` takes. */
export interface ReceiveOptions extends Cancellable {
  /** The most messages to receive, up to 10. 1 by default. */
  readonly count?: number;
  /** How long to wait for the first one, up to 20. Default: the queue's setting, which is 0. */
  readonly waitSeconds?: number;
  /** Default: the queue's. */
  readonly visibilitySeconds?: number;
}

const OPTIONS: OptionNames<ReceiveOptions> = {
  count: true,
  waitSeconds: true,
  visibilitySeconds: true,
  signal: true,
};
export const BATCH_MESSAGES_MAX = 10;
/** Ten years. */
export const BACKOFF_SECONDS_MAX = 3_650 * 86_400;
/** The cluster keeps no more. */
const ERROR_LENGTH_MAX = 2_000;

/** What `message.fail()` takes. */
export interface FailOptions {
  /** The time until the next attempt, up to ten years. 0 by default. */
  readonly backoffSeconds?: number;
  /** No attempt follows: the message becomes a dead letter. */
  readonly final?: boolean;
}

/** A received message. It comes back after its timeout unless it is acknowledged. */
export class QueueMessage<Payload> {
  /** What `send()` has returned. The same in all attempts, and in the dead-letter queue. */
  readonly id: string;
  readonly body: string;
  /** From 1. */
  readonly attempt: number;
  /** Higher in each later receive of this message, or of its group in a FIFO queue. Other stores can refuse lower ones. */
  readonly fence: number;
  readonly sentAt: Date;
  readonly group: string | undefined;
  /** Binary values of other senders are in Base64. */
  readonly attributes: Readonly<Record<string, string>>;
  /** Of its earlier attempts. */
  readonly errors: readonly JobError[];
  /** @internal Whether the sender gave it an id, so that it keeps a result. */
  readonly isJob: boolean;
  /** @internal What the sender has chosen for this job. */
  readonly rules: JobRulesInput | undefined;
  /** @internal Whether it was acknowledged or given back, or a call for that is under way. */
  isSettled = false;
  /** @internal */
  isPostponed = false;
  readonly #calls: QueueCalls;
  readonly #handle: string;
  #parsed: { readonly data: Payload } | undefined;

  /** @internal */
  constructor(
    calls: QueueCalls,
    { MessageId, Body, ReceiptHandle, Attributes, MessageAttributes = {} }: AnsweredMessage,
  ) {
    this.#calls = calls;
    this.#handle = ReceiptHandle;
    const story = storyIn(Attributes.SynodStory);
    this.id = story.Id ?? MessageId;
    this.isJob = story.Id !== undefined;
    this.rules = story.Rules;
    this.errors = errorsOf(story);
    this.body = Body;
    this.attempt = Number(Attributes.ApproximateReceiveCount);
    this.fence = Number(Attributes.SynodFence);
    this.sentAt = new Date(Number(Attributes.SentTimestamp));
    this.group = Attributes.MessageGroupId;
    this.attributes = Object.fromEntries(
      Object.entries(MessageAttributes).map(([name, value]) => [
        name,
        value.StringValue ?? value.BinaryValue!,
      ]),
    );
  }

  /** What was sent. Throws InvalidError if the body is not JSON, so that only this message fails. */
  get data(): Payload {
    try {
      this.#parsed ??= { data: this.#calls.options.format === 'text' ? this.body : JSON.parse(this.body) };
      return this.#parsed.data;
    } catch (cause) {
      throw new InvalidError(
        `The message ${this.id} is not JSON`,
        "Read its `body`, or give the queue `format: 'text'`.",
        { cause },
      );
    }
  }

  /** Deletes the message. Rejects with LeaseLostError if another receiver has it by now. */
  ack(): Promise<void> {
    return this.settle(this.call('DeleteMessage', { SynodReceipt: 'latest' }));
  }

  /** As `ack()`. A job that was sent with an `id` keeps the result, as JSON of up to 64 KiB. */
  async finish(result: unknown): Promise<void> {
    if (!this.isJob || result === undefined) return await this.ack();
    await this.settle(this.call('FinishMessage', { Result: resultText(result) }));
  }

  /** Gives the message back, to be received again after the delay of up to 12 hours. The attempt counts, unlike with `postpone()`. */
  retry(delaySeconds = 0): Promise<void> {
    return this.settle(this.hide(delaySeconds, 'latest'));
  }

  /** Ends this attempt without counting it, as for a 429 of an API. The job runs again after the delay, of up to ten years. */
  async postpone(seconds: number): Promise<void> {
    if (!(typeof seconds === 'number' && seconds >= 0 && seconds <= BACKOFF_SECONDS_MAX))
      throw new InvalidError(
        `postpone() was given ${JSON.stringify(seconds)}`,
        `Give a number of seconds from 0 to ${BACKOFF_SECONDS_MAX}.`,
      );
    await this.settle(this.call('PostponeMessage', { DelayMs: Math.ceil(seconds * 1000) }));
    this.isPostponed = true;
  }

  /** Ends the attempt, and keeps the error with the message. After the queue's last attempt, it is a dead letter. */
  async fail(error: unknown, options: FailOptions = {}): Promise<void> {
    checkOptions('fail()', options, { backoffSeconds: true, final: true });
    const { backoffSeconds = 0, final = false } = options;
    checkWhole('backoffSeconds', backoffSeconds, 0, BACKOFF_SECONDS_MAX);
    const text = textOfError(error).slice(0, ERROR_LENGTH_MAX);
    const input = {
      Error: text,
      BackoffMs: backoffSeconds * 1000,
      IsFinal: String(final),
      HasOwnAttempts: this.rules?.Attempts && 'true',
    };
    const tell = async (): Promise<void> => {
      if (final) await this.#calls.ensureDeadLetterQueue();
      await this.call('FailMessage', input).catch((refusal: unknown) => {
        // A full store has no room for the text.
        if (!(refusal instanceof ExhaustedError)) throw refusal;
        return this.call('FailMessage', { ...input, Error: '' });
      });
    };
    await this.settle(this.orRetry(tell(), final ? VISIBILITY_SECONDS_MAX : backoffSeconds));
  }

  /** Shows how far the work is, as JSON of up to 4 KiB. Rejects with LeaseLostError if the timeout has ended. */
  async progress(value: unknown): Promise<void> {
    await this.call('ReportProgress', { Progress: toJson('The progress', value) });
  }

  /** @internal Gives the message back without counting the attempt. */
  release(): Promise<void> {
    return this.settle(this.orRetry(this.call('FailMessage', {}), 0));
  }

  /** Keeps the message hidden for this long from now. Rejects with LeaseLostError if its timeout has ended. */
  extend(seconds: number): Promise<void> {
    return this.hide(seconds, 'held');
  }

  /**
   * Runs a transaction and deletes the message in one commit, so its writes happen once for each message. It does not
   * succeed if the message was deleted or received again. The queue needs `withKeys`.
   */
  async commit<const Do extends Operations = [], const Else extends Operations = []>(
    transaction: Transaction<Do, Else>,
  ): Promise<TransactionResult<Do, Else>> {
    const operations = [op.delete(`/synod.queues/${this.#handle}`), ...(transaction.do ?? [])];
    const result = await this.settle(transact(this.#calls.requests, { ...transaction, do: operations }));
    this.isSettled = result.succeeded;
    return {
      ...result,
      results: result.results.slice(result.succeeded ? 1 : 0),
    } as unknown as TransactionResult<Do, Else>;
  }

  private async settle<Result>(call: Promise<Result>): Promise<Result> {
    this.isSettled = true;
    try {
      return await call;
    } catch (error) {
      this.isSettled = false;
      throw error;
    }
  }

  /** Members of an earlier release keep no failures. */
  private async orRetry(call: Promise<void>, seconds: number): Promise<void> {
    await call.catch((error: unknown) => {
      if (!isRefusal(error, 'InvalidAction') && !isRefusal(error, 'UnsupportedOperation')) throw error;
      return this.hide(Math.min(seconds, VISIBILITY_SECONDS_MAX), 'latest');
    });
  }

  private async hide(seconds: number, SynodReceipt: 'latest' | 'held'): Promise<void> {
    checkWhole('seconds', seconds, 0, VISIBILITY_SECONDS_MAX);
    await this.call('ChangeMessageVisibility', { VisibilityTimeout: seconds, SynodReceipt });
  }

  private async call(action: string, input: object): Promise<void> {
    try {
      await this.#calls.callOnce(action, { ReceiptHandle: this.#handle, ...input });
    } catch (cause) {
      // SQS's own actions call an old receipt an invalid parameter.
      const isOld = 'SynodReceipt' in input && isRefusal(cause, 'InvalidParameterValue');
      if (!isOld && !isRefusal(cause, 'QueueDoesNotExist') && !isRefusal(cause, 'ReceiptHandleIsInvalid'))
        throw cause;
      throw new LeaseLostError(`The message ${this.id} is no longer held by this receiver`, { cause });
    }
  }
}

/** Whether the error of a heartbeat means that the message no longer exists, as after `queue.remove()`. */
export function isRemoval({ cause }: LeaseLostError): boolean {
  return isRefusal(cause, 'QueueDoesNotExist') || String(cause).includes('Message does not exist');
}

export async function receiveMessages<Payload>(
  calls: QueueCalls,
  options: ReceiveOptions,
  isBackground = false,
): Promise<QueueMessage<Payload>[]> {
  checkOptions('receive()', options, OPTIONS);
  const { count, waitSeconds, visibilitySeconds, signal } = options;
  checkWhole('count', count, 1, BATCH_MESSAGES_MAX);
  checkWhole('waitSeconds', waitSeconds, 0, WAIT_SECONDS_MAX);
  checkWhole('visibilitySeconds', visibilitySeconds, 0, VISIBILITY_SECONDS_MAX);
  const input = {
    MaxNumberOfMessages: count,
    WaitTimeSeconds: waitSeconds,
    VisibilityTimeout: visibilitySeconds,
    ...ALL_ATTRIBUTES,
  };
  const invocation = crypto.randomUUID();
  // A call that moves to another member begins its wait again.
  const waitMs = 2 * (waitSeconds ?? WAIT_SECONDS_MAX) * 1000;
  try {
    const { Messages = [] } = await calls.call<{ Messages?: AnsweredMessage[] }>('ReceiveMessage', input, {
      signal,
      invocation,
      waitMs,
      isLongPoll: waitMs > 0,
      isBackground,
    });
    return Messages.map((message) => new QueueMessage(calls, message));
  } catch (error) {
    // The answer may have been on its way. If this fails too, its messages come back after their timeout.
    if (signal?.aborted) await calls.callOnce('CancelReceive', {}, { invocation }).catch(() => undefined);
    throw error;
  }
}

/** @throws InvalidError, also for a circular value, or a `toJSON()` that throws */
function resultText(result: unknown): string {
  try {
    return toJson('The result', result);
  } catch (cause) {
    if (cause instanceof InvalidError) throw cause;
    const [problem] = textOfError(cause).split('\n');
    throw new InvalidError(`The result is not JSON: ${problem}`, 'Return only the data that you need.', {
      cause,
    });
  }
}
