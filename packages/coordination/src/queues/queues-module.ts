/** Queues as a module of the state, and their commands as bytes in the log. It runs in group 0 and in groups of its own. */
import { MalformedBytes } from '@synod/consensus';
import {
  BYTES,
  COUNT,
  type FieldCodec,
  FLAG,
  fieldsOf,
  LATIN1,
  listOf,
  oneOf,
  optional,
} from '@synod/consensus/bytes/fields.ts';
import { authModule } from '../auth/auth-module.ts';
import type { TransactionCommand } from '../keyspace/keyspace-commands.ts';
import { keyspaceModule } from '../keyspace/keyspace-module.ts';
import { commandTable } from '../state/command-table.ts';
import { TEXT } from '../state/field-codec.ts';
import type { StateModule } from '../state/state-module.ts';
import { versionsModule } from '../versions/versions-module.ts';
import { JOBS_VERSION, REVISED_IN, SHARED_ROWS_VERSION } from './limits.ts';
import type {
  MessageMove,
  NewMessage,
  PartAddress,
  QueueCommand,
  QueueResult,
  Receipt,
  ReceiptDemand,
} from './queue-commands.ts';
import { GATE_RULES, LETTER_WITH_STORY, NUMBERED_LETTER, SETTINGS } from './queue-rows.ts';
import { QueueTimekeeper } from './queue-timekeeper.ts';
import { QUEUE_TABLES, Queues } from './queues.ts';

/** About what a message takes in the store besides its content. */
const MESSAGE_BYTES = 96;

const RECEIPT_FIELDS = { number: COUNT, fence: COUNT };
const RECEIPT = fieldsOf<Receipt>(RECEIPT_FIELDS);
const RECEIPTS = listOf(RECEIPT);
const DEMAND = oneOf<ReceiptDemand>('any', 'latest', 'held');
const ADDRESS = fieldsOf<PartAddress>({ queue: COUNT, group: optional(COUNT) });
const DEAD_LETTERS = optional(fieldsOf({ receivesMax: COUNT, to: ADDRESS }));
const NEW_MESSAGE = fieldsOf<NewMessage>({
  content: BYTES,
  strand: COUNT,
  priority: COUNT,
  delayMs: COUNT,
  deduplication: LATIN1,
});
const TRANSACTION: FieldCodec<TransactionCommand> = {
  write: keyspaceModule.write,
  read(reader) {
    const command = keyspaceModule.read(reader, reader.u8());
    if (command.kind !== 'transaction') throw new MalformedBytes(`a commit with a ${command.kind}`);
    return command;
  },
};

export const queuesModule: StateModule<QueueCommand, QueueResult, Queues> = {
  ...commandTable<QueueCommand>('queues', {
    send: [224, { queue: COUNT, invocation: LATIN1, messages: listOf(NEW_MESSAGE) }],
    take: [
      225,
      {
        queue: COUNT,
        attempt: LATIN1,
        count: COUNT,
        hiddenMs: COUNT,
        wallMs: COUNT,
        deadLetters: DEAD_LETTERS,
      },
    ],
    settle: [226, { queue: COUNT, demand: DEMAND, receipts: RECEIPTS }],
    hide: [
      227,
      { queue: COUNT, demand: DEMAND, receipts: listOf(fieldsOf({ ...RECEIPT_FIELDS, hiddenMs: COUNT })) },
    ],
    giveBack: [228, { queue: COUNT, receipts: RECEIPTS }],
    tick: [229, { follows: COUNT, elapsedMs: COUNT, seen: COUNT, seenAgoMs: COUNT }],
    configure: [230, { queue: COUNT, settings: SETTINGS }],
    purge: [231, { queue: COUNT, invocation: LATIN1 }],
    drop: [232, { queue: COUNT }],
    move: [233, { queue: COUNT, moves: listOf(fieldsOf<MessageMove>({ number: COUNT, to: ADDRESS })) }],
    adopt: [234, { fromGroup: COUNT, letters: listOf(NUMBERED_LETTER) }],
    handedOver: [235, { toGroup: COUNT, through: COUNT }],
    commit: [
      236,
      {
        receipts: listOf(fieldsOf({ ...RECEIPT_FIELDS, queue: COUNT, settles: FLAG })),
        transaction: TRANSACTION,
      },
    ],
    sendJob: [
      216,
      { queue: COUNT, invocation: LATIN1, message: NEW_MESSAGE, id: LATIN1, keepMs: COUNT, sentMs: COUNT },
    ],
    report: [217, { queue: COUNT, receipt: RECEIPT, progress: TEXT }],
    finish: [218, { queue: COUNT, receipt: RECEIPT, result: TEXT }],
    fail: [
      219,
      {
        queue: COUNT,
        receipt: RECEIPT,
        failure: optional(fieldsOf({ wallMs: COUNT, error: TEXT })),
        backoffMs: COUNT,
        deadLetters: DEAD_LETTERS,
      },
    ],
    hasten: [220, { queue: COUNT, number: COUNT }],
    remove: [
      221,
      { queue: COUNT, numbers: listOf(COUNT), ended: listOf(fieldsOf({ id: LATIN1, source: COUNT })) },
    ],
    regulate: [222, { queue: COUNT, settings: SETTINGS, gate: GATE_RULES }],
    adoptStories: [223, { fromGroup: COUNT, letters: listOf(LETTER_WITH_STORY) }],
  }),
  tables: QUEUE_TABLES,
  since: 3,
  newerCommands: {
    sendJob: JOBS_VERSION,
    report: JOBS_VERSION,
    finish: JOBS_VERSION,
    fail: JOBS_VERSION,
    hasten: JOBS_VERSION,
    remove: JOBS_VERSION,
    regulate: JOBS_VERSION,
    adoptStories: JOBS_VERSION,
  },
  revisedIn: [REVISED_IN, SHARED_ROWS_VERSION],
  // Only `commit` changes keys, and it is always submitted alone.
  sharesEntries: true,
  spaceOf,
  isBulk: ({ kind }) => kind === 'send' || kind === 'sendJob',
  changesKeys: ({ kind }) => kind === 'commit',
  open: ({ backend, state }) =>
    new Queues(backend, state(keyspaceModule), state(authModule).rights, state(versionsModule)),
  lead: (queues, leader) => new QueueTimekeeper(queues, leader),
};

/** Receiving and deleting need no space, so that workers can empty a full store. */
function spaceOf(command: QueueCommand): number {
  switch (command.kind) {
    case 'commit':
      return keyspaceModule.spaceOf(command.transaction);
    case 'adopt':
    case 'adoptStories':
      return bytesOf(command.letters.map(({ letter }) => letter));
    case 'send':
      return bytesOf(command.messages);
    case 'sendJob':
      return bytesOf([command.message]) + MESSAGE_BYTES + 2 * command.id.length;
    case 'report':
      return command.progress.length;
    case 'finish':
      return command.result.length;
    case 'fail':
      return command.failure?.error.length ?? 0;
    default:
      return 0;
  }
}

function bytesOf(messages: readonly { readonly content: Uint8Array }[]): number {
  return messages.reduce((bytes, { content }) => bytes + content.length + MESSAGE_BYTES, 0);
}
