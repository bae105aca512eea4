/** `synod queue send|set-recurring|receive|ack|peek`. */

import { buffer } from 'node:stream/consumers';
import {
  ALL_ATTRIBUTES,
  type AnsweredMessage,
  type JobRulesInput,
  type SentJob,
  sendInput,
} from '@synod/client/queue-messages.ts';
import { textOfFile } from '@synod/network/files/file-text.ts';
import { type CommandContext, clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import {
  booleanFlag,
  durationFlag,
  numberFlag,
  readValue,
  secondsFlag,
  textFlag,
} from '../../../terminal/commands/flags.ts';
import { columns, firstWord, report } from '../../../terminal/commands/own-commands.ts';
import { EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { callQueues, isTooNew, shortened } from './queue-call.ts';

const RULE_FLAGS = {
  attempts: numberFlag('attempts before the job goes to the dead-letter queue, which must exist'),
  backoff: textFlag('the delay after each failed attempt, such as 10s,5m; the last one repeats', {
    isList: true,
  }),
  'job-timeout': secondsFlag('an attempt fails after this time'),
};

export const queueSend = clientCommand({
  usage: '[options] <name> [body]',
  description: 'Without a body, reads it from standard input. Prints the id of the job or the message.',
  flags: {
    id: textFlag('makes it a job: another send with this id has no effect'),
    replace: booleanFlag('take the place of the job with this --id'),
    delay: durationFlag('how long the message stays hidden', { default: 0 }),
    priority: numberFlag('0 to 9; higher ones are received first'),
    group: textFlag('the message group'),
    'deduplication-id': textFlag('a FIFO queue takes each id once in five minutes'),
    ...RULE_FLAGS,
  },
  examples: [
    'synod queue send mail hello',
    'synod queue send mail --delay 2h < letter.json',
    'synod queue send mail hello --id order-17 --replace --attempts 3 --backoff 10s,5m',
  ],
  async run(context) {
    const { flags, words, terminal } = context;
    const QueueUrl = firstWord(context, 'the name of a queue and one body', { max: 2 });
    if (flags.replace && !flags.id) throw badArguments('--replace needs the --id of the job to replace');
    const Rules = rulesOf(context);
    const input = sendInput(QueueUrl, words[1] ?? (await bodyOfInput(context)), {
      delayMs: flags.delay || undefined,
      priority: flags.priority || undefined,
      group: flags.group || undefined,
      deduplicationId: flags['deduplication-id'] || undefined,
    });
    const Id = flags.id || undefined;
    const hasNewOption = flags.replace || Rules !== undefined;
    // Only SendJobs tells of a duplicate. An earlier release lacks it.
    if (hasNewOption || Id)
      try {
        const Entries = [{ ...input, Id, Replace: flags.replace, Rules }];
        const [job] = (await callQueues<{ Jobs: [SentJob] }>(context, 'SendJobs', { QueueUrl, Entries }))
          .Jobs;
        if (job.IsDuplicate) terminal.error('Warning: this is a duplicate, so the send had no effect\n');
        return report(context, job, [Id ?? job.MessageId]);
      } catch (error) {
        if (hasNewOption || !isTooNew(error)) throw error;
      }
    const output = await callQueues<{ MessageId: string }>(context, Id ? 'SendJob' : 'SendMessage', {
      QueueUrl,
      Id,
      ...input,
    });
    return report(context, output, [Id ?? output.MessageId]);
  },
});

export const queueSetRecurring = clientCommand({
  usage: '[options] <name> <id> [body]',
  description: 'Replaces the recurring job with this id. Without a body, reads it from standard input.',
  flags: {
    pattern: textFlag('a cron pattern: minute, hour, day, month and weekday'),
    'time-zone': textFlag('the time zone of --pattern; UTC by default'),
    every: secondsFlag('a period, in place of --pattern'),
    ...RULE_FLAGS,
  },
  examples: [
    "synod queue set-recurring mail digest hello --pattern '0 3 * * *' --time-zone Europe/Berlin",
    'synod queue set-recurring mail sweep --every 1h < letter.json',
  ],
  async run(context) {
    const { flags, words } = context;
    const QueueUrl = firstWord(context, 'the name of a queue, an id and one body', { min: 2, max: 3 });
    if ((flags.pattern === '') === (flags.every === 0))
      throw badArguments('this command needs either --pattern or --every');
    if (flags['time-zone'] && !flags.pattern) throw badArguments('--time-zone needs --pattern');
    const output = await callQueues(context, 'SetRecurringJob', {
      QueueUrl,
      Id: words[1],
      Pattern: flags.pattern || undefined,
      TimeZone: flags['time-zone'] || undefined,
      EverySeconds: flags.every || undefined,
      Rules: rulesOf(context),
      ...sendInput(QueueUrl, words[2] ?? (await bodyOfInput(context)), {}),
    });
    return report(context, output, [`Recurring job ${words[1]} set`]);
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

async function bodyOfInput({ terminal }: Pick<CommandContext, 'terminal'>): Promise<string> {
  const body = textOfFile(await buffer(terminal.stdin));
  if (body === undefined)
    throw badArguments('a message is text in UTF-8 or UTF-16: encode other data, for example with base64');
  return body;
}

function rulesOf({ flags }: CommandContext<typeof RULE_FLAGS>): JobRulesInput | undefined {
  const { attempts, backoff, 'job-timeout': timeout } = flags;
  if (!attempts && !backoff && !timeout) return undefined;
  const secondsOf = (text: string): number => Number(readValue('backoff', secondsFlag(''), text));
  return {
    Attempts: attempts || undefined,
    TimeoutSeconds: timeout || undefined,
    BackoffSeconds: backoff ? backoff.split(',').map(secondsOf) : undefined,
  };
}
