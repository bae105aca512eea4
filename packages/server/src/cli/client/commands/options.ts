/** `synod options`. */

import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { EXIT_OK } from '../../../terminal/process/exit-codes.ts';

export const options = clientCommand({
  isOffline: true,
  usage: '',
  description: '',
  flags: {},
  examples: ['synod options'],
  async run({ say }) {
    say((await import('../help.ts')).globalFlagsHelp());
    return EXIT_OK;
  },
});
