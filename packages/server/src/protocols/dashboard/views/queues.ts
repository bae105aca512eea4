/** Queues and their first messages. The queues' own actions answer, and check the visitor's rights. */
import type { ShownMessage, ShownQueue, ShownRows } from '@synod/dashboard/api/calls.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { OwnCallError, type OwnCalls } from '../../own-calls.ts';
import { INNER_ROWS_MAX, MESSAGE_CHARACTERS_MAX, ROWS_MAX } from '../calls/limits.ts';
import type { PageCall } from '../calls/page-call.ts';
import { PageRefusal } from '../calls/page-refusal.ts';
import { firstRows } from '../calls/shown-values.ts';

interface Peeked {
  readonly MessageId: string;
  readonly Status: ShownMessage['status'];
  readonly Body: string;
  readonly Attributes: { readonly SentTimestamp: string; readonly ApproximateReceiveCount: string };
}

export async function listQueues(call: PageCall, calls: OwnCalls): Promise<ShownRows<ShownQueue>> {
  const input = { QueueNamePrefix: call.fields.text('filter') };
  const { Queues } = (await ask(call, calls, 'DescribeQueues', input)) as { Queues: ShownQueue[] };
  return firstRows(Queues, ROWS_MAX);
}

export async function peekAtQueue(call: PageCall, calls: OwnCalls): Promise<ShownMessage[]> {
  const input = { QueueUrl: call.fields.text('queue'), MaxResults: INNER_ROWS_MAX };
  const { Messages } = (await ask(call, calls, 'PeekMessages', input)) as { Messages: Peeked[] };
  return Messages.map(({ MessageId, Status, Body, Attributes }) => ({
    id: MessageId,
    status: Status,
    sentUnixMs: Number(Attributes.SentTimestamp),
    receiveCount: Number(Attributes.ApproximateReceiveCount),
    body: Body.length > MESSAGE_CHARACTERS_MAX ? `${Body.slice(0, MESSAGE_CHARACTERS_MAX)} …` : Body,
  }));
}

async function ask({ visitor }: PageCall, calls: OwnCalls, action: string, input: object): Promise<object> {
  try {
    return await calls.call({ service: 'queues', action, input, caller: visitor.caller });
  } catch (error) {
    if (!(error instanceof OwnCallError)) throw error;
    if (error.status === STATUS.permissionDenied) throw new PageRefusal(403, error.message);
    throw new PageRefusal(error.status === STATUS.unavailable ? 503 : 400, error.message);
  }
}
