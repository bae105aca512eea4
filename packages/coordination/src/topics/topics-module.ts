/** Publishing as a module of the state. It runs beside the queues of a group, and changes their store. */
import { latin1Decode, latin1Encode } from '@synod/consensus';
import { BYTES, COUNT, fieldsOf, LATIN1, listOf, optional } from '@synod/consensus/bytes/fields.ts';
import { authModule } from '../auth/auth-module.ts';
import type { Rights } from '../auth/rights.ts';
import type { Backend } from '../backend/backend.ts';
import { PRIORITY_MAX, QUEUE_GROUPS_MAX } from '../queues/limits.ts';
import { type AcceptedMessage, type PartAddress, PUBLISHED } from '../queues/queue-commands.ts';
import type { Queues } from '../queues/queues.ts';
import { queuesModule } from '../queues/queues-module.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { commandTable } from '../state/command-table.ts';
import { rowOf } from '../state/field-codec.ts';
import type { EntryInProgress, ModuleState, StateModule } from '../state/state-module.ts';
import {
  NUMBER_DIGITS,
  PUBLICATIONS_MAX,
  type Publish,
  type PublishedForm,
  type PublishedMessage,
  type PublishOutcome,
  type PublishResult,
} from './topic-commands.ts';
import { TOPICS_SINCE } from './topic-directory.ts';

/** By stream: the last sequence that has come. */
const STREAMS_TABLE = 57;
const STREAM_LENGTH_MAX = 64;
/** About what a copy takes in the store besides its content. */
const COPY_BYTES = 96;
const UNTOUCHED = { receives: 0, firstReceivedMs: 0, ageMs: 0, source: PUBLISHED };

const STREAM_ROW = rowOf(1, COUNT);
const ANSWER = rowOf(1, listOf(fieldsOf<AcceptedMessage>({ number: COUNT, firstId: optional(LATIN1) })));
const PUBLICATION = fieldsOf<PublishedMessage>({
  id: LATIN1,
  sequence: COUNT,
  deduplication: LATIN1,
  strand: COUNT,
  priority: COUNT,
  forms: listOf(
    fieldsOf<PublishedForm>({
      content: BYTES,
      numberAt: COUNT,
      to: listOf(fieldsOf<PartAddress>({ queue: COUNT, group: optional(COUNT) })),
    }),
  ),
});

export const topicsModule: StateModule<Publish, PublishResult, Topics> = {
  ...commandTable<Publish>('topics', {
    publish: [209, { invocation: LATIN1, stream: LATIN1, messages: listOf(PUBLICATION) }],
  }),
  tables: [{ number: STREAMS_TABLE, inNewCluster: 'kept' }],
  since: TOPICS_SINCE,
  spaceOf: ({ messages }) =>
    messages
      .flatMap(({ forms }) => forms)
      .reduce((bytes, { content, to }) => bytes + to.length * (content.length + COPY_BYTES), COPY_BYTES),
  // A letter has only one form, so it stays within the limit of the group that adopts it.
  repeatedBytesOf: ({ messages }) =>
    messages.reduce(
      (bytes, { forms }) =>
        bytes + (forms.length > 1 ? Math.min(...forms.map(({ content }) => content.length)) : 0),
      0,
    ),
  isBulk: () => true,
  changesKeys: () => false,
  open: ({ backend, state }) => new Topics(backend, state(queuesModule), state(authModule).rights),
};

/** What a group of queues runs. Only append, as in the registry. */
export const QUEUE_GROUP_MODULES = [queuesModule, topicsModule] as unknown as readonly StateModule[];

export class Topics implements ModuleState<Publish, PublishResult> {
  private readonly backend: Backend;
  private readonly queues: Queues;
  private readonly rights: Rights;

  constructor(backend: Backend, queues: Queues, rights: Rights) {
    this.backend = backend;
    this.queues = queues;
    this.rights = rights;
  }

  /** All that it knows is in rows, or in the store of queues. */
  load(): void {}

  /** A member checks the rights to a topic before it submits. */
  refusal(caller: Caller | undefined): Refusal | undefined {
    return this.rights.refusalOfRoot(caller);
  }

