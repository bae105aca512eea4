/** The calls for one queue. Creates the queue before the first one, and gives each an id, so that a repetition has no second effect. */
import { CallFailure } from '@synod/client/call-failure.ts';
import {
  BURST_ACTIONS,
  type BurstCall,
  type BurstOutput,
  type DescribedQueue,
  defaultDeadLetterQueue,
  redrivePolicy,
  type SentJob,
} from '@synod/client/queue-messages.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { checkChoice, checkOptions, checkWhole, type OptionNames, toJson } from './argument-checks.ts';
import { type Cancellable, orAborted } from './cancellation.ts';
import {
  AccessDeniedError,
  ExhaustedError,
  InvalidError,
  mayPass,
  OutcomeUnknownError,
  TimeoutError,
  UnreachableError,
} from './errors.ts';
import { QueueBursts } from './queue-bursts.ts';
import { type Requests, wasSent } from './requests.ts';

/** Settings of a queue. Those that are given replace the settings of an existing queue. */
export interface QueueOptions {
  /** How long a received message stays hidden without a heartbeat. 30 by default. */
  readonly visibilitySeconds?: number;
  /** The age at which a message is deleted, done or not. Four days by default, and at most fourteen. */
  readonly retentionSeconds?: number;
  /** After this many receives a message goes to the dead-letter queue. Default: no limit. */
  readonly attempts?: number;
  /** Created if it is missing. Default: the name of this queue with `-dead`. */
  readonly deadLetterQueue?: string;
  /** Keeps the queue in the log of the keys, which `message.commit()` needs. It stays there. */
  readonly withKeys?: boolean;
  /** Spreads a new queue without order over this many logs. */
  readonly parts?: number;
  /** All workers together begin at most `count` attempts in any `perSeconds`, 1 by default. `false` ends a limit. */
  readonly rateLimit?: { readonly count: number; readonly perSeconds?: number } | false;
  /** All workers together run at most this many jobs at once. `false` ends a limit. */
  readonly concurrency?: number | false;
  /** `json`, the default, or `text` for bodies that are taken as they are. */
  readonly format?: 'json' | 'text';
}

const OPTIONS: OptionNames<QueueOptions> = {
  visibilitySeconds: true,
  retentionSeconds: true,
  attempts: true,
  deadLetterQueue: true,
  withKeys: true,
  parts: true,
  rateLimit: true,
  concurrency: true,
  format: true,
};
export const VISIBILITY_SECONDS_MAX = 43_200;
export const WAIT_SECONDS_MAX = 20;
const POLL_RETRY_MS = 1_000;
const NAME = /^(?=.{1,80}$)[\w-]+(\.fifo)?$/;
const RATE_LIMIT_MAX = { count: 1_000_000_000, perSeconds: 31 * 86_400 };
export const ATTEMPTS_MAX = 1_000;
const CONCURRENCY_MAX = 120_000;
const RETENTION_SECONDS_MAX = 1_209_600;
/** The first queue of a group waits for an election. */
const FOUNDING_MS = 10_000;
/** Calls on a received message are not paced, because its visibility timeout runs. */
const OF_HELD_MESSAGE = /^((Change|Delete|Fail|Finish|Postpone)Message|ReportProgress)/;
const PLAIN_SENDS = ['SendMessage', 'SendJob'];
/** A longer message or result gains little from a burst. */
const BURST_TEXT_LENGTH_MAX = 2_048;

interface CallOptions extends Cancellable {
  readonly invocation?: string;
  readonly waitMs?: number;
  /** The member holds the call for `waitMs` by design, so the call is not paced. */
  readonly isLongPoll?: boolean;
  /** No caller waits for it, so simulated time does not go on for it. */
  readonly isBackground?: boolean;
}

export class QueueCalls {
  readonly requests: Requests;
  /** With the connection's prefix. */
  readonly name: string;
  readonly options: QueueOptions;
  private creating: Promise<void> | undefined;
  /** Whether a job with attempts of its own was sent. */
  private needsDeadLetters = false;
  /** False after a cluster of an earlier version has refused SendJobs. */
  private hasSendJobs = true;
  /** Undefined after a member of an earlier release has refused a burst. */
  private bursts: QueueBursts | undefined = new QueueBursts({
    alone: (action, { Input, Invocation }) => this.callAlone(action, Input, { invocation: Invocation }),
    together: (action, calls) =>
      this.hasSendJobs && PLAIN_SENDS.includes(action)
        ? this.sendTogether(action, calls)
        : this.callTogether(action, calls),
  });

