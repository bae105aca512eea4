/** `synod elect`. */
import { leaders } from '@synod/client/leader-observer.ts';
import { LeaseSession } from '@synod/client/lease-session.ts';
import { RPC } from '@synod/client/rpc.ts';
import { enqueue, prefixRange, untilFirst } from '@synod/client/turn.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag } from '../../../terminal/commands/flags.ts';
import { EXIT_FAILED, EXIT_INTERRUPTED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { bytesOf } from '../argument-bytes.ts';
import { untilStopped } from '../until-stopped.ts';

/** The default of etcd's sessions. */
const SESSION_TTL_SECONDS = 60;

export const elect = clientCommand({
  usage: '[options] <election> [proposal]',
  description: `With a proposal: waits to become leader, then leads until Ctrl-C. With --listen: prints the leader's proposal, and
again whenever the leader changes.`,
  flags: { listen: booleanFlag('only print who leads', { short: 'l' }) },
  examples: ['synod elect scheduler "$(hostname)"', 'synod elect --listen scheduler'],
  async run({ words, flags, client, terminal, print }) {
    const [name, proposal, ...more] = words;
    if (name === undefined || more.length > 0)
      throw badArguments('elect takes one election name argument and an optional proposal argument');
    const prefix = `${bytesOf(name)}/`;
    await terminal.endWithReader();
    if (flags.listen || proposal === undefined) {
      if (proposal !== undefined) throw badArguments('proposal given but -l is set');
      for await (const { header, record } of leaders(client, prefix, terminal.interrupted))
        await print('range', { response: { header, kvs: [record], more: false, count: 0 }, form: 'whole' });
      return EXIT_INTERRUPTED;
    }
    const stop = terminal.interrupted;
    const session = await LeaseSession.open(client, SESSION_TTL_SECONDS);
    try {
      const turn = await enqueue(session, prefix, bytesOf(proposal));
      await untilStopped(untilFirst(client, prefixRange(prefix), turn, { stop }), session, stop);
      if (stop.aborted) throw new CommandFailure(EXIT_FAILED, 'stopped while it waited to lead');
      const response = await client.call(RPC.range, { key: turn.key });
      await print('range', { response, form: 'whole' });
      await untilStopped(undefined, session, stop);
      return EXIT_OK;
    } finally {
      await session.close();
    }
  },
});
