/** `synod toy greet`. */
import { ownService } from '@synod/client/own-calls.ts';
import { clientCommand } from '../../src/terminal/commands/client-command.ts';
import { callService, firstWord, report } from '../../src/terminal/commands/own-commands.ts';

export const TOY_CALLS = ownService<{ greet(input: { text: string }): object }>({
  name: 'toy',
  actions: { greet: { access: 'user', needs: { text: 'text' }, audit: [] } },
});

export const greet = clientCommand({
  usage: 'TEXT',
  description: '',
  flags: {},
  examples: ['synod toy greet hello'],
  async run(context) {
    await callService(context, TOY_CALLS, 'greet', { text: firstWord(context, 'a greeting') });
    return report(context, {}, ['OK']);
  },
});
