/** Finds a job in this member's copies of its queue and of the dead-letter queue. Catch up with both first. */

import type { MessageState } from '@synod/coordination/queues/message-state.ts';
import type { MessageStory } from '@synod/coordination/queues/queue-commands.ts';
import type { JobEnd } from '@synod/coordination/queues/stories.ts';
import { present } from '@synod/coordination/state/present.ts';
import { messageIdOf } from '../model/message-content.ts';
import type { DefinedQueue } from '../model/queue-definition.ts';
import type { QueueBroker } from './broker.ts';
import type { QueueGroup } from './queue-group.ts';

/** A search reads this much, and then lets the member do other work. */
const SLICE = { messages: 1_000, bytes: 8 * 1024 * 1024 } as const;
/** What `messageIdOf` makes. */
const MESSAGE_ID = /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-a[\da-f]{3}-[\da-f]{12}$/;

/** Where the messages of a queue can be: in the queue itself, or as its dead letters in another. */
export interface JobPlace {
  readonly queue: DefinedQueue;
  /** The id of the queue in which they failed. 0: the place is their own queue. */
  readonly source: number;
}

export interface FoundMessage {
  readonly queue: DefinedQueue;
  readonly group: QueueGroup;
  readonly message: MessageState;
  readonly story: MessageStory | undefined;
  readonly end?: undefined;
}

export interface FoundEnd extends JobPlace {
  readonly group: QueueGroup;
  readonly story: MessageStory;
  readonly end: JobEnd;
}

export type FoundJob = FoundMessage | FoundEnd;

/** All that the places know of a sender's id. The latest comes first. */
export function jobsWithId(broker: QueueBroker, places: readonly JobPlace[], id: string): FoundJob[] {
  const found: (FoundJob & { readonly story: MessageStory })[] = [];
  for (const { queue, source } of places)
    for (const group of broker.openGroupsOf(queue)) {
      const part = group.partOf(queue);
      const record = part?.job(id, source);
      if (part === undefined || record === undefined) continue;
      const { number, end } = record;
      const story = end?.story ?? present(part.storyOf(number), 'a job has a story');
      if (end === undefined) found.push({ queue, group, story, message: part.shelf.indexed(number) });
      else found.push({ queue, group, story, source, end });
    }
  return found.sort(
    ({ story: one }, { story: other }) => other.sentMs - one.sentMs || other.moves - one.moves,
  );
}

/** What became of the job with a sender's id. A dead letter that was moved to another queue stays failed for its own. */
export async function latestJob(
  broker: QueueBroker,
  places: readonly JobPlace[],
  id: string,
): Promise<FoundJob | undefined> {
  const [left] = jobsWithId(broker, places, id);
  if (left?.end === undefined || left.end.outcome !== 'moved' || left.source === 0) return left;
  if (left.group.state.store.outbox.targets.length > 0) return left;
  // It has arrived. If that was in its own queue, this member's copy may not show it yet.
  await broker.catchUpWith(places.map(({ queue }) => queue));
  return jobsWithId(broker, places, id).find(
    ({ group, end }) => group !== left.group || end?.stamp !== left.end.stamp,
  );
}

/** Finds a message that no index has: one without a sender's id, or a dead letter by way of its dead-letter queue. */
export async function searchMessage(
  broker: QueueBroker,
  places: readonly JobPlace[],
  id: string,
  isWanted: () => boolean,
): Promise<FoundMessage | undefined> {
  const isMessageId = MESSAGE_ID.test(id);
  // Dead letters first, because they are few.
  for (const { queue, source } of places.toReversed())
    for (const group of broker.openGroupsOf(queue)) {
      if (!isMessageId && (source !== 0 || !group.partOf(queue)?.deadLetters.size)) continue;
      for (let from = 0; isWanted(); await broker.clock.pause(0)) {
        const part = group.partOf(queue);
        const messages = part?.shelf.list(from, SLICE.messages) ?? [];
        if (part === undefined || messages.length === 0) break;
        let bytes = 0;
        for (const message of messages) {
          if (bytes > SLICE.bytes) break;
          from = message.number + 1;
          if (source !== 0 && message.source !== source) continue;
          const story = message.hasStory ? part.storyOf(message.number) : undefined;
          const content = isMessageId ? part.shelf.content(message.number) : undefined;
          bytes += content?.length ?? 0;
          if (story?.id === id || (content && messageIdOf(content) === id))
            return { queue, group, message, story };
        }
      }
    }
  return undefined;
}
