/** Synod's own actions that decide where and how fast a queue is worked on: RegulateQueue and MoveQueueToKeys. */
import { IN_FLIGHT_MAX } from '@synod/coordination/queues/limits.ts';
import { RATE_LIMIT } from '../model/limits.ts';
import { inletsOf } from '../model/queue-definition.ts';
import { besideKeys } from '../model/queue-tags.ts';
import { invalidValue } from '../model/sqs-error.ts';
import { type ActionCall, permittedName } from './action-call.ts';

/** Changes only what the call names. A `RateLimit` or a `Concurrency` of 0 ends that limit. */
export async function regulateQueue(call: ActionCall): Promise<object> {
  const { input, member } = call;
  const name = permittedName(call, 'readwrite');
  const paused = input.text('IsPaused');
  if (paused !== undefined && paused !== 'true' && paused !== 'false')
    throw invalidValue('IsPaused', paused, 'Must be true or false');
  const count = input.whole('RateLimit', RATE_LIMIT.count);
  const perMs = input.whole('RateLimitPeriodMs', RATE_LIMIT.perMs) ?? 1000;
  const concurrency = input.whole('Concurrency', { min: 0, max: IN_FLIGHT_MAX });
  member.broker.demandJobs();
  if (concurrency) await member.broker.demandJobRules('A limit of running jobs');
  await member.broker.change(name, (queue) => {
    const { definition } = queue;
    if (definition.groups.length - inletsOf(definition).length > 1) {
      if (count) throw invalidValue('RateLimit', count, 'Only a queue of one part can have a rate limit');
      if (concurrency)
        throw invalidValue(
          'Concurrency',
          concurrency,
          'Only a queue of one part can have a limit of running jobs',
        );
    }
    const isPaused = paused === undefined ? definition.gate?.isPaused === true : paused === 'true';
    const limit = count === undefined ? definition.gate?.limit : count === 0 ? undefined : { count, perMs };
    const runningMax = concurrency ?? definition.gate?.runningMax;
    const gate = { isPaused, limit, ...(runningMax && { runningMax }) };
    return { ...definition, gate: isPaused || limit || runningMax ? gate : undefined };
  });
  // An earlier release ignores the parameter, and does not repeat it.
  return { Concurrency: concurrency };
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
