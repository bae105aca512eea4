/** Synod's own actions that carry several calls of one action for one queue. Each call runs as if it had come alone. */
import { BURST_CALLS_MAX, type BurstOutput } from '@synod/client/queue-messages.ts';
import { RequestParameters } from '../model/parameters.ts';
import { invalidValue, SqsError } from '../model/sqs-error.ts';
import type { ActionCall, QueueAction } from './action-call.ts';

export async function runBurst(burst: ActionCall, action: QueueAction): Promise<BurstOutput> {
  const QueueUrl = burst.input.requiredText('QueueUrl');
  const given = burst.input.list('Calls');
  if (given.length > BURST_CALLS_MAX)
    throw invalidValue('Calls', `of ${given.length} calls`, `Must have at most ${BURST_CALLS_MAX}`);
  const calls = given.map((call) => ({
    ...burst,
    invocation: new RequestParameters(call, 'Calls').text('Invocation'),
    // The audit log names the burst's queue, so a call cannot choose another.
    input: new RequestParameters({ ...(call as { Input?: object }).Input, QueueUrl }, 'Input'),
  }));
  const outcomes = await Promise.allSettled(calls.map(action));
  const isAnyDone = outcomes.some(({ status }) => status === 'fulfilled');
  return {
    Outputs: outcomes.map((outcome) => {
      if (outcome.status === 'fulfilled') return outcome.value ?? {};
      if (isAnyDone && outcome.reason instanceof SqsError && outcome.reason.fault === 'Sender') return null;
      throw outcome.reason;
    }),
  };
}