  constructor(requests: Requests, name: string, options: QueueOptions) {
    checkOptions('queue()', options, OPTIONS);
    if (typeof name !== 'string' || !NAME.test(name) || !NAME.test(requests.plainName(name)))
      throw new InvalidError(
        `A queue cannot have the name ${JSON.stringify(name)}`,
        'Use letters, digits, - and _, with .fifo at the end for a queue in order. With the prefix, it may have 80 characters.',
      );
    checkWhole('visibilitySeconds', options.visibilitySeconds, 1, VISIBILITY_SECONDS_MAX);
    checkWhole('retentionSeconds', options.retentionSeconds, 60, RETENTION_SECONDS_MAX);
    checkWhole('attempts', options.attempts, 1, ATTEMPTS_MAX);
    if (options.concurrency !== false) checkWhole('concurrency', options.concurrency, 1, CONCURRENCY_MAX);
    checkWhole('parts', options.parts, 1, 16);
    if (options.concurrency && (options.parts ?? 1) > 1)
      throw new InvalidError(
        '`concurrency` is given with several `parts`',
        'Only a queue of one part can have that limit.',
      );
    if (options.rateLimit !== undefined && options.rateLimit !== false) {
      checkOptions('`rateLimit`', options.rateLimit, { count: true, perSeconds: true });
      checkWhole('rateLimit.count', options.rateLimit.count ?? 0, 1, RATE_LIMIT_MAX.count);
      checkWhole('rateLimit.perSeconds', options.rateLimit.perSeconds, 1, RATE_LIMIT_MAX.perSeconds);
    }
    checkChoice('format', options.format, ['json', 'text']);
    if (options.deadLetterQueue !== undefined && options.attempts === undefined)
      throw new InvalidError(
        '`deadLetterQueue` is given without `attempts`',
        'Say after how many attempts a message goes there.',
      );
    this.requests = requests;
    this.name = requests.plainName(name);
    this.options = options;
  }

  /** Creates the queue, or the dead-letter queue that a job needs, again if it was deleted. */
  call<Output>(action: string, input: object, options: CallOptions = {}): Promise<Output> {
    return this.whenCreated(() => this.callOrCreate(action, input, options), options);
  }

  /** As `call`, for a call that changes something. `close()` waits for it. */
  write<Output>(action: string, input: object, { signal }: Cancellable): Promise<Output> {
    const send = (): Promise<Output> =>
      this.callOrCreate<Output>(action, input, { signal }).catch((error: unknown) => {
        throw errorOfWrite(error);
      });
    return this.requests.underWay(this.whenCreated(send, { signal }));
  }

  /** Waits at a member for up to WAIT_SECONDS_MAX. Undefined: the cluster was busy or did not answer. Ask again. */
  async poll<Output>(
    action: string,
    input: object,
    options: Pick<CallOptions, 'signal' | 'isBackground'>,
  ): Promise<Output | undefined> {
    try {
      // A call that moves to another member begins its wait again.
      const waiting = { ...options, waitMs: 2 * WAIT_SECONDS_MAX * 1000, isLongPoll: true };
      return await this.call(action, { ...input, WaitTimeSeconds: WAIT_SECONDS_MAX }, waiting);
    } catch (error) {
      const isBusy = error instanceof ExhaustedError && !isRefusal(error, 'OverLimit');
      if (!isBusy && !mayPass(error)) throw error;
      await this.requests.clock.pause(POLL_RETRY_MS, options.signal);
      return undefined;
    }
  }

  /** Work begins in the order of these calls, with a signal or without. */
  whenCreated<Result>(work: () => Result | Promise<Result>, { signal }: Cancellable): Promise<Result> {
    return orAborted(this.created().then(work), signal);
  }

  /** Creates the dead-letter queue for jobs with attempts of their own. All later calls wait for that, so that they keep their order. */
  needDeadLetterQueue(): void {
    if (this.needsDeadLetters) return;
    this.needsDeadLetters = true;
    // If that fails, the member refuses the jobs that need the queue, and they try again.
    this.creating = this.created().then(() => this.ensureDeadLetterQueue().catch(() => undefined));
    // Avoids an unhandled rejection. The calls that wait for the queue get the error.
    this.creating.catch(() => undefined);
  }

  /** Does not create the queue. */
  callOnce<Output>(action: string, input: object, options: CallOptions = {}): Promise<Output> {
    const { bursts, requests } = this;
    // A refused call of a burst goes again later, which would change the order of a FIFO queue.
    const mayShare = BURST_ACTIONS.includes(action) && !this.name.endsWith('.fifo') && isSmall(input);
    if (bursts && mayShare && !options.signal && !requests.isTraced)
      return requests.underWay(
        bursts.add(action, { Input: input, Invocation: crypto.randomUUID() }),
      ) as Promise<Output>;
    bursts?.flush();
    return this.callAlone(action, input, options);
  }

