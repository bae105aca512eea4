/** `synod queue events`. */

import { addAbortListener } from 'node:events';
import { CallFailure } from '@synod/client/call-failure.ts';
import { mayPass } from '@synod/client/patience.ts';
import type { AnsweredEvent, AnsweredEvents } from '@synod/client/queue-messages.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { type CommandContext, clientCommand } from '../../../terminal/commands/client-command.ts';
import { firstWord, report } from '../../../terminal/commands/own-commands.ts';
import { EXIT_INTERRUPTED } from '../../../terminal/process/exit-codes.ts';
import { WAIT_SECONDS } from '../model/limits.ts';
import { callQueues, oneLine } from './queue-call.ts';

/** A call that moves to another member begins its wait again. */
const POLL_MS = 2 * WAIT_SECONDS.max * 1000;
const RETRY_MS = 1_000;

export const queueEvents = clientCommand({
  usage: '<name>',
  description: 'Prints progress, results and failures from now on, until Ctrl-C. Goes on if a member fails.',
  flags: {},
  examples: ['synod queue events mail', 'synod queue events mail -w json'],
  async run(context) {
    const { terminal, client } = context;
    const QueueUrl = firstWord(context, 'the name of a queue');
    await terminal.endWithReader();
    addAbortListener(terminal.interrupted, () => client.close());
    await follow(context, QueueUrl).catch((error: unknown) => {
      if (!terminal.interrupted.aborted) throw error;
    });
    return EXIT_INTERRUPTED;
  },
});

async function follow(context: CommandContext, QueueUrl: string): Promise<void> {
  const { terminal } = context;
  let { NextToken } = await callQueues<AnsweredEvents>(context, 'GetJobEvents', { QueueUrl });
  terminal.progress('Waiting for events');
  for (let hasWarned = false; !terminal.interrupted.aborted; )
    try {
      const input = { QueueUrl, NextToken, WaitTimeSeconds: WAIT_SECONDS.max };
      const answer = await callQueues<AnsweredEvents>(context, 'GetJobEvents', input, POLL_MS);
      if (answer.HasMissed)
        report(context, { Kind: 'missed' }, ['missed some events, which the queue no longer has']);
      for (const event of answer.Events) report(context, event, [lineOf(event)]);
      NextToken = answer.NextToken;
      hasWarned = false;
    } catch (error) {
      if (terminal.interrupted.aborted || !(mayPass(error) || isBusy(error))) throw error;
      if (!hasWarned) terminal.error(`Warning: trying again after this error: ${error.message}\n`);
      hasWarned = true;
      await sleep(RETRY_MS, terminal.interrupted);
    }
}

function isBusy(error: unknown): error is CallFailure {
  return error instanceof CallFailure && error.status.code === STATUS.resourceExhausted;
}

function lineOf({ Kind, Id, Attempt, Text }: AnsweredEvent): string {
  return oneLine(`${Kind} ${Id} attempt ${Attempt}${Text ? `: ${Text.split('\n')[0]}` : ''}`);
}
