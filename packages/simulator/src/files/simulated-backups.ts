/** Backups of the file store, as far as they concern blobs: hold, capture, read for a while, and end the hold (B3). */
import { blobPath } from '@synod/coordination/files/blobs/blob-shelf.ts';
import { require } from '../model/rule-broken.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { SimulatedBlobDisk } from './simulated-blob-disk.ts';
import type { KeeperParts, SimulatedKeeper } from './simulated-keeper.ts';

const READING_MS_MAX = 5_000;

export class SimulatedBackups {
  count = 0;
  private readonly around: KeeperParts;
  private readonly random: SeededRandom;
  /** What the running backup may read. A member that got no hold, or has restarted since, promises nothing. */
  private captured: {
    readonly isKept: () => boolean;
    readonly disk: unknown;
    readonly paths: Set<string>;
  }[] = [];

  constructor(around: KeeperParts, random: SeededRandom) {
    this.around = around;
    this.random = random;
  }

  /** Until the faults end. */
  async run(sleep: (milliseconds: number) => Promise<void>): Promise<void> {
    const { around, random } = this;
    while (!around.isCalm) {
      let end = (): void => {};
      const ended = new Promise<void>((resolve) => {
        end = resolve;
      });
      const readingMs = sleep(random.below(READING_MS_MAX)).then(() => false);
      const holding = random.pick(around.keepers).holds?.hold(`${this.count++}`, ended);
      if (await Promise.race([holding?.then(() => true), readingMs]))
        this.captured = around.keepers.flatMap((keeper) => this.capture(keeper));
      await readingMs;
      this.captured = [];
      end();
      await sleep(random.below(READING_MS_MAX));
    }
  }

  /** Called before a keeper deletes a file. */
  removing(disk: SimulatedBlobDisk, path: string): void {
    const isRead = this.captured.some((one) => one.disk === disk && one.paths.has(path) && one.isKept());
    require(!isRead, 'B3', () => `${path} is deleted while a backup reads it`);
  }

  private capture(keeper: SimulatedKeeper): SimulatedBackups['captured'] {
    const { checker } = this.around;
    const { holds, disk } = keeper;
    if (!holds?.isHeld) return [];
    const blobs = checker
      .blobs()
      .filter(({ have }) => have.some((number) => checker.diskOf(number) === disk));
    return [
      { isKept: () => keeper.holds === holds && holds.isHeld, disk, paths: new Set(blobs.map(blobPath)) },
    ];
  }
}
