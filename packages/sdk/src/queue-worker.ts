/** Receives messages and runs a handler for each, with a limit on concurrency, heartbeats, retries and a clean stop. */
import type { Timer } from '@synod/network/timers/timer-clock.ts';
import { checkOptions, checkWhole, type OptionNames } from './argument-checks.ts';
import { atAbort, type Cancellable, orAborted } from './cancellation.ts';
import { ClosedError, ExhaustedError, InvalidError, TimeoutError, TooLargeError } from './errors.ts';
import { notify } from './listeners.ts';
import { type QueueCalls, VISIBILITY_SECONDS_MAX, WAIT_SECONDS_MAX } from './queue-calls.ts';
import { MessageHeartbeat } from './queue-heartbeat.ts';
import { textOfError } from './queue-job.ts';
import {
  BACKOFF_SECONDS_MAX,
  BATCH_MESSAGES_MAX,
  type QueueMessage,
  receiveMessages,
} from './queue-message.ts';

/**
 * The message is deleted if this returns, and retried if it throws. A job with an `id` keeps what it returns. The signal fires
 * when another worker may get the message, when the job is removed, and at its time limit.
 */
export type QueueHandler<Payload> = (message: QueueMessage<Payload>, signal: AbortSignal) => unknown;

/** What `queue.work()` takes. Its signal stops the worker. */
export interface WorkOptions<Payload> extends Cancellable {
  /** How many handlers run at once. 1 by default. */
  readonly concurrency?: number;
  /** The delay after a failed attempt, which counts from 1. May be days. Default: 1, 2, 4 … seconds, up to 15 minutes. */
  readonly backoffSeconds?: (attempt: number, error: unknown) => number;
  /** After this time, an attempt fails. Its slot is free at most 5 s later, also if the handler ignores its signal. 12 hours by default, and at most. */
  readonly timeoutSeconds?: number;
  /** Called when a handler or a call fails. The worker goes on. Default: emits a process warning. */
  readonly onError?: (error: unknown, message: QueueMessage<Payload> | undefined) => void;
}

const OPTIONS: OptionNames<WorkOptions<unknown>> = {
  concurrency: true,
  backoffSeconds: true,
  timeoutSeconds: true,
  onError: true,
  signal: true,
};
const CONCURRENCY_MAX = 100_000;
const DOUBLING_SECONDS_MAX = 900;
/** A sender that starts later may change the queue's settings. */
const SETTINGS_AGE_MS_MAX = 10_000;
const RECEIVE_RETRY_MS = 1_000;
const CLEAN_UP_MS = 5_000;
const RECEIVES_AT_ONCE_MAX = 16;

interface QueueSettings {
  readonly readAtMs: number;
  readonly visibilitySeconds: number;
  /** Undefined: the queue has no dead-letter queue. */
  readonly lastAttempt: number | undefined;
}

interface AttemptEnd {
  /** The call that ends the attempt. */
  readonly settle: () => Promise<void>;
  /** The handler, if its job was removed or has reached its time limit. */
  readonly cleanUp?: Promise<unknown> | undefined;
}

/** A running worker, made by `queue.work()`. */
export class QueueWorker<Payload> implements AsyncDisposable {
  private readonly calls: QueueCalls;
  private readonly handler: QueueHandler<Payload>;
  private readonly options: WorkOptions<Payload>;
  private settings: QueueSettings;
  private readonly stopping = new AbortController();
  /** One for each message whose attempt has not ended. Aborting it ends the wait for the handler. */
  private readonly running = new Set<AbortController>();
  /** `concurrency`, less the handlers that run and the messages that receives have asked for. */
  private room: number;
  private receives = 0;
  /** Rises while receives come back full. An idle worker has one. */
  private receivesMax = 1;
  private readonly ended: Promise<void>;
  private wake: (() => void) | undefined;

  private constructor(
    calls: QueueCalls,
    handler: QueueHandler<Payload>,
    options: WorkOptions<Payload>,
    settings: QueueSettings,
  ) {
    this.calls = calls;
    this.handler = handler;
    this.options = options;
    this.settings = settings;
    this.room = options.concurrency ?? 1;
    const forgetSignal = atAbort([options.signal, calls.requests.stopping], () => this.stopping.abort());
    const forgetClose = atAbort([calls.requests.closed], () => this.abandon(new ClosedError()));
    calls.requests.running.add(this);
    this.ended = this.run().finally(() => {
      forgetSignal();
      forgetClose();
      calls.requests.running.delete(this);
    });
  }

