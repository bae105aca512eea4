/** What the audit log says about queues and topics, at their port and in Synod's own calls. */
import type { ForeignService } from '../../../host/own-calls.ts';

export const QUEUE_AUDIT_RULES = {
  reads: /^(List|Get|Describe|Peek|Check|CancelReceive$)/,
  fields: /^(Queue(Name|Url)|(Topic|Target|Subscription|Resource|Source|Destination)Arn|Name|JobId)$/,
  wasIdle: (action, output) =>
    action === 'ReceiveMessage' && !(output() as { Messages?: unknown[] } | undefined)?.Messages?.length,
} satisfies ForeignService['audit'];
