/** Now and then deletes more keys than a member applies in one turn, and counts them meanwhile. */
import { op, type Synod } from '@synod/sdk';
import { BATCH_KEYS, judgeBatches } from '../verdict/atomic-rule.ts';
import type { Actor } from './actor.ts';

const KEYS = { prefix: 'bulk/' };
const BATCHES = 5;
const COUNTS_MAX = 30;

export function changeInBulk(actor: Actor<Synod>): void {
  const { stage } = actor;
  const count = async (client: Synod): Promise<number> => {
    const counted = await client.count(KEYS, { stale: true });
    judgeBatches(stage.findings, actor.name, counted);
    return counted;
  };
  const countUntilEmpty = async (client: Synod): Promise<void> => {
    for (let i = 0; i < COUNTS_MAX; i++) if ((await count(client)) === 0) return;
  };
  actor.repeat('bulk changes', async (worked) => {
    const counted = await actor.call({ kind: 'count' }, count);
    if (counted < BATCHES * BATCH_KEYS) {
      const name = stage.uniqueNumber();
      const puts = Array.from({ length: BATCH_KEYS }, (_, i) => op.put(`${KEYS.prefix}${name}/${i}`, ''));
      await actor.call(
        { kind: 'putBatch', name },
        async (client) => (await client.transaction({ do: puts })).revision,
      );
    } else
      await actor.call({ kind: 'deleteBatches' }, (client) =>
        Promise.all([client.delete(KEYS), countUntilEmpty(client)]),
      );
    worked();
    await stage.pause(2_000);
  });
}
