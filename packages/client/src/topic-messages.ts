/** Inputs and outputs of the calls for topics, which are those of Amazon SNS. */
import { queueArn, type SendChoices, sendInput } from './queue-messages.ts';

export interface DescribedTopic {
  readonly Name: string;
  readonly Group: number;
  readonly Subscriptions: readonly {
    readonly Queue: string;
    readonly QueueExists: boolean;
    readonly IsRaw: boolean;
    readonly FilterPolicy: string | undefined;
    readonly FilterPolicyScope: 'MessageAttributes' | 'MessageBody';
  }[];
}

export interface SubscribeChoices {
  /** JSON. Empty: no filter. */
  readonly policy: string;
  readonly onAttributes: boolean;
  readonly isRaw: boolean;
}

export function topicInput(Name: string): object {
  return { Name, Attributes: { FifoTopic: Name.endsWith('.fifo') } };
}

export function publishInput(topic: string, Message: string, choices: Omit<SendChoices, 'delayMs'>): object {
  return { ...sendInput(topic, '', choices), Message };
}

/** Replaces the attributes of an existing subscription. */
export function subscribeInput(queue: string, { policy, onAttributes, isRaw }: SubscribeChoices): object {
  return {
    Protocol: 'sqs',
    Endpoint: queueArn(queue),
    SynodReplace: true,
    Attributes: {
      RawMessageDelivery: isRaw,
      FilterPolicy: policy,
      FilterPolicyScope: onAttributes ? 'MessageAttributes' : 'MessageBody',
    },
  };
}
