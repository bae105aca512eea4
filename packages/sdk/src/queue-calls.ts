/** The calls for one queue. Creates the queue before the first one, and gives each an id, so that a repetition has no second effect. */
import { CallFailure } from '@synod/client/call-failure.ts';
import { OWN_CALL } from '@synod/client/own-calls.ts';
import { redrivePolicy } from '@synod/client/queue-messages.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { checkChoice, checkOptions, checkWhole, type OptionNames } from './argument-checks.ts';
import { InvalidError } from './errors.ts';
import { type Cancellable, orAborted, type Requests } from './requests.ts';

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
  /** Keeps the queue in the log of the keys, which `message.commit()` needs. Cannot be changed later. */
  readonly withKeys?: boolean;
  /** Spreads a queue without order over this many logs. Cannot be changed later. */
  readonly parts?: number;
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
  format: true,
};
export const VISIBILITY_SECONDS_MAX = 43_200;
const RETENTION_SECONDS_MAX = 1_209_600;
/** The first queue of a group waits for an election. */
const FOUNDING_MS = 10_000;

interface CallOptions extends Cancellable {
  readonly invocation?: string;
  readonly waitMs?: number;
}

export class QueueCalls {
  readonly requests: Requests;
  readonly name: string;
  readonly options: QueueOptions;
  private creating: Promise<void> | undefined;

  constructor(requests: Requests, name: string, options: QueueOptions) {
    checkOptions('queue()', options, OPTIONS);
    if (typeof name !== 'string' || !/^(?=.{1,80}$)[\w-]+(\.fifo)?$/.test(name))
      throw new InvalidError(
        `A queue cannot have the name ${JSON.stringify(name)}`,
        'Use up to 80 letters, digits, - and _, with .fifo at the end for a queue in order.',
      );
    checkWhole('visibilitySeconds', options.visibilitySeconds, 1, VISIBILITY_SECONDS_MAX);
    checkWhole('retentionSeconds', options.retentionSeconds, 60, RETENTION_SECONDS_MAX);
    checkWhole('attempts', options.attempts, 1, 1_000);
    checkWhole('parts', options.parts, 1, 16);
    checkChoice('format', options.format, ['json', 'text']);
    if (options.deadLetterQueue !== undefined && options.attempts === undefined)
      throw new InvalidError(
        '`deadLetterQueue` is given without `attempts`',
        'Say after how many attempts a message goes there.',
      );
    this.requests = requests;
    this.name = name;
    this.options = options;
  }

  /** Creates the queue again if it was deleted. */
  async call<Output>(action: string, input: object, options: CallOptions = {}): Promise<Output> {
    await this.created(options);
    try {
      return await this.callOnce(action, input, options);
    } catch (error) {
      if (!isRefusal(error, 'QueueDoesNotExist')) throw error;
      this.creating = undefined;
      await this.created(options);
      return await this.callOnce(action, input, options);
    }
  }

  created({ signal }: Cancellable): Promise<void> {
    this.creating ??= this.create().catch((error: unknown) => {
      this.creating = undefined;
      if (failureOf(error)?.status.code !== STATUS.unimplemented) throw error;
      throw new InvalidError(
        'This server has no queues',
        'Connect to a current Synod, or use an embedded member.',
        { cause: error },
      );
    });
    return orAborted(this.creating, signal);
  }

  /** Does not create the queue. */
  async callOnce<Output>(
    action: string,
    input: object,
    { signal, waitMs, invocation = crypto.randomUUID() }: CallOptions = {},
  ): Promise<Output> {
    const request = {
      service: 'queues',
      action,
      input: JSON.stringify({ QueueUrl: this.name, ...input }),
      invocation,
    };
    return JSON.parse((await this.requests.call(OWN_CALL, request, { signal }, waitMs)).output);
  }

  private async create(): Promise<void> {
    const { name, options } = this;
    const { attempts, deadLetterQueue = name.replace(/(\.fifo)?$/, '-dead$1') } = options;
    // A dead letter keeps its age, so it needs the longer retention.
    if (attempts !== undefined)
      await this.createQueue(deadLetterQueue, { MessageRetentionPeriod: RETENTION_SECONDS_MAX });
    const Attributes = {
      VisibilityTimeout: options.visibilitySeconds,
      MessageRetentionPeriod: options.retentionSeconds,
      RedrivePolicy: attempts && redrivePolicy(deadLetterQueue, attempts),
    };
    const tags = { 'synod:group': options.withKeys ? 0 : undefined, 'synod:parts': options.parts };
    if (await this.createQueue(name, Attributes, tags)) return;
    if (!(await this.createQueue(name, {}, tags)))
      throw new InvalidError(
        `The queue ${name} exists with another \`withKeys\` or \`parts\``,
        'Use a new name, and give the same options wherever it is used.',
      );
    await this.callOnce('SetQueueAttributes', { Attributes });
  }

  /** @returns false if it exists with other settings */
  private async createQueue(QueueName: string, attributes: object, tags = {}): Promise<boolean> {
    const Attributes = { ...attributes, FifoQueue: QueueName.endsWith('.fifo') || undefined };
    try {
      await this.callOnce('CreateQueue', { QueueName, Attributes, tags }, { waitMs: FOUNDING_MS });
      return true;
    } catch (error) {
      if (isRefusal(error, 'QueueNameExists')) return false;
      throw error;
    }
  }
}

/** Whether the member answered with the error of this name. */
export function isRefusal(error: unknown, name: string): boolean {
  return failureOf(error)?.message.startsWith(`${name}:`) === true;
}

function failureOf(error: unknown): CallFailure | undefined {
  return error instanceof Error && error.cause instanceof CallFailure ? error.cause : undefined;
}
