/** A message as answers show it. */
import { hash } from 'node:crypto';
import type { ReceivedMessage } from '../broker/receivers.ts';
import { attributesOutput, md5OfAttributes, selectAttributes } from '../model/message-attributes.ts';
import {
  decodeContent,
  type MessageContent,
  messageIdOf,
  sequenceNumberOf,
} from '../model/message-content.ts';
import type { DefinedQueue } from '../model/queue-definition.ts';
import { arnOf } from '../model/queue-names.ts';
import type { QueueMember } from './action-call.ts';
import { storyOutput } from './job-output.ts';

/** These are not part of `All`, because clients with a fixed list of names may refuse them. */
const FENCE = 'SynodFence';
export const STORY_ATTRIBUTE = 'SynodStory';

export interface MessageView {
  readonly member: QueueMember;
  readonly queue: DefinedQueue;
  readonly systemNames: readonly string[];
  readonly attributeNames: readonly string[];
}

export function messageOutput(view: MessageView, message: ReceivedMessage, handle?: string): object {
  const content = decodeContent(message.content);
  const attributes = selectAttributes(content.attributes, view.attributeNames);
  return {
    MessageId: messageIdOf(message.content),
    ReceiptHandle: handle,
    MD5OfBody: hash('md5', content.body),
    Body: content.body.toString(),
    Attributes: view.systemNames.length === 0 ? undefined : systemAttributes(view, message, content),
    MD5OfMessageAttributes: md5OfAttributes(attributes),
    MessageAttributes: attributesOutput(attributes),
  };
}

function systemAttributes(
  { member, queue, systemNames }: MessageView,
  { taken, story }: ReceivedMessage,
  content: MessageContent,
): object | undefined {
  const source = member.broker.withId(taken.source);
  const all = {
    SenderId: content.sender,
    SentTimestamp: String(content.sentMs),
    ApproximateReceiveCount: String(taken.receives),
    ApproximateFirstReceiveTimestamp: taken.firstReceivedMs === 0 ? undefined : String(taken.firstReceivedMs),
    MessageGroupId: content.groupId,
    MessageDeduplicationId: content.deduplicationId,
    SequenceNumber: queue.isFifo ? sequenceNumberOf(taken.number) : undefined,
    AWSTraceHeader: content.traceHeader,
    DeadLetterQueueSourceArn: source && arnOf(member.settings, source.name),
    [FENCE]: systemNames.includes(FENCE) ? String(taken.fence) : undefined,
    [STORY_ATTRIBUTE]: story && JSON.stringify(storyOutput(story)),
  };
  if (systemNames.includes('All') || systemNames.includes('.*')) return all;
  const asked = Object.entries(all).filter(
    ([name, value]) => value !== undefined && systemNames.includes(name),
  );
  return asked.length === 0 ? undefined : Object.fromEntries(asked);
}
