/** Fills a cluster for the scenarios that touch its whole store. */
import { generateLoad, type LoadedCluster } from './load-generator.ts';

export interface StoreShape {
  readonly keys: number;
  readonly valueBytes: number;
  readonly putsPerTransaction: number;
}

/** Every call writes the same keys, from the first on. */
export async function fill(
  cluster: LoadedCluster,
  { keys, valueBytes, putsPerTransaction }: StoreShape,
): Promise<void> {
  const sizes = `--txn-ops=${putsPerTransaction} --val-size=${valueBytes} --key-space-size=${keys}`;
  await generateLoad(cluster, {
    clients: 10,
    command: `txn-put --total=${keys / putsPerTransaction} ${sizes}`,
  });
}

/** Of the values. */
export const mebibytesOf = ({ keys, valueBytes }: StoreShape): number => (keys * valueBytes) / 2 ** 20;
