/** ReceiveMessage, and the way to undo it. */
import { SMALL_BYTES } from '../../../base/admission/limits.ts';
import type { ReceivedMessage } from '../broker/receivers.ts';
import { MESSAGES_A_RECEIVE, VISIBILITY_SECONDS, WAIT_SECONDS } from '../model/limits.ts';
import type { DefinedQueue } from '../model/queue-definition.ts';
import { handleOf } from '../model/receipt-handle.ts';
import { type ActionCall, demand, digestOf, invocationOf, permittedName } from './action-call.ts';
import { messageOutput, STORY_ATTRIBUTE } from './message-output.ts';

export function receiveMessage(call: ActionCall): Promise<object> {
  return call.member.broker.use(permittedName(call, 'readwrite'), (queue) => receive(call, queue));
}

/** Synod's own action, with the invocation id of a receive that the client gave up: its answer may have been on the way. */
export async function cancelReceive(call: ActionCall): Promise<undefined> {
  const { broker } = call.member;
  const queue = await broker.current(permittedName(call, 'readwrite'));
  const attempt = invocationOf(call, 'receive', queue.id);
  await Promise.all(
    queue.definition.groups.map((group) => broker.router.read(group, 'cancelReceive', { queue, attempt })),
  );
}

async function receive(call: ActionCall, queue: DefinedQueue): Promise<object> {
  const { input, member, client, work } = call;
  const { VisibilityTimeout, ReceiveMessageWaitTimeSeconds } = queue.definition.attributes;
  const view = {
    member,
    queue,
    systemNames: [...input.texts('AttributeNames'), ...input.texts('MessageSystemAttributeNames')],
    attributeNames: input.texts('MessageAttributeNames'),
  };
  const attemptId = queue.isFifo ? input.token('ReceiveRequestAttemptId') : undefined;
  const messages = await member.broker.receivers.receive(queue, {
    count: input.whole('MaxNumberOfMessages', MESSAGES_A_RECEIVE) ?? 1,
    hiddenMs: (input.whole('VisibilityTimeout', VISIBILITY_SECONDS) ?? Number(VisibilityTimeout)) * 1000,
    waitMs: (input.whole('WaitTimeSeconds', WAIT_SECONDS) ?? Number(ReceiveMessageWaitTimeSeconds)) * 1000,
    attempt:
      attemptId === undefined ? invocationOf(call, 'receive', queue.id) : digestOf(queue.id, attemptId),
    mayBeRepeated: call.mayBeRepeated || attemptId !== undefined,
    wantsStories: view.systemNames.includes(STORY_ATTRIBUTE),
    client,
    work,
    checkRights: () => demand(call, queue.name, 'readwrite'),
  });
  if (messages.length === 0) {
    // Thousands of waits may end at once.
    await work?.turn();
    return {};
  }
  await admitAnswer(call, queue, messages);
  return {
    Messages: messages.map((message) =>
      messageOutput(view, message, handleOf(queue, message.group, message.taken)),
    ),
  };
}

/** A large answer waits for a turn. If the client has no memory left, or leaves meanwhile, its messages go back at once. */
async function admitAnswer(
  { work, member: { broker } }: ActionCall,
  queue: DefinedQueue,
  messages: readonly ReceivedMessage[],
): Promise<void> {
  const bytes = messages.reduce((sum, { content }) => sum + content.length, 0);
  if (work === undefined || bytes <= SMALL_BYTES) return;
  try {
    if (!work.hold(bytes)) throw work.refuse();
    await work.turn();
  } catch (refusal) {
    for (const [group, ofGroup] of Map.groupBy(messages, ({ group }) => group)) {
      const receipts = ofGroup.map(({ taken }) => taken);
      await broker.run(group, queue, { kind: 'giveBack', queue: queue.id, receipts });
    }
    throw refusal;
  } finally {
    // The front counts the text of the answer instead.
    work.hold(-bytes);
  }
}
