/** Reads and checks one message that a client sends. */
import { hash } from 'node:crypto';
import { PRIORITY_MAX } from '@synod/coordination/queues/limits.ts';
import { DELAY_SECONDS, LONG_DELAY_MS_MAX } from '../model/limits.ts';
import {
  ALLOWED_CHARACTERS,
  bytesOfAttributes,
  FORBIDDEN_CHARACTER,
  type MessageAttribute,
  md5OfAttributes,
  readMessageAttributes,
  readTraceHeader,
} from '../model/message-attributes.ts';
import type { MessageContent } from '../model/message-content.ts';
import { type RequestParameters, wholeIn } from '../model/parameters.ts';
import type { DefinedQueue } from '../model/queue-definition.ts';
import { invalidValue, missing, SqsError } from '../model/sqs-error.ts';
import type { ActionCall } from './action-call.ts';

export interface OutgoingMessage extends MessageContent {
  readonly priority: number;
  readonly delayMs: number;
  /** As the limits count them (Q24). */
  readonly bytes: number;
  readonly md5OfAttributes: string | undefined;
  readonly md5OfTraceHeader: string | undefined;
}

const PRIORITY = 'synod.priority';
/** Milliseconds since 1970, or a time of RFC 3339. */
const NOT_BEFORE = 'synod.not-before';
const TIME_WITH_ZONE = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/i;
/** As AWS words it. */
const NOT_FOR_THIS_TYPE = 'The request include parameter that is not valid for this queue type';

/** @throws SqsError */
export function readOutgoing(
  entry: RequestParameters,
  queue: DefinedQueue,
  { member, sender, traceHeader }: ActionCall,
): OutgoingMessage {
  const text = entry.requiredText('MessageBody');
  if (FORBIDDEN_CHARACTER.test(text))
    throw new SqsError(
      'InvalidMessageContents',
      `A message has only the characters ${ALLOWED_CHARACTERS}. Encode other data, for example as Base64.`,
    );
  const lack = lackOfIds(entry, queue);
  if (lack !== undefined) throw lack;
  const body = Buffer.from(text);
  const attributes = readMessageAttributes(entry);
  const trace = readTraceHeader(entry);
  const sentMs = member.broker.time.nowMs();
  return {
    sentMs,
    sender,
    groupId: entry.token('MessageGroupId'),
    deduplicationId: deduplicationIdOf(entry, queue, body),
    traceHeader: trace[0]?.value.toString() ?? traceHeader,
    attributes,
    body,
    priority: priorityOf(attributes),
    delayMs: Math.max(delayMsOf(entry, queue), longDelayMsOf(attributes, queue, sentMs)),
    bytes: body.length + bytesOfAttributes(attributes),
    md5OfAttributes: md5OfAttributes(attributes),
    md5OfTraceHeader: md5OfAttributes(trace),
  };
}

/** The error for a message to a FIFO queue that lacks one of its two ids. */
export function lackOfIds(
  entry: RequestParameters,
  { isFifo, definition }: DefinedQueue,
): SqsError | undefined {
  if (!isFifo) return undefined;
  if (!entry.has('MessageGroupId')) return missing('MessageGroupId');
  if (entry.has('MessageDeduplicationId') || definition.attributes.ContentBasedDeduplication === 'true')
    return undefined;
  return new SqsError(
    'InvalidParameterValue',
    'The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly',
  );
}

function deduplicationIdOf(
  entry: RequestParameters,
  { isFifo }: DefinedQueue,
  body: Buffer,
): string | undefined {
  const id = entry.token('MessageDeduplicationId');
  if (isFifo) return id ?? hash('sha256', body);
  if (id !== undefined) throw invalidValue('MessageDeduplicationId', id, NOT_FOR_THIS_TYPE);
  return undefined;
}

function delayMsOf(entry: RequestParameters, { isFifo, settings }: DefinedQueue): number {
  const seconds = entry.whole('DelaySeconds', DELAY_SECONDS);
  if (isFifo && seconds) throw invalidValue('DelaySeconds', seconds, NOT_FOR_THIS_TYPE);
  // The SDK's delays, which must not depend on its clock.
  const ms = entry.whole('SynodDelayMs', { min: 0, max: LONG_DELAY_MS_MAX });
  if (isFifo && ms) throw invalidValue('SynodDelayMs', ms, 'A FIFO queue delays no single message');
  return ms ?? (seconds === undefined ? settings.delayMs : seconds * 1000);
}

function longDelayMsOf(
  attributes: readonly MessageAttribute[],
  { isFifo }: DefinedQueue,
  nowMs: number,
): number {
  const text = textOf(attributes, NOT_BEFORE);
  if (text === undefined) return 0;
  if (isFifo) throw invalidValue(NOT_BEFORE, text, NOT_FOR_THIS_TYPE);
  const timeMs = wholeIn(TIME_WITH_ZONE.test(text) ? Date.parse(text) : text, {
    min: 0,
    max: nowMs + LONG_DELAY_MS_MAX,
  });
  if (timeMs === undefined)
    throw invalidValue(
      NOT_BEFORE,
      text,
      'Must be milliseconds since 1970 or a time such as 2030-01-31T08:00:00Z, at most ten years ahead',
    );
  return timeMs - nowMs;
}

export function priorityOf(attributes: readonly MessageAttribute[]): number {
  const given = textOf(attributes, PRIORITY) ?? 0;
  const priority = wholeIn(given, { min: 0, max: PRIORITY_MAX });
  if (priority === undefined) throw invalidValue(PRIORITY, given, `Must be between 0 and ${PRIORITY_MAX}`);
  return priority;
}

function textOf(attributes: readonly MessageAttribute[], name: string): string | undefined {
  return attributes.find((attribute) => attribute.name === name)?.value.toString();
}
