/** The chunks that a new backup need not write. They are listed in a temporary file, so that memory does not grow. */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { open, type RootDatabase } from 'lmdb';
import { BackupProblem } from '../backup-problem.ts';
import { PACK_USE_MIN } from './limits.ts';
import type { BackupManifest, StoredChunk } from './manifest.ts';
import { type BackupRepository, DamagedFile } from './repository.ts';

/** Chunks by their id, and by their stamp and place. A stamp alone gives the number of its chunks. */
type Key = string | [stamp: string] | [stamp: string, place: number];

export class KnownChunks {
  private readonly database: RootDatabase<StoredChunk | number, Key>;

  constructor(temporaryDirectory: string) {
    try {
      const directory = mkdtempSync(join(temporaryDirectory, 'synod-backup-'));
      this.database = open({ path: join(directory, 'chunks.lmdb'), noSync: true, overlappingSync: false });
      // The open file stays usable, and not even a kill leaves it behind.
      rmSync(directory, { recursive: true });
    } catch (error) {
      throw new BackupProblem(
        `could not create a temporary file in ${temporaryDirectory}: ${(error as Error).message}`,
      );
    }
  }

  /** Learns what an earlier backup has in sound packs that it uses well. */
  async learn(
    repository: BackupRepository,
    { parts, packs, gaps }: BackupManifest,
    sizes: ReadonlyMap<string, number>,
  ): Promise<void> {
    const isUsable = ([, pack]: StoredChunk): boolean => {
      const { bytes, usedBytes } = packs[pack]!;
      return sizes.get(pack) === bytes && usedBytes >= PACK_USE_MIN * bytes;
    };
    for (const part of parts) {
      let run = { stamp: undefined as string | undefined, count: 0, isWhole: true };
      const endRun = (): void => {
        if (run.stamp !== undefined && run.isWhole) this.database.putSync([`#${run.stamp}`], run.count);
      };
      const take = (chunk: StoredChunk): void => {
        const [, , , , , stamp] = chunk;
        if (stamp !== run.stamp) {
          endRun();
          // A run of a backup with gaps may lack some of what its stamp stands for.
          run = { stamp, count: 0, isWhole: gaps.length === 0 };
        }
        if (isUsable(chunk)) this.add(chunk);
        else run.isWhole = false;
        if (stamp !== undefined) this.database.putSync([`#${stamp}`, run.count++], chunk);
      };
      try {
        for (const page of part.recipe) {
          const chunks = await repository.page(page);
          this.together(() => chunks.forEach(take));
        }
        endRun();
        for (const page of part.recipe.filter(isUsable)) this.add(page);
      } catch (error) {
        // What the rest of the recipe lists is written anew.
        if (!(error instanceof DamagedFile)) throw error;
      }
    }
  }

  /** Many additions cost less in one step. */
  together(work: () => void): void {
    this.database.transactionSync(() => void work());
  }

  add([id, pack, offset, length, bytes]: StoredChunk): void {
    this.database.putSync(id, [id, pack, offset, length, bytes]);
  }

  get(id: string): StoredChunk | undefined {
    return this.database.get(id) as StoredChunk | undefined;
  }

  /** The chunks of a whole run. None: it must be read. */
  *runOf(stamp: string): Generator<StoredChunk> {
    const count = (this.database.get([`#${stamp}`]) ?? 0) as number;
    for (let place = 0; place < count; place++) yield this.database.get([`#${stamp}`, place]) as StoredChunk;
  }

  close(): Promise<void> {
    return this.database.close();
  }
}
