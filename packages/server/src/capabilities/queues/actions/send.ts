/** SendMessage and SendMessageBatch. All messages of a call are one log entry. */
import { createHash, hash, randomUUID } from 'node:crypto';
import { MESSAGE_ID_BYTES, type NewMessage } from '@synod/coordination/queues/queue-commands.ts';
import { present } from '@synod/coordination/state/present.ts';
import { MESSAGE_BYTES_MAX } from '../model/limits.ts';
import { encodeContent, messageIdOf, sequenceNumberOf } from '../model/message-content.ts';
import { type DefinedQueue, entrancesOf } from '../model/queue-definition.ts';
import { orError, SqsError } from '../model/sqs-error.ts';
import { type ActionCall, digestOf, invocationOf } from './action-call.ts';
import { batchAction, type EntryAnswer, isValid, singleAction } from './batches.ts';
import { lackOfIds, type OutgoingMessage, readOutgoing } from './outgoing-message.ts';

export const sendMessage = singleAction('write', (call, queue) =>
  sendValid(call, queue, [readOutgoing(call.input, queue, call)]),
);

export const sendMessageBatch = batchAction('SendMessage', 'write', (call, queue, entries) => {
  for (const entry of entries) {
    const lack = lackOfIds(entry, queue);
    if (lack !== undefined) throw new SqsError('InvalidParameterValue', lack.message);
  }
  const messages = entries.map((entry) => orError(() => readOutgoing(entry, queue, call)));
  const bytes = messages.filter(isValid).reduce((sum, message) => sum + message.bytes, 0);
  if (bytes > MESSAGE_BYTES_MAX)
    throw new SqsError(
      'BatchRequestTooLong',
      `Batch requests cannot be longer than ${MESSAGE_BYTES_MAX} bytes. You have sent ${bytes} bytes.`,
    );
  return sendValid(call, queue, messages);
});

async function sendValid(
  call: ActionCall,
  queue: DefinedQueue,
  given: readonly (OutgoingMessage | SqsError)[],
): Promise<EntryAnswer[]> {
  const bytesMax = Number(queue.definition.attributes.MaximumMessageSize);
  const checked = given.map((message) =>
    isValid(message) && message.bytes > bytesMax ? tooLarge(bytesMax) : message,
  );
  const valid = checked.filter(isValid);
  const answers = valid.length === 0 ? [] : await send(call, queue, valid);
  return checked.map((message) => (isValid(message) ? answers.shift() : message));
}

/** The ids of the messages and their part follow from the invocation, so every attempt at any member has the same (Q29). */
async function send(
  call: ActionCall,
  queue: DefinedQueue,
  outgoing: readonly OutgoingMessage[],
): Promise<object[]> {
  const md5OfBodies = outgoing.map(({ body }) => hash('md5', body));
  const contents = outgoing.map(({ md5OfAttributes, groupId, deduplicationId }, at) =>
    queue.isFifo
      ? [md5OfBodies[at], md5OfAttributes, groupId, deduplicationId]
      : [md5OfBodies[at], md5OfAttributes, groupId],
  );
  const invocation = invocationOf(call, 'send', queue.id, contents);
  const ids = messageIdsOf(invocation, outgoing.length);
  const messages = outgoing.map((message, at) =>
    newMessageOf(queue, message, ids.subarray(at * MESSAGE_ID_BYTES, (at + 1) * MESSAGE_ID_BYTES)),
  );
  const { broker } = call.member;
  const group = entranceOf(queue, ids);
  // Below cluster version 4 a FIFO queue remembers no answers, and has only its deduplication ids.
  const isRemembered = !queue.isFifo || broker.isRevised(group);
  const sent = await broker.run(group, queue, {
    kind: 'send',
    queue: queue.id,
    invocation: isRemembered ? invocation : '',
    messages,
  });
  return outgoing.map((message, at) => {
    // A repeated send to a standard queue accepts nothing.
    const accepted = sent.messages[at];
    const firstId = accepted?.firstId;
    const { content } = present(messages[at], 'each outgoing message was encoded');
    return {
      MessageId: messageIdOf(firstId === undefined ? content : Buffer.from(firstId, 'latin1')),
      MD5OfMessageBody: md5OfBodies[at],
      MD5OfMessageAttributes: message.md5OfAttributes,
      MD5OfMessageSystemAttributes: message.md5OfTraceHeader,
      SequenceNumber: queue.isFifo
        ? sequenceNumberOf(present(accepted, 'a FIFO queue numbers every message').number)
        : undefined,
    };
  });
}

/** The ids of a call's messages, one after the other. */
export function messageIdsOf(invocation: string, count: number): Buffer {
  return createHash('shake128', { outputLength: count * MESSAGE_ID_BYTES })
    .update(invocation || randomUUID())
    .digest();
}

export function entranceOf({ definition }: DefinedQueue, [byte = 0]: Uint8Array): number {
  const groups = entrancesOf(definition);
  return present(groups[byte % groups.length], 'a queue has a group');
}

export function newMessageOf(
  { definition }: DefinedQueue,
  message: OutgoingMessage,
  id: Uint8Array,
): NewMessage {
  const { groupId, deduplicationId, priority, delayMs } = message;
  return {
    content: encodeContent(id, message),
    strand: groupId === undefined ? 0 : strandOf(groupId),
    priority,
    delayMs,
    deduplication:
      deduplicationId === undefined
        ? ''
        : digestOf(deduplicationId, definition.deduplicatesByGroup ? groupId : ''),
  };
}

/** 52 bits, and never 0. Two message groups with one hash would wait for each other, and each would stay in order. */
export function strandOf(groupId: string): number {
  return Number.parseInt(hash('sha256', groupId).slice(0, 13), 16) + 1;
}

export function tooLarge(bytesMax: number): SqsError {
  return new SqsError(
    'InvalidParameterValue',
    `One or more parameters are invalid. Reason: Message must be shorter than ${bytesMax} bytes.`,
  );
}
