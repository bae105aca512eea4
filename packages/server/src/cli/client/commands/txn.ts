/** `synod txn`. */
import { RPC } from '@synod/client/rpc.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag } from '../../../terminal/commands/flags.ts';
import { EXIT_INVALID_INPUT, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { inputLines } from '../input-lines.ts';
import { parseComparison, parseOperation } from '../transaction-language.ts';

export const txn = clientCommand({
  usage: '[options]',
  description: `Reads three groups of lines from standard input, each ended by an empty line: comparisons, operations to run if all
comparisons are true, and operations to run otherwise. A comparison is TARGET("key") OPERATOR "operand", where TARGET is
version, create, mod, value or lease and OPERATOR is =, !=, < or >. An operation is a line of get, put or del with its options.`,
  flags: { interactive: booleanFlag('print a prompt before each group', { short: 'i' }) },
  examples: [
    'synod txn -i',
    String.raw`printf 'value("door") = "open"\n\nput door closed\n\nget door\n\n' | synod txn`,
  ],
  async run({ words, flags, client, terminal, say, print }) {
    if (words.length > 0) throw badArguments('txn command does not accept argument');
    const lines = inputLines(terminal.stdin);
    const tell = (text: string): void => {
      if (flags.interactive) say(`${text}\n`);
    };
    tell('compares:');
    const compare = await group('comparisons', lines, parseComparison);
    tell('success requests (get, put, del):');
    const success = await group('success requests', lines, parseOperation);
    tell('failure requests (get, put, del):');
    const failure = await group('failure requests', lines, parseOperation);
    await print('transaction', await client.call(RPC.transaction, { compare, success, failure }));
    return EXIT_OK;
  },
});

/** Reads up to the next empty line. */
async function group<Parsed>(
  name: string,
  lines: AsyncGenerator<string>,
  parse: (line: string) => Parsed | Promise<Parsed>,
): Promise<Parsed[]> {
  const parsed: Parsed[] = [];
  for (;;) {
    const next = await lines.next();
    if (next.done === true)
      // The input may be truncated, and half a transaction must not run.
      throw new CommandFailure(
        EXIT_INVALID_INPUT,
        `EOF: an empty line ends each of the three groups, and none came after the ${name}`,
      );
    if (next.value.trim() === '') return parsed;
    parsed.push(await parse(next.value));
  }
}
