/** Questions that read the messages of a part. Their answers are copies, which later entries do not change. */
import { hasEnded, type JobState } from '@synod/client/queue-messages.ts';
import type { MessageState } from '@synod/coordination/queues/message-state.ts';
import type { MessageStory, Recurrence } from '@synod/coordination/queues/queue-commands.ts';
import type { QueuePart } from '@synod/coordination/queues/queue-part.ts';
import type { JobEnd } from '@synod/coordination/queues/stories.ts';
import { present } from '@synod/coordination/state/present.ts';
import { JOBS_A_LIST_DEFAULT, PEEK_BYTES_MAX } from '../model/limits.ts';
import { decodeContent, messageIdOf } from '../model/message-content.ts';
import type { AskedCopy } from './group-questions.ts';
import type { QueueGroup } from './queue-group.ts';

/** A search reads this much, and then lets the member do other work. */
const SLICE = { messages: 1_000, bytes: 8 * 1024 * 1024 } as const;
/** The jobs that one slice of a list looks at. */
const LOOKED_MAX = 2_000;
/** What `messageIdOf` makes. */
const MESSAGE_ID = /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-a[\da-f]{3}-[\da-f]{12}$/;

export interface StoredMessage {
  readonly group: number;
  readonly message: MessageState;
  readonly content: Uint8Array;
  readonly story: MessageStory | undefined;
  readonly end?: undefined;
}

export interface StoredEnd {
  readonly group: number;
  readonly story: MessageStory;
  readonly end: JobEnd;
  /** Whether letters of its group have not arrived yet. */
  readonly hasLetters: boolean;
}

export interface PartCounts {
  readonly part: number;
  readonly ready: number;
  readonly inFlight: number;
  readonly delayed: number;
  readonly retrying: number;
  /** The ids of the queues in which they failed, each with a count. */
  readonly deadLetters: readonly (readonly [source: number, count: number])[];
  readonly oldestAgeMs: number;
}

/** The messages of a part, or with a `source` only the dead letters of that queue. */
type OfPart<Fields> = { readonly part: number; readonly source: number } & Readonly<Fields>;

export function countParts(
  { broker, group }: AskedCopy,
  { parts }: { readonly parts: readonly number[] },
): PartCounts[] {
  return parts
    .flatMap((id) => group.parts.get(id) ?? [])
    .map((part) => ({
      part: part.facts.queue,
      ...part.counts,
      retrying: part.backingOff.size,
      deadLetters: [...part.deadLetters],
      oldestAgeMs: oldestAgeMs(part, broker.time.nowMs()),
    }));
}

/** How long ago the oldest message was sent. 0 without messages. */
export function oldestAgeMs(part: QueuePart, dateMs: number): number {
  const { oldest } = part;
  return oldest === undefined ? 0 : Math.max(0, dateMs - decodeContent(contentOf(part, oldest)).sentMs);
}

/** @returns the messages from a number on, until they have `bytesMax`, and the number of the one after them */
export function listMessages(
  { group }: AskedCopy,
  input: { readonly part: number; readonly from: number; readonly count: number; readonly bytesMax: number },
): { readonly messages: StoredMessage[]; readonly next: number | undefined } {
  const part = group.parts.get(input.part);
  const messages: StoredMessage[] = [];
  if (part === undefined) return { messages, next: undefined };
  let bytes = 0;
  for (const message of part.shelf.list(input.from, input.count + 1)) {
    if (messages.length >= input.count || bytes >= input.bytesMax) return { messages, next: message.number };
    const stored = storedMessage(group.number, part, message);
    bytes += stored.content.length;
    messages.push(stored);
  }
  return { messages, next: undefined };
}

/** @returns a page of those from `first` to `last`, and the number at which the next one begins */
export function listDeadLetters(
  { group }: AskedCopy,
  {
    part: id,
    source,
    first,
    last,
    count = JOBS_A_LIST_DEFAULT,
  }: OfPart<{ first: number; last: number; count?: number | undefined }>,
): { readonly messages: StoredMessage[]; readonly next: number | undefined } {
  const part = group.parts.get(id);
  const messages: StoredMessage[] = [];
  if (part === undefined) return { messages, next: undefined };
  let next = first;
  let bytes = 0;
  for (const message of part.shelf.list(first, LOOKED_MAX)) {
    if (message.number > last || messages.length === count || bytes >= PEEK_BYTES_MAX) break;
    next = message.number + 1;
    if (message.source !== source) continue;
    const stored = storedMessage(group.number, part, message);
    bytes += stored.content.length;
    messages.push(stored);
  }
  const [following] = part.shelf.list(next, 1);
  return { messages, next: following === undefined || following.number > last ? undefined : next };
}

/**
 * Looks at one slice of the part for jobs in a state. A place is the number of a message, or the id of a job that has ended.
 * @returns them, and the place at which the next slice begins
 */
