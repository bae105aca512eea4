/** Queues and their first messages. The queues' own actions answer, and check the visitor's rights. */

import type { ShownMessage, ShownQueue, ShownRows } from '@synod/dashboard/api/calls.ts';
import type { DashboardPart } from '../../contract/capability.ts';
import { INNER_ROWS_MAX, ROWS_MAX } from '../../dashboard/calls/limits.ts';
import { actionsOf, type OwnAction } from '../../dashboard/calls/own-action.ts';
import type { PageCall, PageCallTable } from '../../dashboard/calls/page-call.ts';
import { firstRows, shortened } from '../../dashboard/calls/shown-values.ts';
import type { Host } from '../../host/host.ts';

interface Peeked {
  readonly MessageId: string;
  readonly Status: ShownMessage['status'];
  readonly Body: string;
  readonly Attributes: { readonly SentTimestamp: string; readonly ApproximateReceiveCount: string };
}

export function dashboardPart(host: Host): DashboardPart {
  const ask = actionsOf(host.calls, 'queues');
  const calls = {
    queues: (call) => listQueues(call, ask),
    messages: (call) => peekAtQueue(call, ask),
  } satisfies PageCallTable;
  return { calls };
}

async function listQueues(call: PageCall, ask: OwnAction): Promise<ShownRows<ShownQueue>> {
  const input = { QueueNamePrefix: call.fields.text('filter') };
  const { Queues } = await ask<{ Queues: ShownQueue[] }>(call, 'DescribeQueues', input);
  return firstRows(Queues, ROWS_MAX);
}

async function peekAtQueue(call: PageCall, ask: OwnAction): Promise<ShownMessage[]> {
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