  private created(): Promise<void> {
    this.creating ??= this.create().catch((error: unknown) => {
      this.creating = undefined;
      if (failureOf(error)?.status.code !== STATUS.unimplemented) throw error;
      throw new InvalidError(
        'This server has no queues',
        'Connect to a current Synod, or use an embedded member.',
        { cause: error },
      );
    });
    return this.creating;
  }

  private async callOrCreate<Output>(action: string, input: object, options: CallOptions): Promise<Output> {
    try {
      return await this.callOnce(action, input, options);
    } catch (error) {
      if (!isRefusal(error, 'QueueDoesNotExist')) throw error;
      const { message } = failureOf(error) as CallFailure;
      if (message.includes('dead-letter queue'))
        await this.ensureDeadLetterQueue().catch((cause: unknown) => {
          throw cause instanceof AccessDeniedError
            ? new InvalidError(message, 'This user may not create it.', { cause })
            : cause;
        });
      else {
        this.creating = undefined;
        await this.created();
      }
      return await this.callOnce(action, input, options);
    }
  }

  /** SendJobs costs the members a third as much as a burst. An invalid SendJobs has no effect, so its sends can go again as a burst. */
  private async sendTogether(action: string, calls: readonly BurstCall[]): Promise<BurstOutput> {
    try {
      const { Jobs } = await this.callAlone<{ Jobs: SentJob[] }>('SendJobs', {
        Entries: calls.map(({ Input }) => Input),
      });
      return { Outputs: Jobs };
    } catch (error) {
      if (!(error instanceof InvalidError)) throw error;
      if (isRefusal(error, 'InvalidAction') || isRefusal(error, 'UnsupportedOperation'))
        this.hasSendJobs = false;
      return await this.callTogether(action, calls);
    }
  }

  private async callTogether(action: string, Calls: readonly BurstCall[]): Promise<BurstOutput> {
    try {
      return await this.callAlone(`${action}Burst`, { Calls });
    } catch (error) {
      if (error instanceof TimeoutError || error instanceof UnreachableError || this.requests.closed.aborted)
        throw error;
      if (isRefusal(error, 'InvalidAction')) this.bursts = undefined;
      return { Outputs: [] };
    }
  }

  private async callAlone<Output>(
    action: string,
    input: object,
    { signal, waitMs, isLongPoll, isBackground = false, invocation = crypto.randomUUID() }: CallOptions = {},
  ): Promise<Output> {
    const request = { service: 'queues', action, input: { QueueUrl: this.name, ...input }, invocation };
    try {
      const turn = isLongPoll || OF_HELD_MESSAGE.test(action) ? undefined : this.turnOf(action, input);
      return await this.requests.callOwn(request, { signal, isBackground }, waitMs, turn);
    } catch (cause) {
      const failure = failureOf(cause);
      if (isRefusal(cause, 'InvalidAction'))
        throw new InvalidError(`The member does not know ${action}`, 'Upgrade all members.', {
          cause: failure,
        });
      if (failure?.message.includes('needs cluster version'))
        throw new InvalidError(failure.message, '`synod upgrade status` shows what is left to do.', {
          cause: failure,
        });
      throw cause;
    }
  }

  /** All sends share a lane, so that they leave in their order. */
  private turnOf(
    action: string,
    { Calls, Entries }: { readonly Calls?: unknown[]; readonly Entries?: unknown[] },
  ) {
    const lane = action.startsWith('Send') ? this.name : `${action} ${this.name}`;
    return { lane, operations: (Calls ?? Entries)?.length ?? 1 };
  }

  async ensureDeadLetterQueue(): Promise<void> {
    if ((await this.describe({}))?.DeadLetterQueue === undefined) await this.createDeadLetterQueue();
  }

  /** Without its dead-letter queue, a queue has no limit of attempts. */
  async restoreDeadLetterQueue(): Promise<void> {
    const name = (await this.describe({}))?.DeadLetterQueue ?? defaultDeadLetterQueue(this.name);
    await this.createQueue(name, { MessageRetentionPeriod: RETENTION_SECONDS_MAX });
  }

  /** Undefined: it was deleted just now. */
  async describe(options: Cancellable): Promise<DescribedQueue | undefined> {
    const input = { QueueNamePrefix: this.name };
    const { Queues } = await this.callOnce<{ Queues: DescribedQueue[] }>('DescribeQueues', input, options);
    return Queues.find(({ Name }) => Name === this.name);
  }

