/** Makes the single action and the batch action from one function that handles entries (Q23). */
import { BATCH_ENTRIES_MAX } from '../model/limits.ts';
import { RequestParameters } from '../model/parameters.ts';
import type { DefinedQueue } from '../model/queue-definition.ts';
import { SqsError } from '../model/sqs-error.ts';
import { type ActionCall, permittedName, type QueueAction, type QueueRight } from './action-call.ts';

export type EntryAnswer = object | undefined | SqsError;

/** Gives an answer for each entry. Rejects if all fail together. */
export type EntriesHandler = (
  call: ActionCall,
  queue: DefinedQueue,
  entries: readonly RequestParameters[],
) => Promise<EntryAnswer[]>;

export function singleAction(right: QueueRight, handle: EntriesHandler): QueueAction {
  return async (call) => {
    const [answer] = await call.member.broker.use(permittedName(call, right), (queue) =>
      handle(call, queue, [call.input]),
    );
    if (answer instanceof SqsError) throw answer;
    return answer;
  };
}

export function batchAction(single: string, right: QueueRight, handle: EntriesHandler): QueueAction {
  return (call) =>
    call.member.broker.use(permittedName(call, right), async (queue) => {
      const entries = readEntries(single, call.input);
      return batchOutput(entries, await handle(call, queue, [...entries.values()]));
    });
}

export function batchOutput(entries: ReadonlyMap<string, unknown>, answers: readonly EntryAnswer[]): object {
  const output = { Successful: [] as object[], Failed: [] as object[] };
  for (const [at, Id] of [...entries.keys()].entries()) {
    const answer = answers[at];
    if (answer instanceof SqsError)
      output.Failed.push({
        Id,
        SenderFault: answer.fault === 'Sender',
        Code: answer.code,
        Message: answer.message,
      });
    else output.Successful.push({ Id, ...answer });
  }
  return output;
}

export function isValid<Entry>(entry: Entry | SqsError): entry is Entry {
  return !(entry instanceof SqsError);
}

/** By Id. */
export function readEntries(single: string, input: RequestParameters): Map<string, RequestParameters> {
  const list = input.list('Entries');
  if (list.length === 0)
    throw new SqsError(
      'EmptyBatchRequest',
      `There should be at least one ${single}BatchRequestEntry in the request.`,
    );
  if (list.length > BATCH_ENTRIES_MAX)
    throw new SqsError(
      'TooManyEntriesInBatchRequest',
      `Maximum number of entries per request are ${BATCH_ENTRIES_MAX}. You have sent ${list.length}.`,
    );
  const entries = new Map<string, RequestParameters>();
  for (const value of list) {
    const entry = new RequestParameters(value, 'Entries');
    const id = entry.text('Id') ?? '';
    if (!/^[\w-]{1,80}$/.test(id))
      throw new SqsError(
        'InvalidBatchEntryId',
        'A batch entry id can only contain alphanumeric characters, hyphens and underscores. It can be at most 80 letters long.',
      );
    if (entries.has(id)) throw new SqsError('BatchEntryIdsNotDistinct', `Id ${id} repeated.`);
    entries.set(id, entry);
  }
  return entries;
}
