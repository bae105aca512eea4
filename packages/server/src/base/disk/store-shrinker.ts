/** A store keeps the pages of deleted rows. Near the floor, this gives them back to the file system. */
import type { Backend } from '@synod/coordination';
import type { Log } from '@synod/runtime/log/log.ts';
import type { DiskFigures } from './disk-api.ts';
import { NEAR_FACTOR, SHRINK_PAUSE_MS } from './limits.ts';

export class StoreShrinker {
  private readonly store: Pick<Backend, 'sizes' | 'defragment'>;
  private readonly log: Log;
  private nextMs = 0;

  constructor(store: Pick<Backend, 'sizes' | 'defragment'>, log: Log) {
    this.store = store;
    this.log = log;
  }

  tick({ freeBytes, floorBytes }: DiskFigures): void {
    if (freeBytes >= NEAR_FACTOR * floorBytes || performance.now() < this.nextMs) return;
    const { totalBytes, usedBytes } = this.store.sizes();
    // The copy must be worth its cost.
    if (totalBytes - usedBytes < Math.max(usedBytes / 2, floorBytes / 16)) return;
    this.nextMs = Number.POSITIVE_INFINITY;
    this.store.defragment((error) => {
      this.nextMs = performance.now() + SHRINK_PAUSE_MS;
      if (error !== undefined)
        this.log.debug(`the store cannot give back unused space yet: ${error.message}`);
    });
  }
}
