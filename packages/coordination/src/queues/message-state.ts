/** Everything that the state knows of a message besides its content, and its bytes. All of it is durable. */
import { MalformedBytes } from '@synod/consensus';
import { type FieldCodec, oneOf } from '@synod/consensus/bytes/fields.ts';
import type { MessageStory } from './queue-commands.ts';
import { STORY } from './queue-rows.ts';

export type MessageStatus = 'delayed' | 'ready' | 'inFlight';

export interface MessageState {
  /** Rises with each message of a part. */
  readonly number: number;
  /** A hash of the id of its message group. 0: it has none. */
  readonly strand: number;
  readonly priority: number;
  /** Among messages of one priority, lower turns are received first. It also tells a lost priority (message-order.ts). */
  turn: number;
  /** The queue in which it became a dead letter. 0: it is none. */
  readonly source: number;
  /** The age with which it came from another queue. */
  readonly broughtAgeMs: number;
  status: MessageStatus;
  /** What happened since the latest take: nothing, it was repeated, the timeout was changed, or the attempt has failed. */
  since: (typeof SINCE)[number];
  hasStory: boolean;
  /** A story without progress and failures. Any other has a row in stories.ts. */
  shortStory: MessageStory | undefined;
  /** A job has replaced this one during an attempt, and begins when this one ends. */
  hasSuccessor: boolean;
  receives: number;
  /** The stamp of the latest take. 0: there was none. Only rises. */
  fence: number;
  /** Since 1970. 0: never. */
  firstReceivedMs: number;
  /** The stamp of a command whose time no tick has told yet. 0: none. */
  awaits: number;
  /** When it becomes ready, in queue time. While `awaits` is set: how long after that command. */
  dueMs: number;
  /** From when its age counts, in queue time. 0: not known yet. */
  bornMs: number;
  /** When it was last taken, in queue time. 0: not known yet. */
  takenMs: number;
}

const STATUS = oneOf<MessageStatus>('delayed', 'ready', 'inFlight');
const SINCE = ['taken', 'repeated', 'changed', 'failed'] as const;
/** A bit in the byte of `since`. It and `failed` occur from cluster version 5 on. */
const HAS_STORY = 128;
/** Another bit there, from SHARED_ROWS_VERSION on. The short story follows that byte. */
const HAS_SHORT_STORY = 64;
/** A third bit there, from JOB_RULES_VERSION on. */
const HAS_SUCCESSOR = 32;

/** Written out, because a table of fields would take several times as long for each message. */
export const MESSAGE_STATE: FieldCodec<MessageState> = {
  write(writer, message) {
    writer.varint(message.number);
    writer.varint(message.strand);
    writer.varint(message.priority);
    writer.varint(message.turn);
    writer.varint(message.source);
    writer.varint(message.broughtAgeMs);
    STATUS.write(writer, message.status);
    const { hasStory, shortStory, hasSuccessor } = message;
    const bits =
      (hasStory ? HAS_STORY : 0) + (shortStory ? HAS_SHORT_STORY : 0) + (hasSuccessor ? HAS_SUCCESSOR : 0);
    writer.u8(SINCE.indexOf(message.since) + bits);
    if (shortStory !== undefined) STORY.write(writer, shortStory);
    writer.varint(message.receives);
    writer.varint(message.fence);
    writer.varint(message.firstReceivedMs);
    writer.varint(message.awaits);
    writer.varint(message.dueMs);
    writer.varint(message.bornMs);
    writer.varint(message.takenMs);
  },
  read(reader) {
    const number = reader.varint();
    const strand = reader.varint();
    const priority = reader.varint();
    const turn = reader.varint();
    const source = reader.varint();
    const broughtAgeMs = reader.varint();
    const status = STATUS.read(reader);
    const marks = reader.u8();
    const since = SINCE[marks % HAS_SUCCESSOR];
    if (since === undefined) throw new MalformedBytes(`a message with the marks ${marks}`);
    return {
      number,
      strand,
      priority,
      turn,
      source,
      broughtAgeMs,
      status,
      since,
      hasStory: marks >= HAS_STORY,
      shortStory: marks & HAS_SHORT_STORY ? STORY.read(reader) : undefined,
      hasSuccessor: (marks & HAS_SUCCESSOR) !== 0,
      receives: reader.varint(),
      fence: reader.varint(),
      firstReceivedMs: reader.varint(),
      awaits: reader.varint(),
      dueMs: reader.varint(),
      bornMs: reader.varint(),
      takenMs: reader.varint(),
    };
  },
};