  /** A dead letter keeps its age, so this queue has the longest retention. */
  private async createDeadLetterQueue(): Promise<string> {
    const { deadLetterQueue } = this.options;
    const name =
      deadLetterQueue === undefined
        ? defaultDeadLetterQueue(this.name)
        : this.requests.plainName(deadLetterQueue);
    if (!NAME.test(name))
      throw new InvalidError(
        `A dead-letter queue cannot have the name ${name}`,
        'Give `deadLetterQueue` a name of up to 80 letters, digits, - and _.',
      );
    await this.createQueue(name, { MessageRetentionPeriod: RETENTION_SECONDS_MAX });
    return name;
  }

  /** Senders and workers may come in any order: each changes only what its own options name. */
  private async create(): Promise<void> {
    const { name, options } = this;
    const { attempts, withKeys, parts, rateLimit, concurrency } = options;
    const Attributes = {
      VisibilityTimeout: options.visibilitySeconds,
      MessageRetentionPeriod: options.retentionSeconds,
      RedrivePolicy: attempts && redrivePolicy(await this.createDeadLetterQueue(), attempts),
    };
    const tags = { 'synod:group': withKeys ? 0 : undefined, 'synod:parts': parts };
    if (!(await this.createQueue(name, Attributes, tags))) {
      if (!(await this.createQueue(name, {}, tags))) await this.changePlace();
      if (!(await this.createQueue(name, Attributes)))
        await this.callOnce('SetQueueAttributes', { Attributes });
    }
    if (rateLimit !== undefined) await this.limitRate(rateLimit || { count: 0 });
    if (concurrency !== undefined) await this.limitRunning(concurrency || 0);
  }

  private async changePlace(): Promise<void> {
    if (this.options.withKeys) await this.callOnce('MoveQueueToKeys', {});
    else
      process.emitWarning(
        `The queue ${this.name} keeps the parts that it was created with. For ${this.options.parts} parts, use a new name, and give \`parts\` wherever it is used.`,
      );
  }

  /** A sender may give the limit that the queue has, without the right to change it. */
  private async limitRate({
    count,
    perSeconds = 1,
  }: Exclude<QueueOptions['rateLimit'], false | undefined>): Promise<void> {
    const { Count = 0, PeriodMs = 1000 } = (await this.describe({}))?.RateLimit ?? {};
    if (Count !== count || PeriodMs !== perSeconds * 1000)
      await this.callOnce('RegulateQueue', { RateLimit: count, RateLimitPeriodMs: perSeconds * 1000 });
  }

  private async limitRunning(Concurrency: number): Promise<void> {
    if (((await this.describe({}))?.Concurrency ?? 0) === Concurrency) return;
    const answer = await this.callOnce<{ Concurrency?: number }>('RegulateQueue', { Concurrency });
    if (answer.Concurrency === undefined)
      throw new InvalidError("The member does not know a queue's `concurrency`", 'Upgrade all members.');
  }

  /** @returns false if it exists with other settings */
  private async createQueue(QueueName: string, attributes: object, tags = {}): Promise<boolean> {
    const Attributes = { ...attributes, FifoQueue: QueueName.endsWith('.fifo') || undefined };
    try {
      await this.callOnce(
        'CreateQueue',
        { QueueName, Attributes, tags, SynodForSend: true },
        { waitMs: FOUNDING_MS },
      );
      return true;
    } catch (error) {
      if (isRefusal(error, 'QueueNameExists')) return false;
      throw error;
    }
  }
}

interface SizedInput {
  readonly MessageBody?: string;
  readonly Result?: string;
  readonly Entries?: readonly SizedInput[];
}

function isSmall({ MessageBody = '', Result = '', Entries }: SizedInput): boolean {
  if (Entries !== undefined) return Entries.length === 1 && Entries.every(isSmall);
  return `${MessageBody}`.length + Result.length <= BURST_TEXT_LENGTH_MAX;
}

export function messageBody(data: unknown, { format }: Pick<QueueOptions, 'format'>): string {
  if (format === 'text') return data as string;
  // These are the only characters that JSON leaves as they are and a message may not have.
  return toJson('The message', data).replaceAll('\ufffe', '\\ufffe').replaceAll('\uffff', '\\uffff');
}

/** The client has repeated the call until its time was over, and any of the attempts may have arrived. */
export function errorOfWrite(cause: unknown): unknown {
  const remedy =
    'Check that most members run, then call again. A second send may give a second message, unless it has an `id`.';
  return mayPass(cause) && wasSent(cause)
    ? new OutcomeUnknownError('the cluster did not answer in time', { cause, remedy })
    : cause;
}

/** Whether the member answered with the error of this name. */
export function isRefusal(error: unknown, name: string): boolean {
  return failureOf(error)?.message.startsWith(`${name}:`) === true;
}

function failureOf(error: unknown): CallFailure | undefined {
  return error instanceof Error && error.cause instanceof CallFailure ? error.cause : undefined;
}
