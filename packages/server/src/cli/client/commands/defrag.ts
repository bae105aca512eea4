/** `synod defrag`. */
import { RPC } from '@synod/client/rpc.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { askOne, CLUSTER_FLAG, endpointsToAsk } from '../every-endpoint.ts';
import { goDuration } from '../writers/go-formats.ts';

export const defrag = clientCommand({
  usage: '[options]',
  description: 'Returns the space that compaction has freed, one member at a time, however long it takes.',
  flags: CLUSTER_FLAG,
  examples: ['synod defrag', 'synod defrag --cluster'],
  async run({ flags, client, terminal, say, isGiven }) {
    const isPatient = !isGiven('command-timeout');
    let code = EXIT_OK;
    for (const endpoint of await endpointsToAsk(client, flags.cluster)) {
      const began = performance.now();
      const asked = await askOne(client, endpoint, (only) => only.call(RPC.defragment, {}, { isPatient }));
      const took = goDuration(performance.now() - began);
      if (asked.kind === 'answer')
        say(`Finished defragmenting etcd member[${endpoint.text}]. took ${took}\n`);
      else {
        terminal.error(`Failed to defragment etcd member[${endpoint.text}]. took ${took}. (${asked.text})\n`);
        code = EXIT_FAILED;
      }
    }
    return code;
  },
});
