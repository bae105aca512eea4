/** Questions of those who follow the events of a part. */
import type { LoggedEvent } from '@synod/coordination/queues/job-events.ts';
import { EVENTS_KEPT } from '@synod/coordination/queues/limits.ts';
import { PEEK_BYTES_MAX, RESULTS_A_LIST } from '../model/limits.ts';
import type { DefinedQueue } from '../model/queue-definition.ts';
import type { AskedCopy } from './group-questions.ts';

/** Of a group's quota, for all its logs. So followers cannot fill the group. */
const QUOTA_SHARE = 1 / 32;

/** The next event that a follower wants: its log, and its number there. */
export interface EventPlace {
  readonly opened: number;
  readonly number: number;
}

export interface EventPage {
  readonly events: readonly LoggedEvent[];
  readonly hasMissed: boolean;
  readonly next: EventPlace;
}

/** Opens or renews the part's log. @param from undefined for a new follower, which gets only its place */
export async function readEvents(
  { group }: AskedCopy,
  { queue, from }: { readonly queue: DefinedQueue; readonly from: EventPlace | undefined },
): Promise<EventPage> {
  const { store } = group.state;
  let log = store.events.logs.get(queue.id);
  while (log === undefined || (log.awaits === 0 && log.endsMs - store.clock.nowMs < EVENTS_KEPT.ms / 2)) {
    const roomBytes = Math.floor(
      (group.service.status().storeBytesMax || Number.MAX_SAFE_INTEGER) * QUOTA_SHARE,
    );
    await group.run(queue, { kind: 'follow', queue: queue.id, roomBytes });
    log = store.events.logs.get(queue.id);
  }
  const { opened } = log;
  const wanted = from ?? { opened, number: log.next };
  // The place is ahead of the log if a restore has set the group back.
  const hasMissed = wanted.opened !== opened || wanted.number < log.first || wanted.number > log.next;
  const events: LoggedEvent[] = [];
  let number = hasMissed ? log.first : wanted.number;
  for (let bytes = 0; number < log.next && events.length < RESULTS_A_LIST.max && bytes < PEEK_BYTES_MAX; ) {
    const event = store.events.get(queue.id, number++);
    bytes += event.text.length;
    events.push(event);
  }
  return { events, hasMissed, next: { opened, number } };
}

/** Waits until the part has an event at the place. May end early. */
export async function awaitEvent(
  { broker: { clock, receivers }, group, client }: AskedCopy,
  { part, at, waitMs }: { readonly part: number; readonly at: EventPlace; readonly waitMs: number },
): Promise<void> {
  const endMs = clock.nowMs() + waitMs;
  while (group.isServed && !client.isGone && !receivers.isStopping && clock.nowMs() < endMs) {
    const log = group.state.store.events.logs.get(part);
    if (log?.opened !== at.opened || log.next > at.number) return;
    await receivers.awaitChange(part, client, endMs - clock.nowMs());
  }
}
