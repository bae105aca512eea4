/** `synod make-mirror`. */
import { EtcdClient } from '@synod/client/etcd-client.ts';
import { rangeOf } from '@synod/client/key-range.ts';
import { type MirrorOptions, mirror } from '@synod/client/mirror.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, numberFlag, textFlag } from '../../../terminal/commands/flags.ts';
import { EXIT_INTERRUPTED } from '../../../terminal/process/exit-codes.ts';
import { printable } from '../../../terminal/process/help-layout.ts';
import { bytesOf } from '../argument-bytes.ts';
import { DESTINATION_FLAGS, destinationOptions } from '../destination-flags.ts';

const REPORT_INTERVAL_MS = 30_000;

export const makeMirror = clientCommand({
  usage: '[options] <destination>',
  description: `Copies all keys to another cluster, then every change until Ctrl-C. Prints the number of written keys every 30 seconds.
Continues after restarts of either cluster. Does not copy leases, users and history.`,
  flags: {
    prefix: textFlag('copy only keys with this prefix'),
    rev: numberFlag('copy only changes from this revision on, not the existing keys'),
    'max-txn-ops': numberFlag('maximum number of keys per transaction', { default: 128 }),
    'dest-prefix': textFlag('replaces --prefix in the destination; empty: keep it'),
    'no-dest-prefix': booleanFlag('remove --prefix in the destination'),
    ...DESTINATION_FLAGS,
  },
  examples: [
    'synod --endpoints old:2379 make-mirror new:2379',
    'synod --endpoints old:2379 make-mirror --prefix config/ --dest-prefix copy/ new1:2379,new2:2379',
  ],
  async run(context) {
    const { words, flags, client, terminal, say } = context;
    const [endpoints, ...more] = words;
    if (endpoints === undefined || more.length > 0)
      throw badArguments('make-mirror takes one destination argument');
    if (flags['no-dest-prefix'] && flags['dest-prefix'] !== '')
      throw badArguments('`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one');
    if (flags['max-txn-ops'] < 1) throw badArguments('--max-txn-ops must be at least 1');
    const destination = new EtcdClient(await destinationOptions(endpoints, context));
    const prefix = bytesOf(flags.prefix);
    const inPlace = flags['no-dest-prefix'] ? '' : bytesOf(flags['dest-prefix']) || prefix;
    const options: MirrorOptions = {
      range: rangeOf(prefix, '', { isPrefix: true, isFromKey: false }),
      fromRevision: Math.max(0, flags.rev),
      operationsMax: flags['max-txn-ops'],
      rename: (key: string) => inPlace + key.slice(prefix.length),
      onWait: (side, failure) =>
        terminal.error(
          failure
            ? `Waiting for the ${side}: ${printable(failure.message)}\n`
            : `The ${side} answers again.\n`,
        ),
    };
    let written = 0;
    const timer = setInterval(() => say(`${written}\n`), REPORT_INTERVAL_MS);
    try {
      for await (const count of mirror(client, destination, options, terminal.interrupted)) written += count;
      return EXIT_INTERRUPTED;
    } finally {
      clearInterval(timer);
      destination.close();
    }
  },
});
