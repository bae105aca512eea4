/** Queues as a module of the state, and their commands as bytes in the log. It runs in group 0 and in groups of its own. */
import { MalformedBytes } from '@synod/consensus';
import {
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
import { JOB_RULES_VERSION, JOBS_VERSION, REVISED_IN, SHARED_ROWS_VERSION } from './limits.ts';
import type {
  DueRun,
  JobsSend,
  MessageMove,
  NewJob,
  PartAddress,
  QueueCommand,
  QueueResult,
  Receipt,
  ReceiptDemand,
} from './queue-commands.ts';
import {
  GATE_RULES,
  GATE_RULES_WITH_RUNNING,
  LETTER_WITH_STORY,
  NEW_JOB,
  NEW_MESSAGE,
  NUMBERED_LETTER,
  SETTINGS,
} from './queue-rows.ts';
import { QueueTimekeeper } from './queue-timekeeper.ts';
import { QUEUE_TABLES, Queues } from './queues.ts';

/** About what a message takes in the store besides its content. */
const MESSAGE_BYTES = 96;

const BULK_KINDS = new Set<QueueCommand['kind']>(['send', 'sendJob', 'sendJobs', 'setRecurring', 'recur']);

const RECEIPT_FIELDS = { number: COUNT, fence: COUNT };
const RECEIPT = fieldsOf<Receipt>(RECEIPT_FIELDS);
const RECEIPTS = listOf(RECEIPT);
const DEMAND = oneOf<ReceiptDemand>('any', 'latest', 'held');
const ADDRESS = fieldsOf<PartAddress>({ queue: COUNT, group: optional(COUNT) });
const DEAD_LETTERS = optional(fieldsOf({ receivesMax: COUNT, to: ADDRESS }));
const SENT_JOB = fieldsOf<JobsSend['jobs'][number]>({
  job: NEW_JOB,
  mode: oneOf('add', 'replace', 'duplicate'),
});
const DUE_RUN = fieldsOf<DueRun>({
  queue: COUNT,
  id: LATIN1,
  stamp: COUNT,
  job: NEW_JOB,
  nextMs: optional(COUNT),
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
    sendJobs: [191, { queue: COUNT, invocation: LATIN1, jobs: listOf(SENT_JOB) }],
    postpone: [192, { queue: COUNT, receipt: RECEIPT, delayMs: COUNT }],
    regulateRunning: [193, { queue: COUNT, settings: SETTINGS, gate: GATE_RULES_WITH_RUNNING }],
    follow: [194, { queue: COUNT, roomBytes: COUNT }],
    setRecurring: [
      195,
      { queue: COUNT, recurring: fieldsOf({ job: NEW_JOB, schedule: TEXT, dueMs: COUNT }) },
    ],
    removeRecurring: [196, { queue: COUNT, id: LATIN1 }],
    recur: [197, { runs: listOf(DUE_RUN) }],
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
    sendJobs: JOB_RULES_VERSION,
    postpone: JOB_RULES_VERSION,
    regulateRunning: JOB_RULES_VERSION,
    follow: JOB_RULES_VERSION,
    setRecurring: JOB_RULES_VERSION,
    removeRecurring: JOB_RULES_VERSION,
    recur: JOB_RULES_VERSION,
  },
  revisedIn: [REVISED_IN, SHARED_ROWS_VERSION],
  // Only `commit` changes keys, and it is always submitted alone.
  sharesEntries: true,
  spaceOf,
  isBulk: ({ kind }) => BULK_KINDS.has(kind),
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
      return bytesOfJob(command);
    case 'sendJobs':
      return command.jobs.reduce((bytes, { job }) => bytes + bytesOfJob(job), 0);
    case 'recur':
      return command.runs.reduce((bytes, { job }) => bytes + bytesOfJob(job), 0);
    case 'setRecurring':
      return bytesOfJob(command.recurring.job) + command.recurring.schedule.length;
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

function bytesOfJob({ message, id }: NewJob): number {
  return message.content.length + 2 * MESSAGE_BYTES + 2 * id.length;
}

function bytesOf(messages: readonly { readonly content: Uint8Array }[]): number {
  return messages.reduce((bytes, { content }) => bytes + content.length + MESSAGE_BYTES, 0);
}
