/** Consul's blocking reads must hear of a deletion (L5). One that does not runs into its timeout, and the activity never works. */
import type { Pair } from '../../interop/consul/npm-client.ts';
import type { Actor } from './actor.ts';
import type { ConsulClient } from './drivers.ts';

const BLOCK_MS = 500;

export function awaitDeletions(actor: Actor<ConsulClient>): void {
  const { stage } = actor;
  actor.repeat('blocking reads', async (worked) => {
    const key = `blocking/${stage.uniqueNumber()}`;
    const pair = await actor.call({ kind: 'awaitDeletion', key }, async (client) => {
      await client.kv.set(key, key);
      const { ModifyIndex: index } = (await client.kv.get(key)) as Pair;
      const deletion = stage.pause(BLOCK_MS).then(() => client.kv.del(key));
      return (await Promise.all([client.kv.get({ key, index, wait: '1m' }), deletion]))[0];
    });
    if (pair === undefined) worked();
  });
}
