/** A topic, which delivers each message to all its queues. Clients of Amazon SNS see the same topic under the same name. */
import { queueArn } from '@synod/client/queue-messages.ts';
import {
  type DescribedTopic,
  publishInput,
  subscribeInput,
  topicInput,
} from '@synod/client/topic-messages.ts';
import { checkChoice, checkOptions, checkWhole, type OptionNames, toJson } from './argument-checks.ts';
import { type Cancellable, orAborted } from './cancellation.ts';
import { InvalidError, mayPass, OutcomeUnknownError, TimeoutError } from './errors.ts';
import type { Queue } from './queue.ts';
import { isRefusal, messageBody, QueueCalls } from './queue-calls.ts';
import { type Requests, wasSent } from './requests.ts';

/** What `synod.topic()` takes. */
export interface TopicOptions {
  /** `json`, the default, or `text` for bodies that are taken as they are. */
  readonly format?: 'json' | 'text';
}

/** What `topic.publish()` takes. */
export interface PublishOptions extends Cancellable {
  /** From 0, the default, to 9. In each queue, higher ones are received first. */
  readonly priority?: number;
  /** In a FIFO topic, the messages of a group reach each FIFO queue in order. */
  readonly group?: string;
  /** A FIFO topic takes one message with this id in five minutes. */
  readonly deduplicationId?: string;
  /** Up to ten texts beside the data. A priority counts as one. */
  readonly attributes?: Readonly<Record<string, string>>;
}

/** A filter policy of Amazon SNS, such as `{ kind: ['paid'], total: [{ numeric: ['>', 100] }] }`. */
export type TopicFilter = Readonly<Record<string, unknown>>;

/** What `topic.subscribe()` takes. */
export interface SubscribeOptions extends Cancellable {
  /** The queue gets only the messages that match. */
  readonly filter?: TopicFilter;
  /** What the filter looks at. `data` by default. */
  readonly on?: 'data' | 'attributes';
}

/** A queue that gets the messages of a topic. */
export interface TopicSubscription {
  /** Without the connection's prefix, if it has that. */
  readonly queue: string;
  readonly filter: TopicFilter | undefined;
  readonly on: 'data' | 'attributes';
}

const PUBLISH_OPTIONS: OptionNames<PublishOptions> = {
  priority: true,
  group: true,
  deduplicationId: true,
  attributes: true,
  signal: true,
};
const SUBSCRIBE_OPTIONS: OptionNames<SubscribeOptions> = { filter: true, on: true, signal: true };
const TOPIC_NAME = /^(?=.{1,256}$)[\w-]+(\.fifo)?$/;
/** The first topic or queue of a group waits for an election. */
const FOUNDING_MS = 10_000;

/** Made by `synod.topic()`. */
export class Topic<Payload> {
  readonly name: string;
  private readonly requests: Requests;
  private readonly options: TopicOptions;
  /** Of a FIFO topic. It may create the topic, so the later publishes wait for it and do not overtake it. */
  private firstPublish: Promise<unknown> | undefined;

  /** @internal Use `synod.topic()`. */
  constructor(requests: Requests, name: string, options: TopicOptions) {
    checkOptions('topic()', options, { format: true });
    checkChoice('format', options.format, ['json', 'text']);
    if (typeof name !== 'string' || !TOPIC_NAME.test(name) || !TOPIC_NAME.test(requests.plainName(name)))
      throw new InvalidError(
        `A topic cannot have the name ${JSON.stringify(name)}`,
        'Use letters, digits, - and _, with .fifo at the end for a topic in order. With the prefix, it may have 256 characters.',
      );
    this.requests = requests;
    this.name = name;
    this.options = options;
  }

  /**
   * Resolves with the id of the message once a majority of its group's hosts has it on disk. Each queue that is subscribed
   * now, and whose filter matches, gets it once under this id.
   */
  async publish(data: Payload, options: PublishOptions = {}): Promise<string> {
    checkOptions('publish()', options, PUBLISH_OPTIONS);
    checkWhole('priority', options.priority, 0, 9);
    const input = publishInput(this.name, messageBody(data, this.options), options);
    const publish = () => this.use<{ MessageId: string }>('Publish', input, options);
    const published = this.name.endsWith('.fifo')
      ? orAborted(this.inOrder(publish), options.signal)
      : publish();
    return (await this.requests.underWay(published)).MessageId;
  }

