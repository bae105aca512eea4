/** `synod completion`. */

import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import { COMPLETION_SHELLS } from '../../../terminal/commands/command-line-description.ts';
import { EXIT_OK } from '../../../terminal/process/exit-codes.ts';

export const completion = clientCommand({
  isOffline: true,
  usage: 'bash|zsh|fish',
  description: 'Prints a script that makes the shell complete commands and flags of synod.',
  flags: {},
  places: [COMPLETION_SHELLS],
  examples: [
    'source <(synod completion bash)        in ~/.bashrc',
    'source <(synod completion zsh)         in ~/.zshrc, after compinit',
    'synod completion fish > ~/.config/fish/completions/synod.fish',
  ],
  async run({ words, say, describeCommandLine }) {
    const shell = COMPLETION_SHELLS.find((name) => name === words[0]);
    if (shell === undefined || words.length > 1)
      throw badArguments(`completion takes the name of a shell: ${COMPLETION_SHELLS.join(', ')}`);
    const description = await describeCommandLine();
    if (shell === 'fish') {
      const { fishScript } = await import('../../completion/fish-script.ts');
      say(fishScript(description));
    } else {
      const { bashScript, zshScript } = await import('../../completion/shell-functions.ts');
      say(shell === 'bash' ? bashScript(description) : zshScript(description));
    }
    return EXIT_OK;
  },
});
