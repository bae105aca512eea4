/** Inputs and outputs of the calls for queues, which are those of Amazon SQS. */

export interface AnsweredMessage {
  readonly MessageId: string;
  readonly Body: string;
  /** Only after a receive. */
  readonly ReceiptHandle: string;
  /** Only after a peek. */
  readonly Status: 'delayed' | 'ready' | 'inFlight';
  readonly Attributes: {
    readonly SentTimestamp: string;
    readonly ApproximateReceiveCount: string;
    readonly MessageGroupId?: string;
    readonly SynodFence?: string;
  };
  readonly MessageAttributes?: Readonly<
    Record<string, { readonly StringValue?: string; readonly BinaryValue?: string }>
  >;
}

/** What a receive asks for to get all fields of AnsweredMessage. */
export const ALL_ATTRIBUTES = {
  AttributeNames: ['All', 'SynodFence'],
  MessageAttributeNames: ['All'],
} as const;

export interface SendChoices {
  readonly delayMs?: number | undefined;
  readonly priority?: number | undefined;
  readonly group?: string | undefined;
  readonly deduplicationId?: string | undefined;
  readonly attributes?: Readonly<Record<string, string>> | undefined;
}

/** In a FIFO queue, a message without ids joins the group `default` and is no duplicate. */
export function sendInput(
  queue: string,
  body: string,
  { delayMs, priority, group, deduplicationId, attributes = {} }: SendChoices,
): object {
  const isFifo = queue.endsWith('.fifo');
  const pairs = Object.entries(attributes).map(([name, StringValue]) => [
    name,
    { DataType: 'String', StringValue },
  ]);
  if (priority !== undefined)
    pairs.push(['synod.priority', { DataType: 'Number', StringValue: String(priority) }]);
  return {
    MessageBody: body,
    MessageAttributes: Object.fromEntries(pairs),
    MessageGroupId: group ?? (isFifo ? 'default' : undefined),
    MessageDeduplicationId: deduplicationId ?? (isFifo ? crypto.randomUUID() : undefined),
    SynodDelayMs: delayMs === undefined ? undefined : Math.ceil(delayMs),
  };
}

/** A member reads only the name. */
export function queueArn(name: string): string {
  return `arn:aws:sqs:us-east-1:000000000000:${name}`;
}

export function redrivePolicy(deadLetterQueue: string, attempts: number): string {
  return JSON.stringify({ deadLetterTargetArn: queueArn(deadLetterQueue), maxReceiveCount: attempts });
}
