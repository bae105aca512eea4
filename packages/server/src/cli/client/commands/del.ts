/** `synod del`. */
import { RPC } from '@synod/client/rpc.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { DEL_FLAGS, deleteRequestOf } from '../key-requests.ts';

export const del = clientCommand({
  usage: '[options] <key> [range_end]',
  description:
    'Prints the number of deleted keys. With [range_end], deletes the keys from <key> up to but not including it.',
  flags: DEL_FLAGS,
  examples: [
    'synod del greeting',
    'synod del --prefix config/',
    'synod del a c                  all keys from a up to but not including c',
    'synod del --prev-kv greeting   prints what was deleted',
  ],
  async run({ words, flags, client, print }) {
    await print('deleteRange', await client.call(RPC.deleteRange, deleteRequestOf(words, flags)));
    return EXIT_OK;
  },
});
