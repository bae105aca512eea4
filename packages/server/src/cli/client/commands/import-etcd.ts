/** `synod import-etcd`. */
import { randomInt } from 'node:crypto';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import { rangeOf } from '@synod/client/key-range.ts';
import { RPC } from '@synod/client/rpc.ts';
import { IMPORT_HELP } from '../../../services/imports/copying/import-options.ts';
import { runImport, sourceNumberOf } from '../../../services/imports/copying/run-import.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, textFlag } from '../../../terminal/commands/flags.ts';
import { EtcdCopy } from '../../imports/etcd-copy.ts';
import { bytesOf } from '../argument-bytes.ts';
import { DESTINATION_FLAGS, destinationOptions } from '../destination-flags.ts';
import { leaseIdOf } from '../key-requests.ts';

export const importEtcd = clientCommand({
  usage: '[options] <destination>',
  description: `Makes the keys of a Synod cluster equal to those at --endpoints, with versions and revisions, and verifies that.
Deletes what an earlier import has brought and the source no longer has. Leaves out keys with a lease, users and history.`,
  flags: {
    prefix: textFlag('only keys with this prefix'),
    follow: booleanFlag(IMPORT_HELP.follow),
    overwrite: booleanFlag(IMPORT_HELP.overwrite),
    others: textFlag(IMPORT_HELP.others),
    ...DESTINATION_FLAGS,
  },
  examples: ['synod --endpoints old:2379 import-etcd --follow new1:2379,new2:2379'],
  async run(context) {
    const { words, flags, globals, client, terminal } = context;
    const [endpoints, ...more] = words;
    if (endpoints === undefined || more.length > 0)
      throw badArguments('import-etcd takes one destination argument');
    const others = (['keep', 'delete'] as const).find((fate) => fate === flags.others);
    if (others === undefined && flags.others !== '') throw badArguments('--others must be keep or delete');
    const options = { follow: flags.follow, overwrite: flags.overwrite, others };
    const target = new EtcdClient(await destinationOptions(endpoints, context));
    const parts = {
      source: client,
      target,
      sourceNumber: sourceNumberOf(globals['discovery-srv'] || globals.endpoints),
      range: rangeOf(bytesOf(flags.prefix), '', { isPrefix: true, isFromKey: false }),
      isWhole: flags.prefix === '',
      options,
    };
    try {
      // A cluster would be verified against itself, and compacted. The import reports a failed call itself.
      if (await areOneCluster(client, target).catch(() => false))
        throw badArguments(
          `${endpoints} is both the source and the destination. Name the source with --endpoints, in a shell without ETCDCTL_ENDPOINTS`,
        );
      const run = options.follow ? { ...options, stop: terminal.interrupted } : options;
      return await runImport('import-etcd', run, () => new EtcdCopy(parts));
    } finally {
      target.close();
    }
  },
});

/** A cluster has several addresses, and two clusters may have the same id. So it asks the source for a new lease of the target. */
async function areOneCluster(source: EtcdClient, target: EtcdClient): Promise<boolean> {
  const idOf = async (client: EtcdClient) => (await client.call(RPC.status, {})).header?.cluster_id;
  if ((await idOf(source)) !== (await idOf(target))) return false;
  const { ID } = await target.call(RPC.leaseGrant, {
    ID: leaseIdOf(randomInt(1, 2 ** 47).toString(16)),
    TTL: 60,
  });
  const { TTL } = await source.call(RPC.leaseTimeToLive, { ID });
  await target.call(RPC.leaseRevoke, { ID });
  return TTL > 0;
}
