/** Checks that the members of a healthy cluster have the same state. */
import { RPC } from '@synod/client/rpc.ts';
import type { Cluster } from './cluster.ts';
import { Problem } from './watchdog.ts';

const HASH_TIMEOUT_MS = 30_000;

/** Compares the keys at one revision, which works while clients write. */
export async function compareKeys(cluster: Cluster): Promise<void> {
  await cluster.watchdog.until('the hashes of the keys', async () => {
    const statuses = await Promise.all(cluster.servers.map((member) => member.call(RPC.status)));
    const revision = Math.min(...statuses.map(({ header }) => header!.revision));
    const answers = await Promise.all(
      cluster.servers.map((member) => member.call(RPC.hashRevision, { revision }, HASH_TIMEOUT_MS)),
    );
    expectEqual(cluster, `keys at revision ${revision}`, answers);
    return true;
  });
}

/** Also compares leases, sessions, znodes and the rest. This needs a moment in which nothing is written. */
export async function compareWholeStates(cluster: Cluster): Promise<void> {
  const appliedIndexes = () =>
    Promise.all(cluster.servers.map(async (member) => (await member.call(RPC.status)).raftAppliedIndex));
  await cluster.watchdog.until('all members to rest at the same entry', async () => {
    const before = await appliedIndexes();
    const answers = await Promise.all(
      cluster.servers.map((member) => member.call(RPC.hash, {}, HASH_TIMEOUT_MS)),
    );
    if (new Set([...before, ...(await appliedIndexes())]).size > 1) return false;
    expectEqual(cluster, `states at entry ${before[0]}`, answers);
    return true;
  });
}

function expectEqual({ servers }: Cluster, what: string, answers: readonly { hash: number }[]): void {
  const hashes = answers.map(({ hash }) => hash);
  if (new Set(hashes).size > 1) throw new Problem(`${servers} have different ${what}: hashes ${hashes}`);
}
