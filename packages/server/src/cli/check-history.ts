/** `synod check FILE`: checks whether a recorded history is linearizable. */
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { firstForeignLine, textOfFile } from '@synod/network/files/file-text.ts';
import {
  checkHistory,
  formatOperation,
  type HistoryOperation,
  HistoryProblem,
  parseHistory,
} from '@synod/simulator';
import { EXIT_FAILED, EXIT_OK, EXIT_USAGE } from '../terminal/process/exit-codes.ts';

/** How many operations of the longest valid order to print. */
const SHOWN_MAX = 10;

/** @param path `-` is standard input @returns the exit code */
export async function checkHistoryFile(path: string): Promise<number> {
  const name = path === '-' ? 'standard input' : path;
  let history: HistoryOperation[];
  try {
    const bytes = path === '-' ? await buffer(process.stdin) : await readFile(path);
    const text = textOfFile(bytes);
    if (text === undefined)
      throw new HistoryProblem(`line ${firstForeignLine(bytes)} is no text in UTF-8. Save it as UTF-8`);
    history = parseHistory(linesOf(text));
    if (history.length === 0) throw new HistoryProblem('there is no operation in it');
  } catch (error) {
    const isExpected = error instanceof HistoryProblem || (error instanceof Error && 'code' in error);
    if (!isExpected) throw error;
    process.stderr.write(`synod check: ${name}: ${error.message}\n`);
    return EXIT_USAGE;
  }
  const verdict = checkHistory(history);
  switch (verdict.kind) {
    case 'linearizable':
      process.stdout.write(`linearizable: ${verdict.operations} operations on ${verdict.keys} keys\n`);
      return EXIT_OK;
    case 'undecided':
      process.stdout.write(
        `undecided: key ${verdict.key} has more than ${verdict.states} states to search\n`,
      );
      return EXIT_FAILED;
    case 'notLinearizable': {
      process.stdout.write(`not linearizable: key ${verdict.key}. This fits nowhere:\n`);
      process.stdout.write(`  ${formatOperation(verdict.stuckAt)}\n`);
      process.stdout.write(
        `after the longest order that works (${verdict.longest.length} operations), which ends with\n`,
      );
      for (const operation of verdict.longest.slice(-SHOWN_MAX))
        process.stdout.write(`  ${formatOperation(operation)}\n`);
      return EXIT_FAILED;
    }
  }
}

/** One operation per line. Accepts a JSON array too, and an array that lost its brackets but kept its commas. */
function linesOf(text: string): string {
  const trimmed = text.trim();
  if (trimmed.startsWith('['))
    try {
      const operations: unknown = JSON.parse(trimmed);
      if (Array.isArray(operations)) return operations.map((one) => JSON.stringify(one)).join('\n');
    } catch {
      // parseHistory reports the wrong line.
    }
  return text.replace(/\r\n?/g, '\n').replace(/(?<=\}),[ \t]*$/gm, '');
}
