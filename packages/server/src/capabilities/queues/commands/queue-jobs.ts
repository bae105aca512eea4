/** `synod queue job|failed|retry|remove|pause|resume|limit`. */

import type { AnsweredJob } from '@synod/client/queue-messages.ts';
import { type ClientCommand, clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, durationFlag, numberFlag } from '../../../terminal/commands/flags.ts';
import { columns, firstWord, type OwnContext, report } from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../../terminal/process/exit-codes.ts';
import { callQueues, oneLine } from './queue-call.ts';

const NAME = 'the name of a queue';

export const queueJob = clientCommand({
  usage: '<name> <id>',
  description: "The id is the sender's, or that of the message.",
  flags: {},
  examples: ['synod queue job mail order-17'],
  async run(context) {
    const QueueUrl = firstWord(context, `${NAME} and the id of a job`, { min: 2, max: 2 });
    const { Job } = await callQueues<{ Job?: AnsweredJob }>(context, 'GetJob', {
      QueueUrl,
      Id: context.words[1],
    });
    if (Job === undefined) throw unknownJob(context);
    const { State, Attempts, SentMs, Body, Progress, Result, Failures } = Job;
    const facts = Object.entries({
      State,
      Attempts,
      Sent: new Date(SentMs).toISOString(),
      Body,
      Progress,
      Result,
    });
    return report(context, Job, [
      ...facts.flatMap(([name, value]) => (value === undefined ? [] : `${name}: ${oneLine(String(value))}`)),
      ...Failures.flatMap(({ Attempt, AtMs, Error: error }) => [
        `Attempt ${Attempt} failed at ${new Date(AtMs).toISOString()}:`,
        ...error.split('\n').map((line) => `  ${oneLine(line)}`),
      ]),
    ]);
  },
});

export const queueFailed = clientCommand({
  usage: '[options] <name>',
  description: 'Oldest first, each with its last error. `queue job` shows all errors of one.',
  flags: { limit: numberFlag('how many jobs', { default: 100 }) },
  examples: ['synod queue failed mail'],
  async run(context) {
    const QueueUrl = firstWord(context, NAME);
    const found: AnsweredJob[] = [];
    let page: { Jobs: AnsweredJob[]; NextToken?: string } = { Jobs: [] };
    do {
      page = await callQueues(context, 'ListFailedJobs', { QueueUrl, NextToken: page.NextToken });
      found.push(...page.Jobs);
    } while (page.NextToken !== undefined && found.length < context.flags.limit);
    const Jobs = found.slice(0, context.flags.limit);
    const rows = Jobs.map(({ Id, Attempts, Failures }) => [
      Id,
      String(Attempts),
      oneLine(Failures.at(-1)?.Error.split('\n')[0] ?? '(no worker has told an error)'),
    ]);
    return report(context, { Jobs }, columns(context, ['ID', 'Attempts', 'Last error'], rows));
  },
});

export const queueRetry = jobChange(
  'Retry',
  'retried',
  'A dead letter gets all its attempts again. A delay or a backoff ends.',
);
export const queueRemove = jobChange('Remove', 'removed', 'Removes a job in any state, and frees its id.');
export const queuePause = pauseChange('pause', 'Sends go on, handlers finish, and messages still age.');
export const queueResume = pauseChange('resume', '');

export const queueLimit = clientCommand({
  usage: '[options] <name> <count>',
  description: 'A count of 0 ends the limit.',
  flags: { per: durationFlag('the period for which the count holds', { default: 1000 }) },
  examples: ['synod queue limit mail 100 --per 1m'],
  async run(context) {
    const QueueUrl = firstWord(context, `${NAME} and a count`, { min: 2, max: 2 });
    const input = { QueueUrl, RateLimit: context.words[1], RateLimitPeriodMs: context.flags.per };
    return report(context, await callQueues(context, 'RegulateQueue', input), [`Queue ${QueueUrl} changed`]);
  },
});

function jobChange(verb: 'Retry' | 'Remove', done: string, description: string): ClientCommand {
  return clientCommand({
    usage: '[options] <name> [id]',
    description,
    flags: { failed: booleanFlag('all dead letters of the queue, in place of one id') },
    examples: ['order-17', '--failed'].map((end) => `synod queue ${verb.toLowerCase()} mail ${end}`),
    async run(context) {
      const QueueUrl = firstWord(context, `${NAME} and the id of a job`, { max: 2 });
      const [, Id] = context.words;
      if ((Id === undefined) !== context.flags.failed)
        throw badArguments('this command needs either an id or --failed');
      const action = Id === undefined ? `${verb}FailedJobs` : `${verb}Job`;
      let Count = 0;
      let page: { Count: number; NextToken?: string } = { Count };
      do {
        page = await callQueues(context, action, { QueueUrl, Id, NextToken: page.NextToken });
        Count += page.Count;
      } while (page.NextToken !== undefined);
      if (Id !== undefined && Count === 0)
        throw unknownJob(context, verb === 'Retry' ? ' that has failed or waits for its time' : '');
      return report(context, { Count }, [`Jobs ${done}: ${Count}`]);
    },
  });
}

function pauseChange(verb: 'pause' | 'resume', description: string): ClientCommand {
  return clientCommand({
    usage: '<name>',
    description,
    flags: {},
    examples: [`synod queue ${verb} mail`],
    async run(context) {
      const input = { QueueUrl: firstWord(context, NAME), IsPaused: String(verb === 'pause') };
      return report(context, await callQueues(context, 'RegulateQueue', input), [
        `Queue ${input.QueueUrl} ${verb}d`,
      ]);
    },
  });
}

function unknownJob({ words: [queue, id] }: OwnContext, which = ''): CommandFailure {
  return new CommandFailure(
    EXIT_FAILED,
    `the queue ${queue} has no job ${id}${which}; \`synod queue failed\` and \`synod queue peek\` show ids`,
  );
}
