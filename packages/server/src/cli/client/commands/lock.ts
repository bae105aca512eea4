/** `synod lock`. */
import { LeaseSession } from '@synod/client/lease-session.ts';
import { RPC } from '@synod/client/rpc.ts';
import { enqueue, prefixRange, untilFirst } from '@synod/client/turn.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { secondsFlag } from '../../../terminal/commands/flags.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { bytesOf } from '../argument-bytes.ts';
import { runProgram } from '../run-program.ts';
import { untilStopped } from '../until-stopped.ts';

export const lock = clientCommand({
  usage: '[options] <name> [command arguments…]',
  description: `Waits for the lock and holds it while the command runs, then exits with the command's exit code. Without a command, holds
the lock until Ctrl-C. The command gets the lock's key and revision in ETCD_LOCK_KEY and ETCD_LOCK_REV.`,
  flags: {
    ttl: secondsFlag('seconds until the lock is released if this process dies', { default: 10 }),
  },
  places: ['text', 'command', 'file'],
  examples: [
    'synod lock deploy',
    'synod lock deploy ./deploy.sh',
    'synod lock --ttl 60 backup -- tar -cf data.tar data',
  ],
  async run({ words, flags, client, terminal, print }) {
    const [name, ...program] = words;
    if (name === undefined || name === '')
      throw badArguments('lock takes a lock name argument and an optional command to execute');
    const stop = terminal.interrupted;
    if (program.length === 0) await terminal.endWithReader();
    const session = await LeaseSession.open(client, flags.ttl);
    try {
      const prefix = `${bytesOf(name)}/`;
      const turn = await enqueue(session, prefix, '');
      await untilStopped(untilFirst(client, prefixRange(prefix), turn, { stop }), session, stop);
      if (stop.aborted) throw new CommandFailure(EXIT_FAILED, 'stopped while it waited for the lock');
      const response = await client.call(RPC.range, { key: turn.key });
      if (response.kvs.length === 0) throw new CommandFailure(EXIT_FAILED, 'lock lost on init');
      if (program.length === 0) {
        await print('range', { response, form: 'whole' });
        await untilStopped(undefined, session, stop);
        return EXIT_OK;
      }
      const variables = {
        ETCD_LOCK_KEY: Buffer.from(turn.key, 'latin1').toString('utf8'),
        ETCD_LOCK_REV: String(turn.revision),
      };
      // Once the lease is lost, another client may hold the lock, so the command must stop.
      const end = new AbortController();
      session.lost.then(() => end.abort());
      const running = runProgram(program, variables, AbortSignal.any([stop, end.signal]));
      return await untilStopped(running, session, undefined);
    } finally {
      await session.close();
    }
  },
});