  /** @internal */
  static async open<Payload>(
    calls: QueueCalls,
    handler: QueueHandler<Payload>,
    options: WorkOptions<Payload>,
  ): Promise<QueueWorker<Payload>> {
    checkOptions('work()', options, OPTIONS);
    checkWhole('concurrency', options.concurrency, 1, CONCURRENCY_MAX);
    checkWhole('timeoutSeconds', options.timeoutSeconds, 1, VISIBILITY_SECONDS_MAX);
    for (const [name, given] of Object.entries({
      handler,
      backoffSeconds: options.backoffSeconds ?? doubling,
    }))
      if (typeof given !== 'function')
        throw new InvalidError(`\`${name}\` is of type ${typeof given}`, 'Give a function.');
    return new QueueWorker(calls, handler, options, await settingsOf(calls, options));
  }

  /**
   * Receives no more, and waits for the handlers that run. After `graceMs`, if it is given, their signals fire and their
   * messages go back to the queue. Those attempts do not count.
   */
  async stop(options: { readonly graceMs?: number } = {}): Promise<void> {
    checkOptions('stop()', options, { graceMs: true });
    const { graceMs } = options;
    checkWhole('graceMs', graceMs, 0, Number.MAX_SAFE_INTEGER);
    const { clock } = this.calls.requests;
    this.stopping.abort();
    const late = (): void =>
      this.abandon(new ClosedError('The worker was stopped', 'Another worker gets the message.'));
    const timer = graceMs === undefined ? undefined : clock.setTimeout(late, graceMs);
    await this.ended;
    clock.clear(timer);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  private async run(): Promise<void> {
    const { signal } = this.stopping;
    // One receive could give several messages of a group, which must not run at the same time.
    const countMax = this.calls.name.endsWith('.fifo') ? 1 : BATCH_MESSAGES_MAX;
    while (!signal.aborted || this.running.size + this.receives > 0) {
      while (!signal.aborted && this.room > 0 && this.receives < this.receivesMax)
        void this.receive(Math.min(this.room, countMax));
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
  }

  private async receive(count: number): Promise<void> {
    const { calls } = this;
    const { signal } = this.stopping;
    this.receives++;
    this.room -= count;
    try {
      if (calls.requests.clock.nowMs() - this.settings.readAtMs > SETTINGS_AGE_MS_MAX)
        this.settings = await settingsOf(calls, { signal });
      const { visibilitySeconds } = this.settings;
      const options = { count, waitSeconds: WAIT_SECONDS_MAX, visibilitySeconds, signal };
      const messages = await receiveMessages<Payload>(calls, options, true);
      this.receivesMax = messages.length < count ? 1 : Math.min(this.receivesMax + 1, RECEIVES_AT_ONCE_MAX);
      for (const message of messages) void this.attend(message, visibilitySeconds);
    } catch (error) {
      this.receivesMax = 1;
      if (!signal.aborted) this.report(error, undefined);
      await calls.requests.clock.pause(RECEIVE_RETRY_MS, signal);
    }
    this.receives--;
    this.room += count;
    this.wake?.();
  }

  private async attend(message: QueueMessage<Payload>, visibilitySeconds: number): Promise<void> {
    const abandoned = new AbortController();
    this.running.add(abandoned);
    this.room--;
    const { settle, cleanUp } = await this.handle(message, visibilitySeconds, abandoned);
    // The next receive follows the end of this attempt at once, so that both can share a sync.
    if (cleanUp === undefined) this.freeSlot();
    else void this.linger(message, cleanUp, abandoned.signal.reason);
    try {
      if (!message.isSettled) await settle();
    } catch (error) {
      if (!this.calls.requests.closed.aborted) this.report(error, message);
    }
    this.running.delete(abandoned);
    this.wake?.();
  }

  /** A handler that obeys its signal keeps its slot while it cleans up, and `stop()` waits for that. */
  private async linger(
    message: QueueMessage<Payload>,
    cleanUp: Promise<unknown>,
    reason: unknown,
  ): Promise<void> {
    const ended = new AbortController();
    this.running.add(ended);
    cleanUp
      .catch(
        (error: unknown) =>
          error === reason || Object(error).name === 'AbortError' || this.report(error, message),
      )
      .finally(() => ended.abort());
    await this.calls.requests.clock.pause(CLEAN_UP_MS, ended.signal);
    this.running.delete(ended);
    this.freeSlot();
  }

  private freeSlot(): void {
    this.room++;
    this.wake?.();
  }

  private async handle(
    message: QueueMessage<Payload>,
    visibilitySeconds: number,
    abandoned: AbortController,
  ): Promise<AttemptEnd> {
    const { clock } = this.calls.requests;
    const heartbeat = new MessageHeartbeat(message, visibilitySeconds, clock, (error) =>
      abandoned.abort(error),
    );
    const { signal } = heartbeat.lost;
    const limit = this.limitTime(message, abandoned);
    atAbort([abandoned.signal], () => heartbeat.lost.abort(abandoned.signal.reason));
    let handled: Promise<unknown> | undefined;
    try {
      handled = Promise.resolve(this.handler(message, signal));
      const result = await orAborted(handled, abandoned.signal);
      // A handler that returns after its signal may have left its work undone.
      signal.throwIfAborted();
      if (message.isSettled) this.checkUnkept(message, result);
      return { settle: () => this.finish(message, result) };
    } catch (error) {
      if (abandoned.signal.reason instanceof ClosedError) return { settle: () => message.release() };
      this.report(error, message);
      return {
        settle: () => this.fail(message, error),
        cleanUp: abandoned.signal.aborted ? handled : undefined,
      };
    } finally {
      clock.clear(limit);
      await heartbeat.stop();
    }
  }

  private limitTime(message: QueueMessage<Payload>, abandoned: AbortController): Timer {
    const chosen = message.rules?.TimeoutSeconds ?? this.options.timeoutSeconds;
    const seconds = chosen ?? VISIBILITY_SECONDS_MAX;
    return this.calls.requests.clock.setTimeout(() => {
      // Without a chosen limit, a handler may acknowledge its message and then work on.
      if (chosen === undefined && message.isSettled) return;
      const remedy = 'Find out what the handler waits for, or raise `timeoutSeconds`.';
      abandoned.abort(new TimeoutError(`The job has not ended within ${seconds} s`, { remedy }));
    }, seconds * 1000);
  }

  /** The work is done, so a result that cannot be kept does not make it run again. */
  private async finish(message: QueueMessage<Payload>, result: unknown): Promise<void> {
    try {
      await message.finish(result);
    } catch (error) {
      if (
        !message.isJob ||
        !(error instanceof InvalidError || error instanceof ExhaustedError || error instanceof TooLargeError)
      )
        throw error;
      this.report(
        new InvalidError('The job is done, but its result was not kept', error.message, { cause: error }),
        message,
      );
      await message.ack();
    }
  }

  /** A handler may end with `return message.commit(…)`, which means no result. */
  private checkUnkept(message: QueueMessage<Payload>, result: unknown): void {
    if (!message.isJob || message.isPostponed || result === undefined || 'succeeded' in Object(result))
      return;
    const remedy =
      'After `commit()`, keep the result in a key of its transaction. In place of `ack()`, call `finish(result)`.';
    this.report(
      new InvalidError('The result was not kept, because the job had ended before its handler', remedy),
      message,
    );
  }

  private async fail(message: QueueMessage<Payload>, error: unknown): Promise<void> {
    // By name, because each entry point of the package has its own copy of the class.
    if ((error as Error | undefined)?.name === 'DoNotRetryError') return message.fail(error, { final: true });
    const lastAttempt = message.rules?.Attempts ?? this.settings.lastAttempt ?? Number.POSITIVE_INFINITY;
    if (message.attempt > lastAttempt)
      await this.calls.restoreDeadLetterQueue().catch((failure) => this.report(failure, message));
    const isLast = message.attempt === lastAttempt;
    return message.fail(error, { backoffSeconds: isLast ? 0 : this.backoffOf(message, error) });
  }

  /** A mistake in `backoffSeconds` must not lose the handler's error. */
  private backoffOf(message: QueueMessage<Payload>, error: unknown): number {
    const own = message.rules?.BackoffSeconds;
    if (own !== undefined) return own[message.attempt - 1] ?? own.at(-1) ?? 0;
    try {
      const seconds = (this.options.backoffSeconds ?? doubling)(message.attempt, error);
      if (seconds >= 0) return Math.min(Math.ceil(seconds), BACKOFF_SECONDS_MAX);
      throw new InvalidError(
        `\`backoffSeconds\` has returned ${seconds}`,
        'Return a number of seconds, 0 or more.',
      );
    } catch (mistake) {
      this.report(mistake, message);
      return doubling(message.attempt);
    }
  }

  private abandon(reason: Error): void {
    this.stopping.abort();
    for (const work of this.running) work.abort(reason);
  }

  private report(error: unknown, message: QueueMessage<Payload> | undefined): void {
    const { onError } = this.options;
    const what =
      message === undefined ? 'A receive' : `Attempt ${message.attempt} of the message ${message.id}`;
    if (onError !== undefined) notify([() => onError(error, message)], undefined);
    else
      process.emitWarning(
        `${what} in the queue '${this.calls.name}' failed: ${error instanceof Error ? error.message : textOfError(error)}`,
      );
  }
}

async function settingsOf(calls: QueueCalls, options: Cancellable): Promise<QueueSettings> {
  const { Attributes } = await calls.call<{
    Attributes: { VisibilityTimeout: string; RedrivePolicy?: string };
  }>('GetQueueAttributes', { AttributeNames: ['VisibilityTimeout', 'RedrivePolicy'] }, options);
  return {
    readAtMs: calls.requests.clock.nowMs(),
    visibilitySeconds: Math.max(1, Number(Attributes.VisibilityTimeout)),
    lastAttempt: JSON.parse(Attributes.RedrivePolicy ?? '{}').maxReceiveCount,
  };
}

function doubling(attempt: number): number {
  return Math.min(DOUBLING_SECONDS_MAX, 2 ** (attempt - 1));
}
