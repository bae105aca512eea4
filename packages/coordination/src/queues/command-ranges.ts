/**
 * The ranges of the numbers in commands. Members propose nothing outside them. The log can hold larger numbers, which
 * would take a sum past 2^53 or spill over in the key of a row (S10).
 */
import { PRIORITY_MAX } from './limits.ts';
import type { PartAddress, QueueCommand } from './queue-commands.ts';
import type { QueueClock } from './queue-store.ts';

/** Of delays, timeouts, ages and counts of receives. As milliseconds, it is more than a century. */
const AMOUNT_MAX = 2 ** 42;
const QUEUE_TIME_MS_MAX = 2 ** 52;
/** What the two numbers of `rowKey` can hold. */
const GROUP_MAX = 2 ** 32 - 2;
const QUEUE_MAX = 2 ** 48 - 1;

export function isInRange(command: QueueCommand, clock: QueueClock): boolean {
  switch (command.kind) {
    case 'tick':
      return clock.nowMs + command.elapsedMs <= QUEUE_TIME_MS_MAX;
    case 'configure':
    case 'drop':
      return command.queue <= QUEUE_MAX;
    case 'send':
      return command.messages.every(
        ({ delayMs, priority }) => delayMs <= AMOUNT_MAX && priority <= PRIORITY_MAX,
      );
    case 'take':
      return command.hiddenMs <= AMOUNT_MAX && isAddress(command.deadLetters?.to);
    case 'move':
      return command.moves.every(({ to }) => isAddress(to));
    case 'adopt':
      return (
        command.fromGroup <= GROUP_MAX &&
        command.letters.every(
          ({ letter }) =>
            Math.max(letter.receives, letter.ageMs) <= AMOUNT_MAX && letter.priority <= PRIORITY_MAX,
        )
      );
    default:
      return true;
  }
}

function isAddress(address: PartAddress | undefined): boolean {
  return (address?.group ?? 0) <= GROUP_MAX;
}
