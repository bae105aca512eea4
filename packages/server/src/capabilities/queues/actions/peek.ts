/** PeekMessages, Synod's own action: shows messages in every state without receiving them. */

import type { MessageState } from '@synod/coordination/queues/message-state.ts';
import { present } from '@synod/coordination/state/present.ts';
import type { ReceivedMessage } from '../broker/receivers.ts';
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
  await member.broker.catchUpWith([queue]);
  const { messages, next } = peek(member, queue, { from, count });
  return { Messages: messages.map(({ output }) => output), NextToken: next };
}

/** @param from a place, or empty for the start */
export function peek(
  member: QueueMember,
  queue: DefinedQueue,
  { from, count }: { readonly from: string; readonly count: number },
): PeekedPage {
  const [fromGroup = 0, fromNumber = 0] = from.split('-').map(Number);
  const messages: PeekedPage['messages'][number][] = [];
  let bytes = 0;
  for (const group of queue.definition.groups) {
    const shelf = member.broker.groups.get(group)?.partOf(queue)?.shelf;
    if (group < fromGroup || shelf === undefined) continue;
    for (const state of shelf.list(group === fromGroup ? fromNumber : 0, count + 1)) {
      const place = `${String(group).padStart(2, '0')}-${String(state.number).padStart(14, '0')}`;
      if (messages.length >= count || bytes >= PEEK_BYTES_MAX) return { messages, next: place };
      const content = present(shelf.content(state.number), 'a stored message has its content');
      bytes += content.length;
      messages.push({ place, output: peekedOutput(member, queue, { group, taken: state, content }) });
    }
  }
  return { messages, next: undefined };
}

export function peekedOutput(
  member: QueueMember,
  queue: DefinedQueue,
  message: ReceivedMessage & { readonly taken: MessageState },
): object {
  const view = { member, queue, systemNames: ['All', STORY_ATTRIBUTE], attributeNames: ['All'] };
  return { ...messageOutput(view, message), Status: message.taken.status };
}
