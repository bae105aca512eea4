/** Publish and PublishBatch. All messages of a call are one log entry. */
import { hash, randomUUID } from 'node:crypto';
import { parseJsonInput } from '../../../host/json-input.ts';
import { digestOf, invocationOf } from '../actions/action-call.ts';
import { batchOutput, type EntryAnswer, isValid, readEntries } from '../actions/batches.ts';
import { priorityOf } from '../actions/outgoing-message.ts';
import {
  ALLOWED_CHARACTERS,
  bytesOfAttributes,
  FORBIDDEN_CHARACTER,
  type MessageAttribute,
  md5OfAttributes,
  readPublishedAttributes,
} from '../model/message-attributes.ts';
import { messageIdOf, sequenceNumberOf } from '../model/message-content.ts';
import type { RequestParameters } from '../model/parameters.ts';
import { orError, SqsError } from '../model/sqs-error.ts';
import { fanOut, type TopicMessage } from './fan-out.ts';
import { publishedBytesMax } from './topic-attributes.ts';
import { permittedTopic, type TopicCall } from './topic-call.ts';
import { invalidParameter } from './topic-names.ts';
import type { DefinedTopic } from './topic-registry.ts';

type Draft = Omit<TopicMessage, 'id'>;

export async function publish(call: TopicCall): Promise<object | undefined> {
  const { input } = call;
  if (input.has('PhoneNumber'))
    throw invalidParameter('PhoneNumber', 'Synod sends no SMS. Publish to a topic');
  const topic = await call.topics.current(
    permittedTopic(call, 'write', input.has('TargetArn') ? 'TargetArn' : 'TopicArn'),
  );
  const [answer] = await publishDrafts(call, topic, [readDraft(call, topic, input)]);
  return answer;
}

export async function publishBatch(call: TopicCall): Promise<object> {
  const topic = await call.topics.current(permittedTopic(call, 'write'));
  const entries = readEntries('Publish', call.input);
  const drafts = Array.from(entries.values(), (entry) => orError(() => readDraft(call, topic, entry)));
  const valid = drafts.filter(isValid);
  const bytes = valid.reduce((sum, draft) => sum + bytesOf(draft), 0);
  const bytesMax = publishedBytesMax(topic.attributes);
  if (bytes > bytesMax)
    throw new SqsError(
      'BatchRequestTooLong',
      `A batch has at most ${bytesMax} bytes, the topic's MaximumMessageSize, and this one has ${bytes}.`,
    );
  const answers = valid.length === 0 ? [] : await publishDrafts(call, topic, valid);
  return batchOutput(
    entries,
    drafts.map((draft): EntryAnswer => (isValid(draft) ? answers.shift() : draft.forTopics())),
  );
}

/** The ids of the messages follow from the invocation, so every attempt at any member has the same (TP2). */
async function publishDrafts(
  call: TopicCall,
  topic: DefinedTopic,
  drafts: readonly Draft[],
): Promise<object[]> {
  const contents = drafts.map(({ body, attributes, subject, groupId, deduplicationId }) => [
    hash('md5', body),
    md5OfAttributes(attributes),
    subject,
    groupId,
    deduplicationId,
  ]);
  const invocation = invocationOf(call, 'publish', topic.name, contents);
  const seed = invocation || randomUUID();
  const messages = drafts.map((draft, at) => ({ ...draft, id: Buffer.from(digestOf(seed, at), 'latin1') }));
  const accepted = await fanOut(call, topic, messages, { invocation, stream: '' });
  return messages.map(({ id }, at) => {
    const { number, firstId } = accepted[at] ?? {};
    return {
      MessageId: messageIdOf(firstId === undefined ? id : Buffer.from(firstId, 'latin1')),
      SequenceNumber: number && sequenceNumberOf(number),
    };
  });
}

function readDraft(
  { member, sender, traceHeader }: TopicCall,
  topic: DefinedTopic,
  entry: RequestParameters,
): Draft {
  const body = Buffer.from(textForQueues(entry, topic));
  const subject = entry.text('Subject');
  if (subject !== undefined && !(/^\P{Cc}{1,100}$/u.test(subject) && !FORBIDDEN_CHARACTER.test(subject)))
    throw invalidParameter('Subject', 'It has 1 to 100 characters, and no line break');
  const attributes = attributesIn(entry);
  const bytesMax = publishedBytesMax(topic.attributes);
  if (bytesOf({ body, attributes }) > bytesMax)
    throw invalidParameter(
      'Message',
      `Message too long. With its attributes it has at most ${bytesMax} bytes, the topic's MaximumMessageSize`,
    );
  const sentMs = member.broker.time.nowMs();
  const priority = priorityOf(attributes);
  return { sentMs, sender, traceHeader, subject, attributes, body, priority, ...idsIn(entry, topic, body) };
}

function textForQueues(entry: RequestParameters, { subscriptions }: DefinedTopic): string {
  const structure = entry.text('MessageStructure');
  const given = entry.text('Message') ?? '';
  if (structure && structure !== 'json') throw invalidParameter('MessageStructure', 'It must be json');
  const byProtocol = structure ? parseJsonInput(given) : { default: given };
  if (byProtocol === undefined)
    throw invalidParameter('Message Structure', 'JSON message body failed to parse');
  const { default: fallback, sqs } = byProtocol;
  if (typeof fallback !== 'string')
    throw invalidParameter('Message Structure', 'No default entry in JSON message body');
  const text = typeof sqs === 'string' ? sqs : fallback;
  if (text === '') throw invalidParameter('Message', 'Empty message');
  // An envelope has escapes for them.
  if (FORBIDDEN_CHARACTER.test(text) && subscriptions.some(({ isRaw }) => isRaw))
    throw invalidParameter(
      'Message',
      `A subscription with raw delivery takes only the characters ${ALLOWED_CHARACTERS}. Encode other data`,
    );
  return text;
}

function attributesIn(entry: RequestParameters): MessageAttribute[] {
  const attributes = orError(() => readPublishedAttributes(entry));
  if (!isValid(attributes)) throw new SqsError('ParameterValueInvalid', attributes.message);
  if (attributes.some(({ name }) => name === 'synod.not-before'))
    throw new SqsError('ParameterValueInvalid', 'A topic delays no message. Give the queue a delay.');
  return attributes;
}

function idsIn(
  entry: RequestParameters,
  { isFifo, attributes }: DefinedTopic,
  body: Buffer,
): Pick<Draft, 'groupId' | 'deduplicationId'> {
  const [groupId, deduplicationId] = [entry.token('MessageGroupId'), entry.token('MessageDeduplicationId')];
  if (!isFifo && deduplicationId !== undefined)
    throw invalidParameter('MessageDeduplicationId', 'Only a FIFO topic deduplicates');
  if (!isFifo) return { groupId, deduplicationId };
  if (groupId === undefined)
    throw invalidParameter('MessageGroupId', 'The MessageGroupId parameter is required for FIFO topics');
  if (deduplicationId === undefined && attributes['ContentBasedDeduplication'] !== 'true')
    throw invalidParameter(
      'MessageDeduplicationId',
      'The topic should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly',
    );
  return { groupId, deduplicationId: deduplicationId ?? hash('sha256', body) };
}

function bytesOf({ body, attributes }: Pick<Draft, 'body' | 'attributes'>): number {
  return body.length + bytesOfAttributes(attributes);
}
