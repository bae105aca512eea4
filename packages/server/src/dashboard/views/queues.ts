/** Queues and their first messages. The queues' own actions answer, and check the visitor's rights. */
import type { ShownMessage, ShownQueue, ShownRows } from '@synod/dashboard/api/calls.ts';
import { INNER_ROWS_MAX, ROWS_MAX } from '../calls/limits.ts';
import type { OwnAction } from '../calls/own-action.ts';
import type { PageCall } from '../calls/page-call.ts';
import { firstRows, shortened } from '../calls/shown-values.ts';

interface Peeked {
  readonly MessageId: string;
  readonly Status: ShownMessage['status'];
  readonly Body: string;
  readonly Attributes: { readonly SentTimestamp: string; readonly ApproximateReceiveCount: string };
}

export async function listQueues(call: PageCall, ask: OwnAction): Promise<ShownRows<ShownQueue>> {
  const input = { QueueNamePrefix: call.fields.text('filter') };
  const { Queues } = await ask<{ Queues: ShownQueue[] }>(call, 'DescribeQueues', input);
  return firstRows(Queues, ROWS_MAX);
}

export async function peekAtQueue(call: PageCall, ask: OwnAction): Promise<ShownMessage[]> {
  const input = { QueueUrl: call.fields.text('queue'), MaxResults: INNER_ROWS_MAX };
  const { Messages } = await ask<{ Messages: Peeked[] }>(call, 'PeekMessages', input);
  return Messages.map(({ MessageId, Status, Body, Attributes }) => ({
    id: MessageId,
    status: Status,
    sentUnixMs: Number(Attributes.SentTimestamp),
    receiveCount: Number(Attributes.ApproximateReceiveCount),
    body: shortened(Body),
  }));
}
