/** `synod topic create|list|subscribe|unsubscribe|publish|delete`. */
import { buffer } from 'node:stream/consumers';
import { queueArn } from '@synod/client/queue-messages.ts';
import {
  type DescribedTopic,
  publishInput,
  subscribeInput,
  topicInput,
} from '@synod/client/topic-messages.ts';
import { textOfFile } from '@synod/network/files/file-text.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, numberFlag, textFlag } from '../../../terminal/commands/flags.ts';
import { columns, firstWord, type OwnContext, report } from '../../../terminal/commands/own-commands.ts';
import { callQueues } from './queue-call.ts';

const NAME = 'the name of a topic';

export const topicCreate = clientCommand({
  usage: '<name>',
  description: 'A name that ends with .fifo keeps the messages of each group in order.',
  flags: {},
  examples: ['synod topic create orders'],
  async run(context) {
    const name = firstWord(context, NAME);
    return report(context, await callQueues(context, 'CreateTopic', topicInput(name)), [
      `Topic ${name} created`,
    ]);
  },
});

export const topicList = clientCommand({
  usage: '[prefix]',
  description: 'Shows a row for each subscription.',
  flags: {},
  examples: ['synod topic list', 'synod topic list orders -w json'],
  async run(context) {
    const prefix = firstWord(context, 'at most one prefix', { min: 0 });
    const all = await callQueues<{ Topics: DescribedTopic[] }>(context, 'DescribeTopics', {});
    const Topics = all.Topics.filter(({ Name }) => Name.startsWith(prefix));
    return report(
      context,
      { Topics },
      columns(context, ['Topic', 'Queue', 'Form', 'Filter'], Topics.flatMap(rowsOf)),
    );
  },
});

export const topicSubscribe = clientCommand({
  usage: '[options] <topic> <queue>',
  description: 'Both must exist. Replaces the options of an earlier subscription of the queue.',
  flags: {
    filter: textFlag('a filter policy in JSON, for the body'),
    'on-attributes': booleanFlag('the filter looks at the attributes, not at the body'),
    envelope: booleanFlag('deliver the notification of Amazon SNS, which has the message inside'),
  },
  examples: [
    'synod topic subscribe orders mail',
    `synod topic subscribe orders audit --filter '{"kind":["paid"]}'`,
  ],
  async run(context) {
    const { filter: policy, 'on-attributes': onAttributes, envelope } = context.flags;
    const [TopicArn, queue] = topicAndQueue(context);
    const input = { TopicArn, ...subscribeInput(queue, { policy, onAttributes, isRaw: !envelope }) };
    return report(context, await callQueues(context, 'Subscribe', input), [
      `Queue ${queue} subscribed to ${TopicArn}`,
    ]);
  },
});

export const topicUnsubscribe = clientCommand({
  usage: '<topic> <queue>',
  description: 'The queue keeps the messages that it has.',
  flags: {},
  examples: ['synod topic unsubscribe orders mail'],
  async run(context) {
    const [TopicArn, queue] = topicAndQueue(context);
    // The call succeeds also without a subscription, but here that is likely a misspelled name.
    const { Subscriptions } = await callQueues<DescribedTopic>(context, 'DescribeTopic', { TopicArn });
    if (!Subscriptions.some(({ Queue }) => Queue === queue))
      throw badArguments(`the queue ${queue} is not subscribed to ${TopicArn}: see \`synod topic list\``);
    const output = await callQueues(context, 'Unsubscribe', { TopicArn, Endpoint: queueArn(queue) });
    return report(context, output, [`Queue ${queue} unsubscribed from ${TopicArn}`]);
  },
});

export const topicPublish = clientCommand({
  usage: '[options] <name> [body] [attribute=value ...]',
  description: 'Without a body, reads it from standard input. Prints the id of the message.',
  flags: {
    priority: numberFlag('0 to 9; in each queue, higher ones are received first'),
    group: textFlag('the message group'),
    'deduplication-id': textFlag('a FIFO topic takes each id once in five minutes'),
  },
  examples: [`synod topic publish orders '{"kind":"paid"}'`, 'synod topic publish orders hello region=eu'],
  async run(context) {
    const { flags, words, terminal } = context;
    const TopicArn = firstWord(context, NAME, { max: Number.POSITIVE_INFINITY });
    const pairs = words.slice(2).map((word) => {
      const pair = /^([^=]+)=(.*)$/s.exec(word);
      if (pair === null) throw badArguments(`${JSON.stringify(word)} is no attribute such as region=eu`);
      return pair.slice(1);
    });
    const body = words[1] ?? textOfFile(await buffer(terminal.stdin));
    if (body === undefined)
      throw badArguments('a message is text: encode other data, for example with base64');
    const input = publishInput(TopicArn, body, {
      attributes: Object.fromEntries(pairs),
      deduplicationId: flags['deduplication-id'] || undefined,
      group: flags.group || undefined,
      priority: flags.priority || undefined,
    });
    const output = await callQueues<{ MessageId: string }>(context, 'Publish', { TopicArn, ...input });
    return report(context, output, [output.MessageId]);
  },
});

export const topicDelete = clientCommand({
  usage: '<name>',
  description: 'Its queues stay, and still get what was published.',
  flags: {},
  examples: ['synod topic delete orders'],
  async run(context) {
    const TopicArn = firstWord(context, NAME);
    // Deleting succeeds also without a topic.
    await callQueues(context, 'DescribeTopic', { TopicArn });
    return report(context, await callQueues(context, 'DeleteTopic', { TopicArn }), [
      `Topic ${TopicArn} deleted`,
    ]);
  },
});

function topicAndQueue(context: OwnContext): [topic: string, queue: string] {
  return [firstWord(context, 'the names of a topic and a queue', { min: 2, max: 2 }), context.words[1] ?? ''];
}

function rowsOf({ Name, Subscriptions }: DescribedTopic): string[][] {
  if (Subscriptions.length === 0) return [[Name, '', '', '']];
  return Subscriptions.map(({ Queue, QueueExists, IsRaw, FilterPolicy, FilterPolicyScope }) => [
    Name,
    QueueExists ? Queue : `${Queue} (deleted)`,
    IsRaw ? 'raw' : 'envelope',
    FilterPolicy === undefined
      ? ''
      : `${FilterPolicyScope === 'MessageBody' ? 'body' : 'attributes'} ${FilterPolicy}`,
  ]);
}