  apply(entry: EntryInProgress, command: Publish): PublishResult {
    const outcome = this.queues.change(entry, () => this.publish(entry, command));
    return { ...outcome, revision: entry.current };
  }

  /** The last sequence of a stream that has come. Undefined: none. */
  lastOf(stream: string): number | undefined {
    const row = this.backend.get(STREAMS_TABLE, latin1Encode(stream));
    return row && STREAM_ROW.decode(row);
  }

  private publish(entry: EntryInProgress, command: Publish): PublishOutcome {
    if (!isWellFormed(command)) return { kind: 'topicOutOfRange' };
    const { invocation } = command;
    const { invocations, deduplications, clock } = this.queues.store;
    const first = invocation === '' ? undefined : invocations.get(invocation);
    if (first !== undefined) return { kind: 'published', messages: answerIn(first) };
    const deduplicates = command.messages.some(({ deduplication }) => deduplication !== '');
    if ((invocation !== '' && invocations.isFull) || (deduplicates && deduplications.isFull))
      return { kind: 'topicBusy' };
    const messages = this.fresh(command).flatMap((message, at) =>
      this.accept(entry, message, clock.stamp * PUBLICATIONS_MAX + at),
    );
    if (invocation !== '')
      invocations.remember({ stamp: clock.stamp, id: invocation, value: textOf(messages) });
    return { kind: 'published', messages };
  }

  /** Leaves out the events that came before (TP3). */
  private fresh({ stream, messages }: Publish): readonly PublishedMessage[] {
    if (stream === '') return messages;
    let last = this.lastOf(stream) ?? -1;
    const fresh: PublishedMessage[] = [];
    for (const message of messages) {
      if (message.sequence > last) fresh.push(message);
      last = Math.max(last, message.sequence);
    }
    if (fresh.length > 0) this.backend.put(STREAMS_TABLE, latin1Encode(stream), STREAM_ROW.encode(last));
    return fresh;
  }

  private accept(entry: EntryInProgress, message: PublishedMessage, number: number): AcceptedMessage[] {
    const { deduplications, clock } = this.queues.store;
    const { deduplication: id } = message;
    const first = id === '' ? undefined : deduplications.get(id);
    if (first !== undefined) return [...answerIn(first)];
    this.spread(entry, message, number);
    if (id === '') return [];
    deduplications.remember({ stamp: clock.stamp, id, value: textOf([{ number, firstId: message.id }]) });
    return [{ number, firstId: undefined }];
  }

  private spread(
    { meter }: EntryInProgress,
    { forms, strand, priority }: PublishedMessage,
    number: number,
  ): void {
    const { store } = this.queues;
    for (const form of forms) {
      const content = numbered(form, number);
      for (const { queue, group } of form.to) {
        const letter = { ...UNTOUCHED, queue, content, strand, priority };
        if (group === undefined) store.deliver(letter);
        else store.outbox.post(group, letter);
      }
      meter.spend(form.to.length);
    }
  }
}

function numbered({ content, numberAt }: PublishedForm, number: number): Uint8Array {
  if (numberAt === 0) return content;
  const copy = new Uint8Array(content);
  copy.set(latin1Encode(String(number).padStart(NUMBER_DIGITS, '0')), numberAt);
  return copy;
}

function textOf(answer: readonly AcceptedMessage[]): string {
  return latin1Decode(ANSWER.encode(answer));
}

/** Queues remember their ids in the same windows. No member proposes one of those here, and it would have no answer. */
function answerIn(text: string): readonly AcceptedMessage[] {
  try {
    return ANSWER.decode(latin1Encode(text));
  } catch {
    return [];
  }
}

function isWellFormed({ stream, messages }: Publish): boolean {
  const fits = ({ content, numberAt, to }: PublishedForm): boolean =>
    (numberAt === 0 || numberAt + NUMBER_DIGITS <= content.length) &&
    to.every(({ group = 0 }) => group <= QUEUE_GROUPS_MAX);
  return (
    stream.length <= STREAM_LENGTH_MAX &&
    messages.length <= PUBLICATIONS_MAX &&
    messages.every(({ priority, forms }) => priority <= PRIORITY_MAX && forms.every(fits))
  );
}
