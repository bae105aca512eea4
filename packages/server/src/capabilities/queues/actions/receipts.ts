/** DeleteMessage, ChangeMessageVisibility, and their batches (Q1 to Q5). */
import type {
  JobFailure,
  QueueHide,
  QueueSettle,
  ReceiptDemand,
  ReceiptOutcome,
} from '@synod/coordination/queues/queue-commands.ts';
import { present } from '@synod/coordination/state/present.ts';
import { VISIBILITY_SECONDS } from '../model/limits.ts';
import type { RequestParameters } from '../model/parameters.ts';
import type { DefinedQueue } from '../model/queue-definition.ts';
import { isFenced } from '../model/queue-tags.ts';
import { handleOf, type PlacedReceipt, readHandle } from '../model/receipt-handle.ts';
import { invalidValue, missing, orError, type SqsError } from '../model/sqs-error.ts';
import type { ActionCall } from './action-call.ts';
import { batchAction, type EntriesHandler, type EntryAnswer, isValid, singleAction } from './batches.ts';

/** Clients look for these words. */
const EXPIRED = 'The receipt handle has expired';
const GONE = 'Message does not exist or is not available for visibility timeout change';

const settle: EntriesHandler = (call, queue, entries) =>
  runInGroups(call, queue, {
    receipts: entries.map((entry) => orError(() => receiptOf(queue, entry))),
    commandOf: (receipts) => ({
      kind: 'settle',
      queue: queue.id,
      demand: demandOf(call, queue, 'held'),
      receipts,
    }),
    reasons: { stale: EXPIRED },
  });

const hide: EntriesHandler = (call, queue, entries) =>
  runInGroups(call, queue, {
    receipts: entries.map((entry) =>
      orError(() => ({ hiddenMs: hiddenMsOf(entry), ...receiptOf(queue, entry) })),
    ),
    commandOf: (receipts) =>
      asFailure(call, queue, receipts) ?? {
        kind: 'hide',
        queue: queue.id,
        demand: demandOf(call, queue, 'latest'),
        receipts,
      },
    reasons: {
      stale: EXPIRED,
      gone: GONE,
      tooLong: `The total VisibilityTimeout of a receive is at most ${VISIBILITY_SECONDS.max} seconds`,
    },
  });

export const deleteMessage = singleAction('readwrite', settle);
export const deleteMessageBatch = batchAction('DeleteMessage', 'readwrite', settle);
export const changeMessageVisibility = singleAction('readwrite', hide);
export const changeMessageVisibilityBatch = batchAction('ChangeMessageVisibility', 'readwrite', hide);

interface ReceiptWork<Entry> {
  readonly receipts: readonly (Entry | SqsError)[];
  readonly commandOf: (receipts: readonly Entry[]) => QueueSettle | QueueHide | JobFailure;
  /** The outcomes that are errors. */
  readonly reasons: Partial<Record<ReceiptOutcome, string>>;
}

/** Submits one command to each group that the receipts name. */
async function runInGroups<Entry extends PlacedReceipt>(
  { member }: ActionCall,
  queue: DefinedQueue,
  { receipts, commandOf, reasons }: ReceiptWork<Entry>,
): Promise<EntryAnswer[]> {
  const errors = new Map<Entry, SqsError>();
  const runIn = async (number: number): Promise<void> => {
    const own = receipts.filter(isValid).filter((receipt) => receipt.group === number);
    if (own.length === 0) return;
    const { outcomes } = await member.broker.run(number, queue, commandOf(own));
    for (const [at, receipt] of own.entries()) {
      const reason = reasons[present(outcomes[at], 'each receipt has an outcome')];
      if (reason !== undefined)
        errors.set(receipt, invalidValue('ReceiptHandle', handleOf(queue, number, receipt), reason));
    }
  };
  await Promise.all(queue.definition.groups.map(runIn));
  return receipts.map((receipt) => (isValid(receipt) ? errors.get(receipt) : receipt));
}

/** With the parameter SynodReceipt, a call asks for more than its queue does. The SDK learns so that it has lost a message. */
function demandOf({ input }: ActionCall, queue: DefinedQueue, ofFifo: ReceiptDemand): ReceiptDemand {
  const asked = input.text('SynodReceipt');
  if (asked === 'held') return asked;
  if (asked !== undefined && asked !== 'latest')
    throw invalidValue('SynodReceipt', asked, 'Must be latest or held');
  if (queue.isFifo) return ofFifo;
  return asked ?? (isFenced(queue.definition.tags) ? 'latest' : 'any');
}

/** The library's `message.retry()` ends an attempt. As a new timeout, its delay would count against a limit of running jobs. */
function asFailure(
  { input, member }: ActionCall,
  queue: DefinedQueue,
  [receipt, ...more]: QueueHide['receipts'],
): JobFailure | undefined {
  if (
    !queue.definition.gate?.runningMax ||
    input.text('SynodReceipt') !== 'latest' ||
    !receipt ||
    more.length > 0
  )
    return undefined;
  const failure = { error: 'The worker has called message.retry().', wallMs: member.broker.time.nowMs() };
  return {
    kind: 'fail',
    queue: queue.id,
    receipt,
    failure,
    backoffMs: receipt.hiddenMs,
    deadLetters: undefined,
  };
}

function receiptOf(queue: DefinedQueue, entry: RequestParameters): PlacedReceipt {
  return readHandle(queue, entry.requiredText('ReceiptHandle'));
}

function hiddenMsOf(entry: RequestParameters): number {
  const seconds = entry.whole('VisibilityTimeout', VISIBILITY_SECONDS);
  // In an entry of a batch it is optional, and some clients leave out a 0.
  if (seconds === undefined && !entry.has('Id')) throw missing('VisibilityTimeout');
  return (seconds ?? 0) * 1000;
}
