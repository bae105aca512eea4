/** `synod toy greet`. */
import { OWN_CALL } from '@synod/client/own-calls.ts';
import { clientCommand } from '../../src/cli/client/client-command.ts';
import { firstWord, report } from '../../src/cli/client/own-commands.ts';

export const greet = clientCommand({
  usage: 'TEXT',
  description: '',
  flags: {},
  examples: ['synod toy greet hello'],
  async run(context) {
    const input = JSON.stringify({ text: firstWord(context, 'a greeting') });
    await context.client.call(OWN_CALL, { service: 'toy', action: 'greet', input });
    return report(context, {}, ['OK']);
  },
});