  /** From now on, the queue gets the messages of this topic. Creates the queue if it is missing, and replaces an earlier filter. */
  async subscribe(queue: Queue<Payload> | string, options: SubscribeOptions = {}): Promise<void> {
    checkOptions('subscribe()', options, SUBSCRIBE_OPTIONS);
    const { filter, on = 'data', signal } = options;
    checkChoice('on', on, ['data', 'attributes']);
    const policy = filter === undefined ? '' : policyOf(filter);
    const calls = this.callsOf(queue);
    // A queue's own object knows the options with which it is created.
    await (typeof queue === 'string'
      ? calls.whenCreated(() => undefined, { signal })
      : queue.counts({ signal }));
    const input = subscribeInput(calls.name, { policy, onAttributes: on === 'attributes', isRaw: true });
    await this.use('Subscribe', input, options);
  }

  /** The queue gets no further messages, and keeps those that it has. Does nothing if it is not subscribed. */
  async unsubscribe(queue: Queue<Payload> | string, options: Cancellable = {}): Promise<void> {
    await this.write('Unsubscribe', { Endpoint: queueArn(this.callsOf(queue).name) }, options);
  }

  /** By the names of their queues. */
  async subscriptions(options: Cancellable = {}): Promise<TopicSubscription[]> {
    const topic = await this.call<DescribedTopic>('DescribeTopic', {}, options).catch((error: unknown) => {
      if (!isRefusal(error, 'NotFound')) throw error;
    });
    const prefix = this.requests.plainName('');
    return (topic?.Subscriptions ?? []).map(({ Queue: name, FilterPolicy, FilterPolicyScope }) => ({
      queue: name.startsWith(prefix) ? name.slice(prefix.length) : name,
      filter: FilterPolicy === undefined ? undefined : JSON.parse(FilterPolicy),
      on: FilterPolicyScope === 'MessageBody' ? 'data' : 'attributes',
    }));
  }

  /** Deletes the topic with its subscriptions. The queues stay, and still get what was published. */
  async delete(options: Cancellable = {}): Promise<void> {
    await this.write('DeleteTopic', {}, options);
  }

  private inOrder<Output>(publish: () => Promise<Output>): Promise<Output> {
    if (this.firstPublish !== undefined)
      return this.firstPublish.then(publish, (failure: unknown) => {
        if (mayPass(failure)) throw new TimeoutError('The publish before this one was not answered');
        return publish();
      });
    const first = publish();
    this.firstPublish = first;
    first.catch(() => {
      this.firstPublish = undefined;
    });
    return first;
  }

  private callsOf(queue: Queue<Payload> | string): QueueCalls {
    return new QueueCalls(this.requests, typeof queue === 'string' ? queue : queue?.name, {});
  }

  /** Creates the topic if it is missing. */
  private async use<Output>(action: string, input: object, options: Cancellable): Promise<Output> {
    try {
      return await this.write(action, input, options);
    } catch (error) {
      if (!isRefusal(error, 'NotFound')) throw error;
    }
    const creation = { ...topicInput(this.requests.plainName(this.name)), SynodForUse: true };
    await this.call('CreateTopic', creation, options, FOUNDING_MS);
    return await this.write(action, input, options);
  }

  private write<Output>(action: string, input: object, options: Cancellable): Promise<Output> {
    return this.call<Output>(action, input, options).catch((cause: unknown) => {
      if (!mayPass(cause) || !wasSent(cause)) throw cause;
      const remedy =
        'Check that most members run, then call again. A second publish may give a second message, unless it has a `deduplicationId`.';
      throw new OutcomeUnknownError('the cluster did not answer in time', { cause, remedy });
    });
  }

  private async call<Output>(
    action: string,
    fields: object,
    { signal }: Cancellable,
    waitMs?: number,
  ): Promise<Output> {
    const input = { TopicArn: this.requests.plainName(this.name), ...fields };
    const request = { service: 'queues', action, input, invocation: crypto.randomUUID() };
    try {
      return await this.requests.callOwn(request, { signal }, waitMs, {
        lane: `${action} ${this.name}`,
        operations: 1,
      });
    } catch (cause) {
      if (!isRefusal(cause, 'InvalidAction')) throw cause;
      throw new InvalidError('The member has no topics', 'Upgrade all members.', { cause });
    }
  }
}

/** JSON would drop a condition that is undefined, and the queue would get messages that are not meant for it. */
function policyOf(filter: TopicFilter): string {
  const policy = toJson('The filter', filter);
  const check = (part: unknown, path: string): void => {
    if (part === undefined)
      throw new InvalidError(`\`${path}\` is undefined`, 'Give it a value, or leave it out.');
    if (typeof part === 'object')
      for (const [key, inner] of Object.entries(part ?? {})) check(inner, `${path}.${key}`);
  };
  check(filter, 'filter');
  return policy;
}
