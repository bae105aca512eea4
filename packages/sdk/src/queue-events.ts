/** Follows what happens to the jobs of a queue, through lost connections and changes of leader. */
import type { AnsweredEvent, AnsweredEvents } from '@synod/client/queue-messages.ts';
import { atAbort, type Cancellable } from './cancellation.ts';
import type { QueueCalls } from './queue-calls.ts';
import { parsed } from './queue-job.ts';

/** `retrying`: an attempt has failed. `failed`: the job became a dead letter. `missed`: the queue no longer has some events. */
export type JobEvent =
  | { readonly kind: 'progress'; readonly id: string; readonly attempt: number; readonly progress: unknown }
  | { readonly kind: 'done'; readonly id: string; readonly attempt: number; readonly result: unknown }
  | {
      readonly kind: 'retrying' | 'failed';
      readonly id: string;
      readonly attempt: number;
      readonly error: string | undefined;
    }
  | { readonly kind: 'expired'; readonly id: string; readonly attempt: number }
  | { readonly kind: 'missed'; readonly id?: undefined };

/** Resolves when the queue keeps its events, so that none after that moment is lost. */
export async function followJobs(
  calls: QueueCalls,
  { signal }: Cancellable,
): Promise<AsyncGenerator<JobEvent>> {
  const { NextToken } = await calls.call<AnsweredEvents>('GetJobEvents', {}, { signal });
  return eventsAfter(calls, NextToken, signal);
}

async function* eventsAfter(
  calls: QueueCalls,
  first: string,
  given: AbortSignal | undefined,
): AsyncGenerator<JobEvent> {
  const ended = new AbortController();
  const { signal } = ended;
  const forget = atAbort([given, calls.requests.closed], () => ended.abort());
  try {
    for (let NextToken = first; !signal.aborted; ) {
      const answer = await calls
        .poll<AnsweredEvents>('GetJobEvents', { NextToken }, { signal, isBackground: true })
        .catch((error: unknown) => {
          if (!signal.aborted) throw error;
        });
      if (answer === undefined) continue;
      if (answer.HasMissed) yield { kind: 'missed' };
      yield* answer.Events.map(eventOf);
      NextToken = answer.NextToken;
    }
  } finally {
    forget();
  }
}

function eventOf({ Kind: kind, Id: id, Attempt: attempt, Text }: AnsweredEvent): JobEvent {
  if (kind === 'progress') return { kind, id, attempt, progress: parsed(Text) };
  if (kind === 'done') return { kind, id, attempt, result: parsed(Text) };
  return kind === 'expired' ? { kind, id, attempt } : { kind, id, attempt, error: Text };
}
