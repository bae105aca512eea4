/** `synod options`. */

import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { EXIT_OK } from '../../../terminal/process/exit-codes.ts';

export const options = clientCommand({
  usage: '',
  description: '',
  flags: {},
  examples: ['synod options'],
  async run({ say }) {
    const { GLOBAL_FLAGS_TITLE, globalFlagLines } = await import('../help.ts');
    say(`${GLOBAL_FLAGS_TITLE}\n\n${globalFlagLines()}\n`);
    return EXIT_OK;
  },
});
