/** GetJobEvents, Synod's own action: waits for the events after a token. Without a token, it gives the token for now. */
import type { AnsweredEvent, AnsweredEvents } from '@synod/client/queue-messages.ts';
import type { LoggedEvent } from '@synod/coordination/queues/job-events.ts';
import type { EventPlace } from '../broker/event-reads.ts';
import { WAIT_SECONDS } from '../model/limits.ts';
import { messageIdOf } from '../model/message-content.ts';
import { invalidValue } from '../model/sqs-error.ts';
import { type ActionCall, permittedName } from './action-call.ts';

/** For each part: its group, its log, and the next number. */
const TOKEN = /^\d\d?-\d{1,15}-\d{1,15}(_\d\d?-\d{1,15}-\d{1,15})*$/;
/** For a part that the token does not know. */
const NO_LOG: EventPlace = { opened: 0, number: 0 };

export async function getJobEvents(call: ActionCall): Promise<AnsweredEvents> {
  const { input, client } = call;
  const { broker } = call.member;
  const endMs = broker.clock.nowMs() + (input.whole('WaitTimeSeconds', WAIT_SECONDS) ?? 0) * 1000;
  const places = placesIn(input.text('NextToken'));
  for (;;) {
    const answer = await broker.use(permittedName(call, 'read'), async (queue) => {
      await broker.demandJobRules('Following the events of jobs');
      const read = async (group: number) => {
        const from = places && (places.get(group) ?? NO_LOG);
        return { group, ...(await broker.router.read(group, 'readEvents', { queue, from })) };
      };
      const pages = await Promise.all(queue.definition.groups.map(read));
      const Events = pages.flatMap(({ events }) => events.map(eventOutput));
      const HasMissed = pages.some(({ hasMissed }) => hasMissed);
      const waitMs = client.isGone || broker.receivers.isStopping ? 0 : endMs - broker.clock.nowMs();
      if (places === undefined || Events.length > 0 || HasMissed || waitMs <= 0) {
        const NextToken = pages.map(({ group, next }) => `${group}-${next.opened}-${next.number}`).join('_');
        return { Events, HasMissed, NextToken };
      }
      await broker.receivers.firstOf({ queue, client }, pages, ({ group, next: at }, inner) =>
        broker.router.ask(group, 'awaitEvent', { part: queue.id, at, waitMs }, { client: inner }),
      );
      return undefined;
    });
    if (answer !== undefined) return answer;
  }
}

/** By group. */
function placesIn(token: string | undefined): Map<number, EventPlace> | undefined {
  if (token === undefined) return undefined;
  if (!TOKEN.test(token))
    throw invalidValue('NextToken', token, 'Must be the NextToken of an earlier answer');
  const parts = token.split('_').map((part) => part.split('-').map(Number));
  return new Map(parts.map(([group = 0, opened = 0, number = 0]) => [group, { opened, number }]));
}

function eventOutput({ kind, id, messageId, attempt, text }: LoggedEvent): AnsweredEvent {
  return { Kind: kind, Id: id || messageIdOf(messageId), Attempt: attempt, Text: text || undefined };
}
