/** The tables of queues, and the keys and shared fields of their rows. All numbers are part of the store's format. */

import {
  BYTES,
  COUNT,
  type FieldCodec,
  FLAG,
  fieldsOf,
  LATIN1,
  listOf,
  optional,
} from '@synod/consensus/bytes/fields.ts';
import { joined } from '@synod/consensus/bytes/writer.ts';
import type { ScanOptions } from '../backend/backend.ts';
import { TEXT } from '../state/field-codec.ts';
import type {
  FailedAttempt,
  GateRules,
  JobRules,
  Letter,
  MessageStory,
  NewJob,
  NewMessage,
  NumberedLetter,
  PartSettings,
} from './queue-commands.ts';

export const DIRECTORY_TABLE = 48;
/** By SECTION and a number. */
export const FACTS_TABLE = 49;
/** By shelf and page: the states of messages. */
export const PAGES_TABLE = 50;
/** By shelf and number. Written once. */
export const CONTENTS_TABLE = 51;
/** By target group and sequence. */
export const OUTBOX_TABLE = 52;
/** By source group, or a later series of it: the last sequence that was adopted. */
export const ADOPTED_TABLE = 53;
/** By shelf and number. */
export const STORIES_TABLE = 54;
/** By shelf, the source of a dead letter, and id. */
export const JOBS_TABLE = 60;

export const SECTION = {
  clock: 0,
  parts: 1,
  dropped: 2,
  garbage: 3,
  outbox: 4,
  invocations: 5,
  deduplications: 6,
  attempts: 7,
  gates: 8,
  recentEnds: 9,
  keptEnds: 10,
  openEnds: 11,
  successors: 12,
  eventLogs: 13,
  events: 14,
  recurring: 15,
  dueTimes: 16,
  droppedRecurring: 17,
  lastDates: 18,
} as const;

const FIRST_BYTES = 4;
const KEY_BYTES = 10;
/** The highest second number of a key. */
export const ROW_NUMBER_MAX = 2 ** 48 - 1;

/** Two numbers, below 2^32 and 2^48, as bytes that sort like them. */
export function rowKey(first: number, second: number): Uint8Array {
  const key = new Uint8Array(KEY_BYTES);
  writeNumber(key, first, FIRST_BYTES);
  writeNumber(key, second, KEY_BYTES);
  return key;
}

/** A section and two numbers, below 2^48 each. */
export function pairKey(section: number, first: number, second: number): Uint8Array {
  return joined([rowKey(section, first), rowKey(0, second)]);
}

function writeNumber(key: Uint8Array, number: number, end: number): void {
  for (let at = end - 1, rest = number; rest > 0; at--, rest = Math.floor(rest / 256)) key[at] = rest % 256;
}

export function secondOf(key: Uint8Array): number {
  return key.subarray(FIRST_BYTES, KEY_BYTES).reduce((number, byte) => number * 256 + byte, 0);
}

/** The rows with this first number, from a second one on. */
export function rowsOf(first: number, from = 0): ScanOptions {
  return { from: rowKey(first, from), to: rowKey(first + 1, 0) };
}

export const SETTINGS = fieldsOf<PartSettings>({
  version: COUNT,
  isOrdered: FLAG,
  retentionMs: COUNT,
  delayMs: COUNT,
});

const GATE_FIELDS = { isPaused: FLAG, limit: optional(fieldsOf({ count: COUNT, perMs: COUNT })) };
export const GATE_RULES = fieldsOf<Omit<GateRules, 'runningMax'>>(GATE_FIELDS);
export const GATE_RULES_WITH_RUNNING = fieldsOf<Required<GateRules>>({ ...GATE_FIELDS, runningMax: COUNT });

export const NEW_MESSAGE = fieldsOf<NewMessage>({
  content: BYTES,
  strand: COUNT,
  priority: COUNT,
  delayMs: COUNT,
  deduplication: LATIN1,
});

const RULES = fieldsOf<JobRules>({ attempts: COUNT, timeoutMs: COUNT, backoffsMs: listOf(COUNT) });

export const NEW_JOB = fieldsOf<NewJob>({
  message: NEW_MESSAGE,
  id: LATIN1,
  keepMs: COUNT,
  sentMs: COUNT,
  rules: optional(RULES),
});

const PLAIN_STORY = fieldsOf<Omit<MessageStory, 'rules'>>({
  id: LATIN1,
  keepMs: COUNT,
  sentMs: COUNT,
  moves: COUNT,
  progress: TEXT,
  failures: listOf(fieldsOf<FailedAttempt>({ attempt: COUNT, wallMs: COUNT, error: TEXT })),
});

/** No job has this id. A story with rules is an empty story with it, then the rules, then the story itself. */
export const RULES_MARK = '\0';
const MARK_STORY = { id: RULES_MARK, keepMs: 0, sentMs: 0, moves: 0, progress: '', failures: [] };

export const STORY: FieldCodec<MessageStory> = {
  write(writer, story) {
    if (story.rules !== undefined) {
      PLAIN_STORY.write(writer, MARK_STORY);
      RULES.write(writer, story.rules);
    }
    PLAIN_STORY.write(writer, story);
  },
  read(reader) {
    const story = PLAIN_STORY.read(reader);
    return story.id === RULES_MARK ? { rules: RULES.read(reader), ...PLAIN_STORY.read(reader) } : story;
  },
};

const LETTER_FIELDS = {
  queue: COUNT,
  content: BYTES,
  strand: COUNT,
  priority: COUNT,
  receives: COUNT,
  firstReceivedMs: COUNT,
  ageMs: COUNT,
  source: COUNT,
};

export const NUMBERED_LETTER = fieldsOf<NumberedLetter>({
  sequence: COUNT,
  letter: fieldsOf<Omit<Letter, 'story'>>(LETTER_FIELDS),
});

export const LETTER_WITH_STORY = fieldsOf<NumberedLetter>({
  sequence: COUNT,
  letter: fieldsOf<Letter>({ ...LETTER_FIELDS, story: optional(STORY) }),
});
