/** What admission needs to know of a write to a queue, before its input is checked. */
import { entrancesOf } from '../model/queue-definition.ts';
import { nameIfUrl } from '../model/queue-names.ts';
import type { ActionCall, QueueMember } from './action-call.ts';

interface SentInput {
  readonly Input?: SentInput | null;
  readonly MessageBody?: unknown;
}

/** The groups that take new messages for the input's queue. Undefined: it names no known queue. */
export function groupsOf({ broker }: QueueMember, input: unknown): readonly number[] | undefined {
  const queue = broker.named(nameIfUrl(Object(input).QueueUrl) ?? '');
  return queue && entrancesOf(queue.definition);
}

/** Waits until the window has room for a send of the library, or for a batch or burst of them. */
export async function payForSends({ work, member }: ActionCall, input: unknown): Promise<void> {
  const { Calls, Entries } = Object(input);
  const sends: unknown[] = [Calls ?? Entries ?? input].flat();
  const bytesOf = ({ Input, MessageBody = Input?.MessageBody }: SentInput): number =>
    typeof MessageBody === 'string' ? MessageBody.length : 0;
  const bytes = sends.reduce<number>((sum, send) => sum + bytesOf(Object(send)), 0);
  await work?.writeTurn(bytes, sends.length, groupsOf(member, input));
}
