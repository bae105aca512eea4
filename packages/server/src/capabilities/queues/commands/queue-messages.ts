/** `synod queue send|receive|ack|peek`. */

import { buffer } from 'node:stream/consumers';
import { ALL_ATTRIBUTES, type AnsweredMessage, sendInput } from '@synod/client/queue-messages.ts';
import { textOfFile } from '@synod/network/files/file-text.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, durationFlag, numberFlag, textFlag } from '../../../terminal/commands/flags.ts';
import { columns, firstWord, report } from '../../../terminal/commands/own-commands.ts';
import { EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { callQueues, oneLine } from './queue-call.ts';

/** Characters of a body in a column. */
const SHOWN_BODY_LENGTH = 60;

export const queueSend = clientCommand({
  usage: '[options] <name> [body]',
  description: 'Without a body, reads it from standard input. Prints the id of the job or the message.',
  flags: {
    id: textFlag('makes it a job: another send with this id has no effect'),
    delay: durationFlag('how long the message stays hidden', { default: 0 }),
    priority: numberFlag('0 to 9; higher ones are received first'),
    group: textFlag('the message group'),
    'deduplication-id': textFlag('a FIFO queue takes each id once in five minutes'),
  },
  examples: ['synod queue send mail hello', 'synod queue send mail --delay 2h < letter.json'],
  async run(context) {
    const { flags, words, terminal } = context;
    const QueueUrl = firstWord(context, 'the name of a queue and one body', { max: 2 });
    const body = words[1] ?? textOfFile(await buffer(terminal.stdin));
    if (body === undefined)
      throw badArguments('a message is text in UTF-8 or UTF-16: encode other data, for example with base64');
    const input = sendInput(QueueUrl, body, {
      delayMs: flags.delay || undefined,
      priority: flags.priority || undefined,
      group: flags.group || undefined,
      deduplicationId: flags['deduplication-id'] || undefined,
    });
    const Id = flags.id || undefined;
    const output = await callQueues<{ MessageId: string }>(context, Id ? 'SendJob' : 'SendMessage', {
      QueueUrl,
      Id,
      ...input,
    });
    return report(context, output, [Id ?? output.MessageId]);
  },
});

export const queueReceive = clientCommand({
  usage: '[options] <name>',
  description: 'Prints the receipt handle and the body of each. Without `queue ack` a message comes back.',
  flags: {
    limit: numberFlag('how many messages, at most 10', { default: 1 }),
    wait: durationFlag('how long to wait for one, at most 20s', { default: 0 }),
    ack: booleanFlag('print only the bodies, then delete the messages'),
  },
  examples: ['synod queue receive mail', 'synod queue receive mail --wait 20s --ack'],
  async run(context) {
    const { limit, wait, ack } = context.flags;
    const QueueUrl = firstWord(context, 'the name of a queue');
    const input = {
      QueueUrl,
      MaxNumberOfMessages: limit,
      WaitTimeSeconds: Math.ceil(wait / 1000),
      ...ALL_ATTRIBUTES,
    };
    const { Messages = [] } = await callQueues<{ Messages?: AnsweredMessage[] }>(
      context,
      'ReceiveMessage',
      input,
      wait,
    );
    report(
      context,
      { Messages },
      Messages.flatMap(({ ReceiptHandle, Body }) => (ack ? [Body] : [ReceiptHandle, Body])),
    );
    if (ack)
      for (const { ReceiptHandle } of Messages)
        await callQueues(context, 'DeleteMessage', { QueueUrl, ReceiptHandle });
    return EXIT_OK;
  },
});

export const queueAck = clientCommand({
  usage: '<name> <receipt handle>',
  description: '',
  flags: {},
  examples: ['synod queue ack mail r1.1.1.7.52.1k3vx0a'],
  async run(context) {
    const QueueUrl = firstWord(context, 'the name of a queue and a receipt handle', { min: 2, max: 2 });
    return report(
      context,
      await callQueues(context, 'DeleteMessage', { QueueUrl, ReceiptHandle: context.words[1] }),
      ['OK'],
    );
  },
});

export const queuePeek = clientCommand({
  usage: '[options] <name>',
  description: 'Oldest first. With -w json, shows whole bodies and all attributes.',
  flags: { limit: numberFlag('how many messages, at most 1000', { default: 10 }) },
  examples: ['synod queue peek mail-dead', 'synod queue peek mail --limit 100 -w json'],
  async run(context) {
    const QueueUrl = firstWord(context, 'the name of a queue');
    const Messages: AnsweredMessage[] = [];
    let page: { Messages: AnsweredMessage[]; NextToken?: string } = { Messages };
    do {
      page = await callQueues(context, 'PeekMessages', {
        QueueUrl,
        MaxResults: context.flags.limit - Messages.length,
        NextToken: page.NextToken,
      });
      Messages.push(...page.Messages);
    } while (page.NextToken !== undefined && Messages.length < context.flags.limit);
    const rows = Messages.map(({ MessageId, Status, Attributes, Body }) => [
      MessageId,
      Status,
      Attributes.ApproximateReceiveCount,
      shortened(Body),
    ]);
    return report(context, { Messages }, columns(context, ['ID', 'Status', 'Receives', 'Body'], rows));
  },
});

function shortened(body: string): string {
  const start = oneLine(body.slice(0, SHOWN_BODY_LENGTH));
  return body.length > SHOWN_BODY_LENGTH ? `${start}…` : start;
}
