/** What admission needs to know of a write to a queue, before its input is checked. */
import { JOBS_A_SEND_MAX } from '@synod/client/queue-messages.ts';
import { entrancesOf } from '../model/queue-definition.ts';
import { nameIfUrl } from '../model/queue-names.ts';
import { invalidValue } from '../model/sqs-error.ts';
import type { ActionCall, QueueMember } from './action-call.ts';

/** The groups that take new messages for the input's queue. Undefined: it names no known queue. */
export function groupsOf({ broker }: QueueMember, input: unknown): readonly number[] | undefined {
  const queue = broker.named(nameIfUrl(Object(input).QueueUrl) ?? '');
  return queue && entrancesOf(queue.definition);
}

/** Waits until the window has room for a send of the library, or for a batch or burst of them. */
export async function payForSends({ work, member }: ActionCall, input: unknown): Promise<void> {
  const { Calls } = Object(input);
  const inputs: unknown[] = Array.isArray(Calls) ? Calls.map((call) => Object(call).Input) : [input];
  const sends: unknown[] = inputs.flatMap((one) => Object(one).Entries ?? one);
  if (Calls !== undefined && sends.length > JOBS_A_SEND_MAX)
    throw invalidValue('Calls', `with ${sends.length} jobs`, `Must have at most ${JOBS_A_SEND_MAX} jobs`);
  const bytesOf = ({ MessageBody }: { readonly MessageBody?: unknown }): number =>
    typeof MessageBody === 'string' ? MessageBody.length : 0;
  const bytes = sends.reduce<number>((sum, send) => sum + bytesOf(Object(send)), 0);
  await work?.writeTurn(bytes, sends.length, groupsOf(member, input));
}
