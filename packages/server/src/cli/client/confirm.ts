/** Asks before a command does what cannot be undone. */

import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { EXIT_FAILED } from '../../terminal/process/exit-codes.ts';
import type { Terminal } from '../../terminal/process/terminal.ts';
import { inputLines } from './input-lines.ts';

/** @throws CommandFailure unless the answer is yes */
export async function confirm(terminal: Terminal, question: string): Promise<void> {
  if (!terminal.isInteractive)
    throw new CommandFailure(
      EXIT_FAILED,
      'nothing was changed. Add --yes where there is no terminal to ask on',
    );
  terminal.error(`${question} [y/N] `);
  for await (const answer of inputLines(terminal.stdin)) {
    if (/^y(es)?$/i.test(answer.trim())) return;
    break;
  }
  throw new CommandFailure(EXIT_FAILED, 'nothing was changed');
}
