/** `synod queue job|show-jobs|failed|show-recurring|retry|remove|unset-recurring|pause|resume|limit`. */

import { type AnsweredJob, type AnsweredRecurringJob, JOB_STATES } from '@synod/client/queue-messages.ts';
import {
  type ClientCommand,
  type CommandContext,
  clientCommand,
} from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, durationFlag, numberFlag, textFlag } from '../../../terminal/commands/flags.ts';
import { columns, firstWord, type OwnContext, report } from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../../terminal/process/exit-codes.ts';
import { callQueues, oneLine, shortened } from './queue-call.ts';

const NAME = 'the name of a queue';
const PERIOD_MS_DEFAULT = 1000;
const LIST_FLAGS = { limit: numberFlag('how many jobs', { default: 100 }) };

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
    const { State, Attempts, SentMs, Body, Progress, Result, Failures, Rules } = Job;
    const facts = Object.entries({
      State,
      Attempts,
      Sent: new Date(SentMs).toISOString(),
      'Attempts allowed': Rules?.Attempts,
      Backoff: Rules?.BackoffSeconds?.map((seconds) => `${seconds}s`),
      Timeout: Rules?.TimeoutSeconds && `${Rules.TimeoutSeconds}s`,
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

export const queueJobs = clientCommand({
  usage: '[options] <name>',
  description:
    'Only jobs with an id are kept as done or expired. With -w json, shows whole bodies and all errors.',
  flags: { state: textFlag(JOB_STATES.join(', '), { choices: JOB_STATES }), ...LIST_FLAGS },
  examples: [
    'synod queue show-jobs mail --state running',
    'synod queue show-jobs mail --state done --limit 1000 -w json',
  ],
  async run(context) {
    const State = JOB_STATES.find((state) => state === context.flags.state);
    if (State === undefined)
      throw badArguments(`this command needs --state with one of ${JOB_STATES.join(', ')}`);
    const Jobs = await firstJobs<AnsweredJob>(context, 'ListJobs', { State });
    const rows = Jobs.map(({ Id, Attempts, SentMs, Body, Result }) => [
      Id,
      String(Attempts),
      new Date(SentMs).toISOString(),
      shortened(Body ?? Result ?? ''),
    ]);
    const titles = ['ID', 'Attempts', 'Sent', State === 'done' ? 'Result' : 'Body'];
    return report(context, { Jobs }, columns(context, titles, rows));
  },
});

export const queueFailed = clientCommand({
  usage: '[options] <name>',
  description: 'Oldest first, each with its last error. `queue job` shows all errors of one.',
  flags: LIST_FLAGS,
  examples: ['synod queue failed mail'],
  async run(context) {
    const Jobs = await firstJobs<AnsweredJob>(context, 'ListFailedJobs');
    const rows = Jobs.map(({ Id, Attempts, Failures }) => [
      Id,
      String(Attempts),
      oneLine(Failures.at(-1)?.Error.split('\n')[0] ?? '(no worker has told an error)'),
    ]);
    return report(context, { Jobs }, columns(context, ['ID', 'Attempts', 'Last error'], rows));
  },
});

export const queueRecurring = clientCommand({
  usage: '[options] <name>',
  description: 'The first ones in the order of their ids.',
  flags: LIST_FLAGS,
  examples: ['synod queue show-recurring mail'],
  async run(context) {
    const Jobs = await firstJobs<AnsweredRecurringJob>(context, 'ListRecurringJobs');
    const rows = Jobs.map(({ Id, Pattern, TimeZone, EverySeconds, DueMs, Body }) => [
      Id,
      Pattern === undefined ? `every ${EverySeconds}s` : oneLine(`${Pattern} ${TimeZone}`),
      new Date(DueMs).toISOString(),
      shortened(Body),
    ]);
    return report(context, { Jobs }, columns(context, ['ID', 'Schedule', 'Due', 'Body'], rows));
  },
});

export const queueRemoveRecurring = clientCommand({
  usage: '<name> <id>',
  description: 'The jobs that it has sent stay.',
  flags: {},
  examples: ['synod queue unset-recurring mail digest'],
  async run(context) {
    const QueueUrl = firstWord(context, `${NAME} and the id of a recurring job`, { min: 2, max: 2 });
    const [, Id] = context.words;
    const output = await callQueues<{ Count: number }>(context, 'RemoveRecurringJob', { QueueUrl, Id });
    if (output.Count === 0)
      throw new CommandFailure(
        EXIT_FAILED,
        `the queue ${QueueUrl} has no recurring job ${Id}; \`synod queue show-recurring\` shows ids`,
      );
    return report(context, output, [`Recurring job ${Id} removed`]);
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
  description: 'A queue can have both limits. A count of 0 ends one.',
  flags: {
    per: durationFlag('the period for which the count holds', { default: PERIOD_MS_DEFAULT }),
    running: booleanFlag('limit the jobs that run at once, in place of the rate'),
  },
  examples: ['synod queue limit mail 100 --per 1m', 'synod queue limit mail 5 --running'],
  async run(context) {
    const QueueUrl = firstWord(context, `${NAME} and a count`, { min: 2, max: 2 });
    const { per, running } = context.flags;
    if (running && per !== PERIOD_MS_DEFAULT) throw badArguments('--running takes no --per');
    const [, count] = context.words;
    const limit = running ? { Concurrency: count } : { RateLimit: count, RateLimitPeriodMs: per };
    const output = await callQueues<{ Concurrency?: number }>(context, 'RegulateQueue', {
      QueueUrl,
      ...limit,
    });
    // An earlier release ignores the parameter, and does not repeat it.
    if (running && output.Concurrency === undefined)
      throw new CommandFailure(EXIT_FAILED, 'the member does not know --running: upgrade all members');
    return report(context, output, [`Queue ${QueueUrl} changed`]);
  },
});

/** A page may be short, or empty, and not be the last. */
async function firstJobs<Job>(
  context: CommandContext<typeof LIST_FLAGS>,
  action: string,
  input = {},
): Promise<Job[]> {
  const QueueUrl = firstWord(context, NAME);
  const found: Job[] = [];
  let page: { Jobs: Job[]; NextToken?: string } = { Jobs: [] };
  do {
    page = await callQueues(context, action, { QueueUrl, ...input, NextToken: page.NextToken });
    found.push(...page.Jobs);
  } while (page.NextToken !== undefined && found.length < context.flags.limit);
  return found.slice(0, context.flags.limit);
}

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
