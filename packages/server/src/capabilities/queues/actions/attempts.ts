/** Synod's own actions by which a worker tells how an attempt goes: ReportProgress, FinishMessage, FailMessage and PostponeMessage. */
import type { JobCommand, JobFailure } from '@synod/coordination/queues/queue-commands.ts';
import {
  ERROR_LENGTH_MAX,
  LONG_DELAY_MS_MAX,
  PROGRESS_BYTES_MAX,
  RESULT_BYTES_MAX,
} from '../model/limits.ts';
import type { RequestParameters } from '../model/parameters.ts';
import { type DefinedQueue, deadLetterName } from '../model/queue-definition.ts';
import { type PlacedReceipt, readHandle } from '../model/receipt-handle.ts';
import { invalidValue, SqsError } from '../model/sqs-error.ts';
import { type ActionCall, demand, permittedName, type QueueAction } from './action-call.ts';

type AttemptCommand = Extract<JobCommand, { receipt: unknown }>;

interface Attempt {
  readonly call: ActionCall;
  readonly queue: DefinedQueue;
  readonly receipt: PlacedReceipt;
}

export const reportProgress = attemptAction(({ call, queue, receipt }) => ({
  kind: 'report',
  queue: queue.id,
  receipt,
  progress: jsonIn(call.input, 'Progress', PROGRESS_BYTES_MAX),
}));

export const finishMessage = attemptAction(({ call, queue, receipt }) => ({
  kind: 'finish',
  queue: queue.id,
  receipt,
  result: jsonIn(call.input, 'Result', RESULT_BYTES_MAX),
}));

/** Without `Error`, the worker was stopped. With `IsFinal`, no attempt follows. */
export const failMessage = attemptAction(async (attempt) => {
  const { input, member } = attempt.call;
  const error = input.text('Error')?.slice(0, ERROR_LENGTH_MAX).toWellFormed();
  return {
    kind: 'fail',
    queue: attempt.queue.id,
    receipt: attempt.receipt,
    failure: error === undefined ? undefined : { error, wallMs: member.broker.time.nowMs() },
    backoffMs: input.whole('BackoffMs', { min: 0, max: LONG_DELAY_MS_MAX }) ?? 0,
    deadLetters: await deadLettersOf(attempt),
  };
});

export const postponeMessage = attemptAction(async ({ call, queue, receipt }) => {
  await call.member.broker.demandJobRules('Postponing a job');
  const delayMs = call.input.whole('DelayMs', { min: 0, max: LONG_DELAY_MS_MAX }) ?? 0;
  return { kind: 'postpone', queue: queue.id, receipt, delayMs };
});

function attemptAction(
  commandOf: (attempt: Attempt) => AttemptCommand | Promise<AttemptCommand>,
): QueueAction {
  return (call) => {
    const { broker } = call.member;
    const name = permittedName(call, 'readwrite');
    broker.demandJobs();
    return broker.use(name, async (queue) => {
      const handle = call.input.requiredText('ReceiptHandle');
      const receipt = readHandle(queue, handle);
      const command = await commandOf({ call, queue, receipt });
      const [outcome] = (await broker.run(receipt.group, queue, command)).outcomes;
      // The first attempt of a repeated call may have taken the message away.
      if (outcome === 'done' || (outcome === 'gone' && command.kind !== 'report')) return undefined;
      throw new SqsError(
        'ReceiptHandleIsInvalid',
        'The message was deleted or received again, or its timeout has ended.',
      );
    });
  };
}

async function deadLettersOf(attempt: Attempt): Promise<JobFailure['deadLetters']> {
  const { call, queue, receipt } = attempt;
  if (call.input.text('IsFinal') === 'true') return await finalPlace(attempt);
  // Other jobs must not wait for a dead-letter queue that is down.
  if (queue.deadLetters === undefined && !call.input.has('HasOwnAttempts')) return undefined;
  return await call.member.broker.deadLettersOf(queue, receipt.group);
}

async function finalPlace({ call, queue, receipt }: Attempt): Promise<JobFailure['deadLetters']> {
  const { broker } = call.member;
  const name = deadLetterName(queue);
  // Whoever has set the redrive policy had this right.
  if (queue.deadLetters === undefined) demand(call, name, 'write');
  const target = broker.named(name) ?? (await broker.current(name));
  return { receivesMax: 0, to: await broker.addressOf(target, receipt.group) };
}

function jsonIn(input: RequestParameters, name: string, bytesMax: number): string {
  const text = input.requiredText(name);
  const bytes = Buffer.byteLength(text);
  if (bytes > bytesMax)
    throw invalidValue(
      name,
      `of ${bytes} bytes`,
      `Must have at most ${bytesMax} bytes. Keep larger data in a file or a key`,
    );
  try {
    JSON.parse(text);
  } catch {
    throw invalidValue(name, text, 'Must be JSON');
  }
  return text;
}
