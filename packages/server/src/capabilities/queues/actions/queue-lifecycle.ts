/** CreateQueue, DeleteQueue and PurgeQueue. */
import type { QueueBroker } from '../broker/broker.ts';
import { skipLostIds } from '../broker/lost-definitions.ts';
import { catchUp } from '../broker/service-calls.ts';
import { COOLDOWN_MS } from '../model/limits.ts';
import {
  initialAttributes,
  mergeAttributes,
  type QueueAttributes,
  readAttributes,
} from '../model/queue-attributes.ts';
import type { DefinedQueue, QueueDefinition } from '../model/queue-definition.ts';
import { checkQueueName, isFifoName } from '../model/queue-names.ts';
import { changedPlacement, checkTags, groupsAskedFor } from '../model/queue-tags.ts';
import { missing, SqsError } from '../model/sqs-error.ts';
import {
  type ActionCall,
  demand,
  invocationOf,
  isPermitted,
  permittedName,
  type QueueMember,
  urlOf,
} from './action-call.ts';
import { checkQueuePolicy, deadLetterTarget } from './queue-settings.ts';

const FOR_SENDERS = "A sender needs only write, if it leaves the queue's settings to the workers.";

interface WantedQueue extends Pick<QueueDefinition, 'attributes' | 'tags'> {
  readonly name: string;
}

export async function createQueue(call: ActionCall): Promise<object> {
  const { broker } = call.member;
  const wanted = readWanted(call);
  const { name } = wanted;
  // Many senders make sure of their queue at every start.
  demand(call, name, isPermitted(call, name, 'read or write') ? 'read or write' : 'readwrite', FOR_SENDERS);
  await catchUp(broker.service);
  let queue = broker.named(name);
  while (queue === undefined) {
    // One catch-up ends for many calls at once.
    await call.work?.turn();
    demand(call, name, isForSend(call, wanted) ? 'write' : 'readwrite', FOR_SENDERS);
    const definition = newDefinition(call, wanted);
    await skipLostIds(broker, await highestKnownId(broker, definition));
    await broker.define({ id: 0, name, version: 0 }, definition);
    queue = broker.named(name);
  }
  const differing = differenceOf(queue, wanted);
  if (differing !== undefined)
    throw new SqsError(
      'QueueNameExists',
      `A queue already exists with the same name and a different value for attribute ${differing}.`,
    );
  await broker.spread(queue);
  return { QueueUrl: urlOf(call, name) };
}

export async function deleteQueue(call: ActionCall): Promise<undefined> {
  await call.member.broker.change(permittedName(call, 'readwrite'), () => undefined);
}

export async function purgeQueue(call: ActionCall): Promise<undefined> {
  const { broker, settings } = call.member;
  const name = permittedName(call, 'readwrite');
  if (settings.hasCooldowns)
    await broker.change(name, ({ definition }) => {
      if (isRecent(call, definition.purgedMs ?? 0))
        throw new SqsError('PurgeQueueInProgress', `The queue ${name} can be purged once in 60 seconds.`);
      return { ...definition, purgedMs: broker.time.nowMs() };
    });
  const queue = await broker.current(name);
  // A repeated call must not take the messages that were sent since its first attempt.
  const command = {
    kind: 'purge',
    queue: queue.id,
    invocation: invocationOf(call, 'purge', queue.id),
  } as const;
  await Promise.all(queue.definition.groups.map((group) => broker.run(group, queue, command)));
}

/** A group that is down delays only a queue that will be in it. */
async function highestKnownId({ groups, router }: QueueBroker, definition: QueueDefinition): Promise<number> {
  const ids = await Promise.all(
    groups
      .founded()
      .map((group) =>
        router[definition.groups.includes(group) ? 'read' : 'glance'](group, 'highestQueue', {}),
      ),
  );
  return Math.max(...ids.map((id) => id ?? 0));
}

function readWanted({ input, member }: ActionCall): WantedQueue {
  const name = input.text('QueueName');
  if (name === undefined) throw missing('QueueName');
  const given = input.textPairs('Attributes');
  const isFifo = given.some(([key, value]) => key === 'FifoQueue' && value.toLowerCase() === 'true');
  checkQueueName(name, isFifo);
  const tags = Object.fromEntries([...input.textPairs('tags'), ...input.textPairs('Tags')]);
  checkTags(tags);
  return { name, attributes: readAttributes(given, isFifo, member.settings.isEncryptedAtRest), tags };
}

/** The SDK's sender may start before its worker. It chooses no settings then. */
function isForSend({ input }: ActionCall, { attributes, tags }: WantedQueue): boolean {
  return (
    input.has('SynodForSend') && Object.keys({ ...attributes, ...tags }).every((key) => key === 'FifoQueue')
  );
}

function newDefinition(call: ActionCall, { name, attributes, tags }: WantedQueue): QueueDefinition {
  const { member } = call;
  if (
    member.settings.hasCooldowns &&
    member.broker.directory.facts.deleted.some((other) => other.name === name && isRecent(call, other.wallMs))
  )
    throw new SqsError(
      'QueueDeletedRecently',
      `Wait 60 seconds after deleting ${name} before you create it again.`,
    );
  checkQueuePolicy(call, name, attributes);
  // Beside its dead-letter queue, a message moves in one entry. But no queue joins the keys without asking.
  const beside = deadLetterTarget(call, name, attributes)?.definition.groups.find((group) => group !== 0);
  const nowMs = member.broker.time.nowMs();
  const groups = groupsAskedFor(tags, isFifoName(name)) ?? [beside ?? emptiestGroup(member)];
  return {
    format: 1,
    groups: member.settings.groups === 0 ? [0] : groups,
    deduplicatesByGroup: attributes.DeduplicationScope === 'messageGroup',
    createdMs: nowMs,
    modifiedMs: nowMs,
    attributes: mergeAttributes(
      initialAttributes(isFifoName(name), member.settings.isEncryptedAtRest),
      attributes,
    ),
    tags,
    tasks: [],
  };
}

function emptiestGroup({ broker, settings }: QueueMember): number {
  const counts = Array.from({ length: settings.groups }, (_, at) => broker.partCounts.get(at + 1) ?? 0);
  return counts.indexOf(Math.min(...counts)) + 1;
}

/** Only what the call names is compared, with its present value (Q26). */
function differenceOf({ definition }: DefinedQueue, { attributes, tags }: WantedQueue): string | undefined {
  const names = Object.keys(attributes) as (keyof QueueAttributes)[];
  return (
    names.find((name) => attributes[name] !== (definition.attributes[name] ?? '')) ??
    changedPlacement(definition.tags, { ...definition.tags, ...tags })
  );
}

function isRecent({ member }: ActionCall, wallMs: number): boolean {
  return Math.abs(member.broker.time.nowMs() - wallMs) < COOLDOWN_MS;
}
