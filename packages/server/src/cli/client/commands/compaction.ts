/** `synod compaction`. */
import { RPC } from '@synod/client/rpc.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag } from '../../../terminal/commands/flags.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';

export const compaction = clientCommand({
  usage: '[options] <revision>',
  description:
    'Deletes the history before this revision: it can no longer be read or watched. `now` is the current revision.',
  flags: { physical: booleanFlag('wait until the old revisions are deleted, however long it takes') },
  examples: ['synod compaction 1000', 'synod compaction --physical now'],
  async run({ words, flags, client, say }) {
    const [text, ...more] = words;
    if (text === undefined || more.length > 0) throw badArguments('compaction command needs 1 argument');
    const isNow = text === 'now';
    const given = /^-?\d+$/.test(text) ? Number(text) : Number.NaN;
    const revision = isNow
      ? (await client.call(RPC.range, { key: '\0', count_only: true })).header!.revision
      : given;
    if (!Number.isSafeInteger(revision))
      throw new CommandFailure(
        EXIT_FAILED,
        `${JSON.stringify(text)} is no revision: write a whole number, or now`,
      );
    await client
      .call(RPC.compact, { revision, physical: flags.physical }, { isPatient: flags.physical })
      .catch((error) => {
        if (!isNow || !error.message.includes('has been compacted')) throw error;
      });
    say(`compacted revision ${revision}\n`);
    return EXIT_OK;
  },
});
