/** The topics of a cluster at one member: finds them in the directory, and changes their definitions. */
import { randomUUID } from 'node:crypto';
import { byBytes } from '@synod/coordination/state/values.ts';
import {
  TOPICS_MAX,
  type TopicDirectory,
  type TopicListing,
  topicDirectoryModule,
} from '@synod/coordination/topics/topic-directory.ts';
import type { QueueBroker } from '../broker/broker.ts';
import { catchUp, submit } from '../broker/service-calls.ts';
import { isFifoName } from '../model/queue-names.ts';
import { SqsError } from '../model/sqs-error.ts';
import { compileFilter, type FilterScope, type MessageFilter } from './filter-policy.ts';

/** A definition is one command, which must fit into a request. */
const DEFINITION_BYTES_MAX = 1024 * 1024;

/** Stored as JSON, so the names of the fields are part of the format. */
export interface TopicDefinition {
  readonly format: 1;
  /** Random. A later topic of the same name shares no deduplication ids with this one. */
  readonly id: string;
  /** The group of queues whose log orders its messages. Never changes. */
  readonly group: number;
  readonly attributes: Readonly<Record<string, string>>;
  readonly tags: Readonly<Record<string, string>>;
  /** At most one for each queue. */
  readonly subscriptions: readonly StoredSubscription[];
}

export interface StoredSubscription {
  readonly id: string;
  /** A name, so the subscription also serves a queue that is deleted and created again. */
  readonly queue: string;
  readonly isRaw: boolean;
  /** Empty: none. */
  readonly filterPolicy: string;
  readonly scope: FilterScope;
}

export interface DefinedTopic extends TopicDefinition {
  readonly name: string;
  readonly isFifo: boolean;
}

export class TopicRegistry {
  private readonly broker: QueueBroker;
  private readonly directory: TopicDirectory;
  private readonly parsed = new WeakMap<TopicListing, DefinedTopic>();
  private readonly filters = new WeakMap<StoredSubscription, MessageFilter | undefined>();
  /** By name: the end of the changes that wait at this member. At the same time, all but one would be in vain. */
  private readonly changing = new Map<string, Promise<unknown>>();
  /** Until the directory changes. */
  private sorted: readonly DefinedTopic[] | undefined;

  constructor(broker: QueueBroker, directory: TopicDirectory) {
    this.broker = broker;
    this.directory = directory;
    directory.listeners.add(() => {
      this.sorted = undefined;
      queueMicrotask(() => this.keepGroups());
    });
    this.keepGroups();
  }

  /** As far as this member knows, by name. */
  all(): readonly DefinedTopic[] {
    this.sorted ??= Array.from(this.directory.byName.values(), (listing) => this.parse(listing)).sort(
      (one, other) => byBytes(one.name, other.name),
    );
    return this.sorted;
  }

  /** As far as this member knows. */
  named(name: string): DefinedTopic | undefined {
    const listing = this.directory.byName.get(name);
    return listing && this.parse(listing);
  }

  /** The topic as the cluster knows it now. Afterwards this member also knows all queues. */
  async current(name: string): Promise<DefinedTopic> {
    await catchUp(this.broker.service);
    return existingTopic(this.named(name));
  }

  filterOf(subscription: StoredSubscription): MessageFilter | undefined {
    if (!this.filters.has(subscription))
      this.filters.set(subscription, compileFilter(subscription.filterPolicy, subscription.scope));
    return this.filters.get(subscription);
  }

  /** Creates, changes or deletes a topic atomically. `change` may be called several times. Undefined stands for no topic. */
  async change(name: string, change: TopicChange): Promise<void> {
    await catchUp(this.broker.service);
    const work = async (): Promise<void> => {
      while (!(await this.define(name, change)));
    };
    // If the change before this one found no leader, this one would wait as long again.
    const afterFailure = (error: unknown): Promise<void> =>
      error instanceof SqsError && error.name === 'ServiceUnavailable' ? Promise.reject(error) : work();
    const done = this.changing.get(name)?.then(work, afterFailure) ?? work();
    this.changing.set(name, done);
    try {
      await done;
    } finally {
      if (this.changing.get(name) === done) this.changing.delete(name);
    }
  }

  /** @returns false if another change came first */
  private async define(name: string, change: TopicChange): Promise<boolean> {
    const listing = this.directory.byName.get(name);
    const next = change(listing && this.parse(listing));
    const definition = next && JSON.stringify({ ...next, name: undefined, isFifo: undefined });
    if (definition === listing?.definition) return true;
    if (Buffer.byteLength(definition ?? '') > DEFINITION_BYTES_MAX)
      throw new SqsError(
        'FilterPolicyLimitExceeded',
        `The subscriptions of a topic, with their filters, have at most ${DEFINITION_BYTES_MAX} bytes.`,
      );
    const { outcome } = await submit(this.broker.service, topicDirectoryModule, {
      module: 'topicDirectory',
      kind: 'defineTopic',
      name,
      replaces: listing?.edition ?? '',
      edition: randomUUID(),
      definition,
    });
    if (outcome === 'overLimit')
      throw new SqsError('TopicLimitExceeded', `A cluster has at most ${TOPICS_MAX} topics. Delete some.`);
    return outcome === 'done';
  }

  private keepGroups(): void {
    for (const listing of this.directory.byName.values()) this.broker.groups.keep(this.parse(listing).group);
  }

  private parse(listing: TopicListing): DefinedTopic {
    const { name, definition } = listing;
    const topic = this.parsed.get(listing) ?? { ...JSON.parse(definition), name, isFifo: isFifoName(name) };
    this.parsed.set(listing, topic);
    return topic;
  }
}

type TopicChange = (topic: DefinedTopic | undefined) => TopicDefinition | undefined;

export function existingTopic(topic: DefinedTopic | undefined): DefinedTopic {
  if (topic === undefined) throw new SqsError('NotFound', 'Topic does not exist');
  return topic;
}
