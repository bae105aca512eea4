/**
 * The ranges of the numbers in commands. Members propose nothing outside them. The log can hold larger numbers, which
 * would take a sum past 2^53 or spill over in the key of a row (S10).
 */
import { JOB_ID_LENGTH_MAX, PRIORITY_MAX, QUEUE_TIME_MS_MAX } from './limits.ts';
import type {
  Letter,
  MessageStory,
  NewJob,
  NewMessage,
  PartAddress,
  QueueCommand,
} from './queue-commands.ts';
import { ROW_NUMBER_MAX, RULES_MARK } from './queue-rows.ts';

/** Of delays, timeouts, ages and counts of receives. As milliseconds, it is more than a century. */
export const AMOUNT_MAX = 2 ** 42;
/** What the first number of `rowKey` can hold. */
const GROUP_MAX = 2 ** 32 - 2;

export function isInRange(command: QueueCommand, clock: { readonly nowMs: number }): boolean {
  switch (command.kind) {
    case 'tick':
      return clock.nowMs + command.elapsedMs <= QUEUE_TIME_MS_MAX;
    case 'configure':
    case 'drop':
      return command.queue <= ROW_NUMBER_MAX;
    case 'regulate':
    case 'regulateRunning': {
      const { perMs = 1 } = command.gate.limit ?? {};
      return command.queue <= ROW_NUMBER_MAX && perMs >= 1 && perMs <= AMOUNT_MAX;
    }
    case 'send':
      return command.messages.every(isMessage);
    case 'sendJob':
      return isNewJob(command);
    case 'sendJobs':
      return command.jobs.every(({ job }) => isNewJob(job));
    case 'setRecurring': {
      const { job, dueMs } = command.recurring;
      return isNewJob(job) && Math.max(dueMs, job.sentMs) <= ROW_NUMBER_MAX;
    }
    case 'removeRecurring':
      return command.id.length <= JOB_ID_LENGTH_MAX;
    case 'recur':
      return command.runs.every(
        ({ queue, id, job, nextMs = 0 }) =>
          Math.max(queue, nextMs, job.sentMs) <= ROW_NUMBER_MAX &&
          id.length <= JOB_ID_LENGTH_MAX &&
          isNewJob(job),
      );
    case 'postpone':
      return command.delayMs <= AMOUNT_MAX;
    case 'fail':
      return command.backoffMs <= AMOUNT_MAX && isAddress(command.deadLetters?.to);
    case 'remove':
      return command.ended.every(
        ({ id, source }) => id.length <= JOB_ID_LENGTH_MAX && source <= ROW_NUMBER_MAX,
      );
    case 'take':
      return command.hiddenMs <= AMOUNT_MAX && isAddress(command.deadLetters?.to);
    case 'move':
      return command.moves.every(({ to }) => isAddress(to));
    case 'adopt':
    case 'adoptStories':
      return command.fromGroup <= GROUP_MAX && command.letters.every(({ letter }) => isLetter(letter));
    default:
      return true;
  }
}

function isMessage({ delayMs, priority }: NewMessage): boolean {
  return delayMs <= AMOUNT_MAX && priority <= PRIORITY_MAX;
}

function isNewJob(job: NewJob): boolean {
  return isMessage(job.message) && isJob(job);
}

function isJob({ id, keepMs }: Pick<MessageStory, 'id' | 'keepMs'>): boolean {
  return id.length <= JOB_ID_LENGTH_MAX && id !== RULES_MARK && keepMs <= AMOUNT_MAX;
}

function isLetter({ receives, ageMs, priority, source, story }: Letter): boolean {
  if (Math.max(receives, ageMs) > AMOUNT_MAX || priority > PRIORITY_MAX) return false;
  return story === undefined || (isJob(story) && story.moves <= AMOUNT_MAX && source <= ROW_NUMBER_MAX);
}

function isAddress(address: PartAddress | undefined): boolean {
  return (address?.group ?? 0) <= GROUP_MAX;
}
