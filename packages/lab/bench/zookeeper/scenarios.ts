/** Synod beside ZooKeeper, under ZooKeeper's clients. */
import { setTimeout as sleep } from 'node:timers/promises';
import { askWord } from '../../../server/test/capabilities/zookeeper/frame-client.ts';
import { residentBytes } from '../../harness/server-usage.ts';
import { type Ensemble, startSynod, startZooKeeper } from '../../interop/zookeeper/ensembles.ts';
import type { Comparison, Rivals } from '../comparison/compare.ts';
import { clientsText, measureRate, type Rate, recordRate } from '../comparison/rate.ts';
import { ClosedLoop, fill, OPERATIONS, ZNODES_IN_USE } from './load.ts';

const CLIENT_COUNTS = [1, 100];
/** Both compilers need this long for each kind of request. */
const WARM_UP = { clients: 10, seconds: 10 };
/** New connections run for so long before they are measured. */
const LEAD_IN_SECONDS = 0.3;
const SECONDS = 1.5;
const REST_MS = 3_000;

const rivals = (memberCount: number): Rivals<Ensemble> => ({
  peerName: 'ZooKeeper',
  // The heap that zkServer.sh gives it.
  peer: () => startZooKeeper({ memberCount, settings: [], flags: ['-Xmx1000m'] }),
  synod: (target) => startSynod({ memberCount, settings: [], flags: [] }, { target }),
});

export async function zookeeper(comparison: Comparison): Promise<void> {
  const ensembles = await comparison.start(rivals(3));
  await ensembles.once(({ ports }) => fill(ports[0]!, ZNODES_IN_USE));
  for (const [operation, frames] of Object.entries(OPERATIONS)) {
    await ensembles.once((ensemble) => measure(ensemble, frames, WARM_UP));
    for (const clients of CLIENT_COUNTS)
      await ensembles.inRounds(async (ensemble, record) => {
        const rate = await measure(ensemble, frames, { clients, seconds: SECONDS });
        recordRate(record, `${operation}s, ${clientsText(clients)}`, rate);
      });
  }
}

export async function znodes(comparison: Comparison): Promise<void> {
  const members = await comparison.start(rivals(1));
  await members.once(async ({ ports, processIds }, record) => {
    await fill(ports[0]!, 1_000_000);
    await sleep(REST_MS);
    record(
      { title: 'memory of a member with 1,000,000 znodes', unit: 'MiB' },
      residentBytes(processIds) / 2 ** 20,
    );
  });
}

async function measure(
  { ports, processIds }: Ensemble,
  frames: readonly Buffer[],
  { clients, seconds }: typeof WARM_UP,
): Promise<Rate> {
  // A single client is at a follower on both sides.
  const isLeaderFirst = (await askWord(ports[0]!, 'srvr')).includes('Mode: leader');
  const loop = await ClosedLoop.open(isLeaderFirst ? ports.toReversed() : ports, clients);
  try {
    await loop.run(frames, LEAD_IN_SECONDS);
    return await measureRate(processIds, () => loop.run(frames, seconds));
  } finally {
    await loop.close();
  }
}
