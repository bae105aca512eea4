/** `synod queue create|list|get|set|redrive|purge|delete`. */

import { type DescribedQueue, queueArn, redrivePolicy } from '@synod/client/queue-messages.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import {
  type ClientCommand,
  type CommandContext,
  clientCommand,
} from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, numberFlag, textFlag } from '../../../terminal/commands/flags.ts';
import { columns, firstWord, report } from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../../terminal/process/exit-codes.ts';
import { callQueues } from './queue-call.ts';

const NAME = 'the name of a queue';
const ANY_MORE = { max: Number.POSITIVE_INFINITY };
const PROGRESS_INTERVAL_MS = 200;
const DEAD_LETTER_FLAGS = {
  'dead-letter-queue': textFlag('an existing queue for messages that fail too often'),
  attempts: numberFlag('receives of a message before it goes to --dead-letter-queue'),
};

interface ListedTask {
  readonly Status: string;
  readonly ApproximateNumberOfMessagesMoved: number;
  readonly FailureReason?: string;
}

export const queueCreate = clientCommand({
  usage: '[options] <name> [attribute=value ...]',
  description: 'A name that ends with .fifo keeps the messages of each group in order.',
  flags: {
    ...DEAD_LETTER_FLAGS,
    'with-keys': booleanFlag('let one transaction delete a message and write keys'),
    parts: numberFlag('spread the queue over this many replicated logs'),
  },
  examples: [
    'synod queue create mail VisibilityTimeout=120',
    'synod queue create mail --attempts 5 --dead-letter-queue mail-dead',
  ],
  async run(context) {
    const { flags } = context;
    const QueueName = firstWord(context, NAME, ANY_MORE);
    const Attributes = { FifoQueue: QueueName.endsWith('.fifo') || undefined, ...attributesOf(context) };
    const tags = {
      'synod:group': flags['with-keys'] ? 0 : undefined,
      'synod:parts': flags.parts || undefined,
    };
    return report(context, await callQueues(context, 'CreateQueue', { QueueName, Attributes, tags }), [
      `Queue ${QueueName} created`,
    ]);
  },
});

export const queueSet = clientCommand({
  usage: '[options] <name> [attribute=value ...]',
  description: '',
  flags: DEAD_LETTER_FLAGS,
  examples: ['synod queue set mail MessageRetentionPeriod=1209600'],
  async run(context) {
    const input = { QueueUrl: firstWord(context, NAME, ANY_MORE), Attributes: attributesOf(context) };
    if (Object.keys(input.Attributes).length === 0)
      throw badArguments('this command needs an attribute to change');
    return report(context, await callQueues(context, 'SetQueueAttributes', input), [
      `Queue ${input.QueueUrl} changed`,
    ]);
  },
});

export const queueGet = clientCommand({
  usage: '<name>',
  description: '',
  flags: {},
  examples: ['synod queue get mail'],
  async run(context) {
    const output = await callQueues<{ Attributes: object }>(context, 'GetQueueAttributes', {
      QueueUrl: firstWord(context, NAME),
      AttributeNames: ['All'],
    });
    return report(
      context,
      output,
      columns(context, ['Attribute', 'Value'], Object.entries(output.Attributes)),
    );
  },
});

export const queueList = clientCommand({
  usage: '[prefix]',
  description: '',
  flags: {},
  examples: ['synod queue list', 'synod queue list mail -w json'],
  async run(context) {
    const QueueNamePrefix = firstWord(context, 'at most one prefix', { min: 0 });
    const output = await callQueues<{ Queues: DescribedQueue[] }>(context, 'DescribeQueues', {
      QueueNamePrefix,
    });
    const rows = output.Queues.map((queue) => {
      const { Name, Ready, InFlight, Delayed, OldestAgeMs, Groups, DeadLetterQueue = '' } = queue;
      const oldest = `${Math.round(OldestAgeMs / 1000)}s`;
      return [Name, Ready, InFlight, Delayed, oldest, Groups, DeadLetterQueue, notesOf(queue)].map(String);
    });
    const titles = ['Name', 'Ready', 'In flight', 'Delayed', 'Oldest', 'Groups', 'Dead letters', 'Notes'];
    return report(context, output, columns(context, titles, rows));
  },
});

export const queueRedrive = clientCommand({
  usage: '[options] <dead-letter queue>',
  description: 'Waits until the messages have moved. The cluster goes on if the command is stopped.',
  flags: {
    to: textFlag('move them to this queue, not back to their sources'),
    rate: numberFlag('messages a second, at most 500'),
  },
  examples: ['synod queue redrive mail-dead', 'synod queue redrive mail-dead --to mail --rate 10'],
  async run(context) {
    const { flags, terminal } = context;
    const SourceArn = queueArn(firstWord(context, NAME));
    await callQueues(context, 'StartMessageMoveTask', {
      SourceArn,
      DestinationArn: flags.to && queueArn(flags.to),
      MaxNumberOfMessagesPerSecond: flags.rate || undefined,
    });
    const look = async () => {
      const [task] = (
        await callQueues<{ Results: [ListedTask] }>(context, 'ListMessageMoveTasks', { SourceArn })
      ).Results;
      const moved = `Messages moved: ${task.ApproximateNumberOfMessagesMoved}`;
      if (task.Status === 'COMPLETED') return report(context, task, [moved]);
      if (task.Status !== 'RUNNING')
        throw new CommandFailure(
          EXIT_FAILED,
          `the move ended early (${task.FailureReason ?? task.Status}); --to names a queue for the rest. ${moved}`,
        );
      terminal.progress(moved);
      return undefined;
    };
    return await pollUntil(look, { everyMs: PROGRESS_INTERVAL_MS });
  },
});

export const queuePurge = removal('purge', 'PurgeQueue');
export const queueDelete = removal('delete', 'DeleteQueue');

function removal(verb: 'purge' | 'delete', action: string): ClientCommand {
  return clientCommand({
    usage: '<name>',
    description: 'Also deletes the messages that are delayed or in flight.',
    flags: {},
    examples: [`synod queue ${verb} mail`],
    async run(context) {
      const QueueUrl = firstWord(context, NAME);
      return report(context, await callQueues(context, action, { QueueUrl }), [`Queue ${QueueUrl} ${verb}d`]);
    },
  });
}

function notesOf({ Failed, IsPaused, RateLimit, Concurrency }: DescribedQueue): string {
  const limit = RateLimit && `at most ${RateLimit.Count} in ${RateLimit.PeriodMs / 1000}s`;
  const running = Concurrency && `at most ${Concurrency} running`;
  return [Failed > 0 && `${Failed} failed`, IsPaused && 'paused', limit, running].filter(Boolean).join(', ');
}

function attributesOf({ words, flags }: CommandContext<typeof DEAD_LETTER_FLAGS>): Record<string, string> {
  const pairs = words.slice(1).map((word) => {
    const at = word.indexOf('=');
    if (at < 1) throw badArguments(`${JSON.stringify(word)} is no attribute such as VisibilityTimeout=60`);
    return [word.slice(0, at), word.slice(at + 1)];
  });
  const { attempts, 'dead-letter-queue': target } = flags;
  if ((attempts === 0) !== (target === ''))
    throw badArguments('--attempts and --dead-letter-queue need each other');
  if (target !== '') pairs.push(['RedrivePolicy', redrivePolicy(target, attempts)]);
  return Object.fromEntries(pairs);
}
