/** Synod's own actions that decide where and how fast a queue is worked on: RegulateQueue and MoveQueueToKeys. */
import { RATE_LIMIT } from '../model/limits.ts';
import { inletsOf } from '../model/queue-definition.ts';
import { besideKeys } from '../model/queue-tags.ts';
import { invalidValue } from '../model/sqs-error.ts';
import { type ActionCall, permittedName } from './action-call.ts';

/** Changes only what the call names. A `RateLimit` of 0 ends the limit. */
export async function regulateQueue(call: ActionCall): Promise<undefined> {
  const { input, member } = call;
  const name = permittedName(call, 'readwrite');
  const paused = input.text('IsPaused');
  if (paused !== undefined && paused !== 'true' && paused !== 'false')
    throw invalidValue('IsPaused', paused, 'Must be true or false');
  const count = input.whole('RateLimit', RATE_LIMIT.count);
  const perMs = input.whole('RateLimitPeriodMs', RATE_LIMIT.perMs) ?? 1000;
  member.broker.demandJobs();
  await member.broker.change(name, (queue) => {
    const { definition } = queue;
    if (count && definition.groups.length - inletsOf(definition).length > 1)
      throw invalidValue('RateLimit', count, 'Only a queue of one part can have a rate limit');
    const isPaused = paused === undefined ? definition.gate?.isPaused === true : paused === 'true';
    const limit = count === undefined ? definition.gate?.limit : count === 0 ? undefined : { count, perMs };
    return { ...definition, gate: isPaused || limit ? { isPaused, limit } : undefined };
  });
}

/** For a worker that needs `withKeys` after a sender has made the queue without. */
export async function moveQueueToKeys(call: ActionCall): Promise<undefined> {
  const { broker } = call.member;
  const name = permittedName(call, 'readwrite');
  broker.demandJobs();
  await broker.change(name, ({ definition }) => {
    const { groups, tags } = definition;
    return { ...definition, groups: [...new Set([0, ...groups])], tags: besideKeys(tags) };
  });
}
