/** `synod put`. */
import { RPC } from '@synod/client/rpc.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { PUT_FLAGS, putRequestOf } from '../key-requests.ts';

export const put = clientCommand({
  usage: '[options] <key> <value>',
  description: `Without <value>, reads the value from standard input, including a final newline. Write -- before a value that starts
with -.`,
  flags: PUT_FLAGS,
  examples: [
    'synod put greeting hello',
    'synod put greeting < file',
    'synod put temperature -- -5',
    'synod put --lease 694d7a2c9f0a1b2c presence/me here',
    'synod put --prev-kv greeting again',
  ],
  async run({ words, flags, client, terminal, print }) {
    const request = await putRequestOf(words, flags, terminal.stdin);
    await print('put', await client.call(RPC.put, request));
    return EXIT_OK;
  },
});
