/** What holds for the queues of a group between two commands. The simulator checks it; a member does not, since it reads every message. */
import { assert } from '@synod/consensus';
import type { MessageState } from './message-state.ts';
import type { QueuePart } from './queue-part.ts';
import type { QueueClock, QueueStore } from './queue-store.ts';

/** O(messages). */
export function assertQueueInvariants({ parts, clock, deadlines, highestQueue, stories }: QueueStore): void {
  assert(
    deadlines.nextMs === Math.min(...Array.from(parts.values(), (part) => part.nextTickMs)),
    'U4: the next tick is due when the first part needs it',
  );
  const shelves = new Set<number>();
  for (const [queue, part] of parts) {
    assert(part.facts.queue === queue, 'a part is kept under its own queue');
    assert(queue <= highestQueue, 'RC7: the highest id covers every part');
    assert(part.shelf.id <= clock.lastShelf, 'a shelf has a number that was given out');
    assert(!shelves.has(part.shelf.id), 'no two parts share a shelf');
    shelves.add(part.shelf.id);
    assertPart(part, clock);
    for (const message of part.shelf.from(0))
      assert(
        message.hasSuccessor === (stories.successorOf(part.shelf.id, message) !== undefined),
        'U11: a message knows of its successor',
      );
  }
}

function assertPart(part: QueuePart, clock: QueueClock): void {
  const messages = part.shelf.list(0, Number.POSITIVE_INFINITY);
  for (const message of messages) assertMessage(message, part, clock);
  for (const [status, count] of Object.entries(part.counts))
    assert(
      count === messages.filter((one) => one.status === status).length,
      `the count of ${status} messages is right`,
    );
  assert(
    part.storyCount === messages.filter(({ hasStory }) => hasStory).length,
    'the count of stories is right',
  );
  assert(
    part.awaitsTick === (part.gate.awaitsTick || messages.some(({ awaits }) => awaits !== 0)),
    'a part awaits a tick exactly if its gate or a message does',
  );
  assert(
    part.backingOff.size ===
      messages.filter(({ status, since }) => status === 'inFlight' && since === 'failed').length,
    'exactly the failed messages in flight back off',
  );
  assert(
    part.order.offeredCount === offeredOf(messages, part).length,
    'U2: exactly the messages that may be next are offered',
  );
  const timeouts = messages.filter(({ status, awaits }) => status === 'inFlight' && awaits === 0);
  assert(
    timeouts.every(({ dueMs }) => part.nextReadyMs <= dueMs),
    'U4: no timeout is forgotten',
  );
}

function assertMessage(message: MessageState, part: QueuePart, clock: QueueClock): void {
  const { facts, shelf } = part;
  const hasRow = part.storyOf({ ...message, hasStory: true, shortStory: undefined }) !== undefined;
  assert(
    Number(hasRow) + Number(message.shortStory !== undefined) === Number(message.hasStory),
    'a message knows of its story, which is in one place',
  );
  assert(message.number <= facts.lastNumber, 'a message has a number that was given out');
  assert(shelf.content(message.number) !== undefined, 'a stored message has its content');
  assert(message.fence <= clock.stamp, 'U5: a fence is the stamp of an applied command');
  assert(message.awaits <= clock.stamp, 'a message awaits the time of an applied command');
  assert(message.bornMs !== 0 || message.awaits !== 0, 'a message without an age awaits a tick');
}

/** The ready messages; in an ordered queue, only those that are the first of their group. */
function offeredOf(messages: readonly MessageState[], { facts }: QueuePart): MessageState[] {
  const seen = new Set<number>();
  return messages.filter(({ strand, status }) => {
    const isFirst = !seen.has(strand);
    seen.add(strand);
    return status === 'ready' && (isFirst || !facts.settings.isOrdered);
  });
}
