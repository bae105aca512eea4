/** Reads standard input line by line. Accepts UTF-8, and UTF-16 as Windows shells write it. */
import { TextDecoder } from 'node:util';
import { encodingOf } from '@synod/network/files/file-text.ts';
import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { EXIT_INVALID_INPUT } from '../../terminal/process/exit-codes.ts';

/**
 * Yields lines without their line ends. Yields a last line without a line feed too, unless it is empty.
 * @throws CommandFailure if the bytes are not text
 */
export async function* inputLines(stdin: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  let decoder: TextDecoder | undefined;
  let rest = '';
  let count = 0;
  const decoded = (bytes?: Uint8Array): string => {
    try {
      return decoder?.decode(bytes, { stream: bytes !== undefined }) ?? '';
    } catch {
      throw new CommandFailure(
        EXIT_INVALID_INPUT,
        `standard input is no text in UTF-8 from line ${count + 1} on. Save it as UTF-8, and write a byte that is no text as \\xff`,
      );
    }
  };
  for await (const bytes of stdin) {
    decoder ??= new TextDecoder(encodingOf(bytes), { fatal: true });
    const lines = (rest + decoded(bytes)).split('\n');
    rest = lines.pop()!;
    for (const line of lines) {
      count++;
      yield line.replace(/\r$/, '');
    }
  }
  rest += decoded();
  if (rest !== '') yield rest;
}
