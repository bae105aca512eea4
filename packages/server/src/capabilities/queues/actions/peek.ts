/** PeekMessages, Synod's own action: shows messages in every state without receiving them. */

import type { StoredMessage } from '../broker/part-reads.ts';
import { MESSAGES_A_RECEIVE, PEEK_BYTES_MAX, RESULTS_A_LIST } from '../model/limits.ts';
import type { DefinedQueue } from '../model/queue-definition.ts';
import { invalidValue } from '../model/sqs-error.ts';
import { type ActionCall, permittedName, type QueueMember } from './action-call.ts';
import { messageOutput, STORY_ATTRIBUTE } from './message-output.ts';

/** A place is the group and the number of a message, in digits that sort as the messages do. */
export const PLACE = /^(\d\d)-(\d{14})$/;

export interface PeekedPage {
  readonly messages: readonly { readonly place: string; readonly output: object }[];
  /** The place of the next message. Undefined: there is none. */
  readonly next: string | undefined;
}

export async function peekMessages(call: ActionCall): Promise<object> {
  const { member, input } = call;
  const count = input.whole('MaxResults', RESULTS_A_LIST) ?? MESSAGES_A_RECEIVE.max;
  const from = input.text('NextToken') ?? '';
  if (from !== '' && !PLACE.test(from))
    throw invalidValue('NextToken', from, 'Must be the NextToken of an earlier answer');
  const queue = await member.broker.current(permittedName(call, 'read'));
  const { messages, next } = await peek(member, queue, { from, count });
  return { Messages: messages.map(({ output }) => output), NextToken: next };
}

/** @param from a place, or empty for the start */
export async function peek(
  member: QueueMember,
  queue: DefinedQueue,
  { from, count }: { readonly from: string; readonly count: number },
): Promise<PeekedPage> {
  const [fromGroup = 0, fromNumber = 0] = from.split('-').map(Number);
  const messages: PeekedPage['messages'][number][] = [];
  let bytesMax = PEEK_BYTES_MAX;
  for (const group of queue.definition.groups.filter((number) => number >= fromGroup)) {
    const placeOf = (number: number): string =>
      `${String(group).padStart(2, '0')}-${String(number).padStart(14, '0')}`;
    const page = await member.broker.router.read(group, 'listMessages', {
      part: queue.id,
      from: group === fromGroup ? fromNumber : 0,
      count: count - messages.length,
      bytesMax,
    });
    for (const stored of page.messages) {
      bytesMax -= stored.content.length;
      messages.push({ place: placeOf(stored.message.number), output: peekedOutput(member, queue, stored) });
    }
    if (page.next !== undefined) return { messages, next: placeOf(page.next) };
  }
  return { messages, next: undefined };
}

export function peekedOutput(member: QueueMember, queue: DefinedQueue, stored: StoredMessage): object {
  const view = { member, queue, systemNames: ['All', STORY_ATTRIBUTE], attributeNames: ['All'] };
  return { ...messageOutput(view, { ...stored, taken: stored.message }), Status: stored.message.status };
}
