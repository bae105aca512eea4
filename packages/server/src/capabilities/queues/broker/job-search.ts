/** Finds a job in the parts of its queue and of the dead-letter queue. */

import type { WaitingClient } from '../../../host/own-calls.ts';
import type { DefinedQueue } from '../model/queue-definition.ts';
import type { QueueBroker } from './broker.ts';
import type { StoredEnd, StoredMessage } from './part-reads.ts';

/** Where the messages of a queue can be: in the queue itself, or as its dead letters in another. */
export interface JobPlace {
  readonly queue: DefinedQueue;
  /** The id of the queue in which they failed. 0: the place is their own queue. */
  readonly source: number;
}

export type FoundMessage = JobPlace & StoredMessage;
export type FoundJob = FoundMessage | (JobPlace & StoredEnd);

/**
 * All that the places know of a sender's id. The latest comes first.
 * @param how `glance` asks no quorum, and leaves out groups that are down
 */
export async function jobsWithId(
  broker: QueueBroker,
  places: readonly JobPlace[],
  id: string,
  how: 'read' | 'glance' = 'read',
): Promise<FoundJob[]> {
  const found = await Promise.all(
    partsOf(places).map(async ({ place, group, part }) => {
      const job = await broker.router[how](group, 'findJob', { ...part, id });
      return job === undefined ? [] : { ...place, ...job };
    }),
  );
  return found
    .flat()
    .sort(({ story: one }, { story: other }) => other.sentMs - one.sentMs || other.moves - one.moves);
}

/** What became of a job. A dead letter that was moved to another queue stays failed for its own. @param known of `jobsWithId` */
export async function latestJob(
  broker: QueueBroker,
  places: readonly JobPlace[],
  [left]: readonly FoundJob[],
): Promise<FoundJob | undefined> {
  if (left?.end === undefined || left.end.outcome !== 'moved' || left.source === 0 || left.hasLetters)
    return left;
  // It has arrived. If that was in its own queue, that may have been read before.
  return (await jobsWithId(broker, places, left.story.id)).find(
    ({ group, end }) => group !== left.group || end?.stamp !== left.end.stamp,
  );
}

/** Waits until the job leaves one of the places. May end early. @param known of `jobsWithId` */
export function untilJobLeaves(
  broker: QueueBroker,
  {
    queue,
    places,
    id,
    known,
  }: { queue: DefinedQueue; places: readonly JobPlace[]; id: string; known: readonly FoundJob[] },
  client: WaitingClient,
  waitMs: number,
): Promise<void> {
  return broker.receivers.firstOf({ queue, client }, partsOf(places), ({ place, group, part }, inner) => {
    const seen = known.find((job) => job.group === group && job.queue === place.queue);
    const number = seen?.end === undefined ? seen?.message.number : undefined;
    const input = { ...part, id, number, endStamp: seen?.end?.stamp, waitMs };
    return broker.router.ask(group, 'awaitJob', input, { client: inner });
  });
}

/** Finds a message that no index has: one without a sender's id, or a dead letter by way of its dead-letter queue. */
export async function searchMessage(
  broker: QueueBroker,
  places: readonly JobPlace[],
  id: string,
  client: WaitingClient,
): Promise<FoundMessage | undefined> {
  // Dead letters first, because they are few.
  for (const { place, group, part } of partsOf(places.toReversed()))
    for (let from = 0; !client.isGone; await broker.clock.pause(0)) {
      const input = { ...part, id, from };
      const { found, next } = await broker.router.ask(group, 'searchMessages', input, {
        isCurrent: from === 0,
      });
      if (found !== undefined) return { ...place, ...found };
      if (next === undefined) break;
      from = next;
    }
  return undefined;
}

function partsOf(places: readonly JobPlace[]) {
  return places.flatMap((place) =>
    place.queue.definition.groups.map((group) => ({
      place,
      group,
      part: { part: place.queue.id, source: place.source },
    })),
  );
}