export function listJobs(
  { group }: AskedCopy,
  {
    part: queue,
    state,
    from,
    count,
  }: { readonly part: number; readonly state: JobState; readonly from: string; readonly count: number },
): { readonly jobs: (StoredMessage | StoredEnd)[]; readonly next: string | undefined } {
  const part = group.parts.get(queue);
  const jobs: (StoredMessage | StoredEnd)[] = [];
  if (part === undefined) return { jobs, next: undefined };
  let [looked, bytes] = [0, 0];
  for (const [place, job] of hasEnded(state)
    ? endsIn(group, part, state, from)
    : messagesIn(group, part, state, from)) {
    if (jobs.length === count || looked++ === LOOKED_MAX || bytes >= PEEK_BYTES_MAX)
      return { jobs, next: String(place) };
    if (job === undefined) continue;
    jobs.push(job);
    bytes +=
      JSON.stringify(job.story ?? '').length + (job.end === undefined ? job.content : job.end.result).length;
  }
  return { jobs, next: undefined };
}

/** Each place, with its job if that is in the state. */
function* messagesIn(group: QueueGroup, part: QueuePart, state: JobState, from: string) {
  const { counts, held, backingOff } = part;
  const totals: Partial<Record<JobState, number>> = {
    delayed: counts.delayed,
    waiting: counts.ready,
    running: held,
    retrying: backingOff.size,
  };
  if (totals[state] === 0) return;
  for (const message of part.shelf.from(Number(from)))
    yield [
      message.number,
      stateInPart(message) === state ? storedMessage(group.number, part, message) : undefined,
    ] as const;
}

function* endsIn(group: QueueGroup, part: QueuePart, state: JobState, from: string) {
  for (const { id, end } of group.state.store.stories.jobsFrom(part.shelf.id, from))
    yield [
      id,
      end?.outcome === state ? { group: group.number, story: end.story, end, hasLetters: false } : undefined,
    ] as const;
}

export function stateInPart({ status, since }: MessageState): JobState {
  if (status === 'inFlight') return since === 'failed' ? 'retrying' : 'running';
  return status === 'ready' ? 'waiting' : 'delayed';
}

/** @returns a page from an id on, and the id at which the next one begins */
export function listRecurring(
  { group }: AskedCopy,
  { part, from, count }: { readonly part: number; readonly from: string; readonly count: number },
): { readonly found: Recurrence[]; readonly next: string | undefined } {
  const found: Recurrence[] = [];
  let bytes = 0;
  for (const recurring of group.parts.has(part) ? group.state.store.recurring.from(part, from) : []) {
    if (found.length === count || bytes >= PEEK_BYTES_MAX) return { found, next: recurring.job.id };
    bytes += recurring.job.message.content.length;
    found.push(recurring);
  }
  return { found, next: undefined };
}

/** What the part knows of a sender's id. */
export function findJob(
  { group }: AskedCopy,
  { part: queue, source, id }: OfPart<{ id: string }>,
): (StoredMessage & { readonly story: MessageStory }) | StoredEnd | undefined {
  const { outbox } = group.state.store;
  const part = group.parts.get(queue);
  const record = part?.job(id, source);
  if (part === undefined || record === undefined) return undefined;
  const { number, end } = record;
  if (end !== undefined)
    return { group: group.number, story: end.story, end, hasLetters: outbox.targets.length > 0 };
  const stored = storedMessage(group.number, part, part.shelf.indexed(number));
  return { ...stored, story: present(stored.story, 'a job has a story') };
}

/** Waits until a job with this id leaves a part, unless that has happened since the caller has seen `endStamp` or `number`. */
export async function awaitJob(
  { broker, group, client }: AskedCopy,
  input: OfPart<{ id: string; number: number | undefined; endStamp: number | undefined; waitMs: number }>,
): Promise<void> {
  const record = group.parts.get(input.part)?.job(input.id, input.source);
  const hasLeft =
    record?.end?.stamp !== input.endStamp || (input.number !== undefined && record === undefined);
  if (group.isServed && !hasLeft) await broker.receivers.awaitChange(input.id, client, input.waitMs);
}

/** Looks at one slice of the part for a message that no index has. @returns it, or the number at which the next slice begins */
export function searchMessages(
  { group }: AskedCopy,
  { part: queue, source, id, from }: OfPart<{ id: string; from: number }>,
): { readonly found?: StoredMessage; readonly next?: number } {
  const part = group.parts.get(queue);
  const isMessageId = MESSAGE_ID.test(id);
  if (part === undefined || (!isMessageId && (source !== 0 || part.deadLetters.size === 0))) return {};
  let next = from;
  let bytes = 0;
  for (const message of part.shelf.list(from, SLICE.messages)) {
    if (bytes > SLICE.bytes) break;
    next = message.number + 1;
    if (source !== 0 && message.source !== source) continue;
    const story = part.storyOf(message);
    const content = isMessageId ? part.shelf.content(message.number) : undefined;
    bytes += content?.length ?? 0;
    if (story?.id === id || (content && messageIdOf(content) === id))
      return { found: storedMessage(group.number, part, message) };
  }
  return next === from ? {} : { next };
}

function storedMessage(group: number, part: QueuePart, message: MessageState): StoredMessage {
  const story = part.storyOf(message);
  return { group, message: { ...message }, content: contentOf(part, message), story };
}

function contentOf({ shelf }: QueuePart, { number }: MessageState): Uint8Array {
  return present(shelf.content(number), 'a stored message has its content');
}
