/** Fetches the blobs that this member's disk is to get, and tells the state when it has them. */
import { present } from '../../state/present.ts';
import type { BlobFacts, BlobId } from '../model/blob-upkeep.ts';
import { ignoreRefusal } from '../model/file-refusal.ts';
import { fetchBlock } from './body-reader.ts';
import type { KeeperLife } from './keeper-life.ts';

/** A small blob costs a round trip and a sync, so several are copied at once. */
const RUN_BLOBS_MAX = 8;

export class BlobCopier {
  private readonly life: KeeperLife;
  /** Moves on even after failures, so that blobs without a source do not hold up the others. */
  private from = '';

  constructor(life: KeeperLife) {
    this.life = life;
  }

  /** Copies one large blob or a few small ones at a time, so that clients get most of the disks. @returns whether there is more to do */
  async round(): Promise<boolean> {
    const { ports, shelf, disk } = this.life;
    const { blobs, next } = await ports.state.peek('joining', { disk, from: this.from });
    this.from = next;
    const copied: (BlobId & { plan: number })[] = [];
    let hasProgress = false;
    let toldMs = ports.nowMs();
    const copyOne = async (blob: BlobFacts): Promise<void> => {
      const { plan } = present(
        blob.join.find((join) => join.disk === disk),
        'F6: a blob that joins a disk has a plan for it',
      );
      if (await shelf.exclusively(blob, () => this.copy(blob)).catch(ignoreRefusal))
        copied.push({ life: blob.life, number: blob.number, plan });
    };
    const runs = runsOf(blobs, ports.tuning.blockBytes);
    for (const run of runs) {
      await Promise.all(run.map(copyOne));
      if (copied.length > 0 && (run === runs.at(-1) || ports.nowMs() - toldMs > ports.tuning.roundMs)) {
        await ports.state.change('haveCopies', { disk, blobs: copied.splice(0) });
        hasProgress = true;
        toldMs = ports.nowMs();
      }
    }
    // Blobs that cannot be repaired must not keep the disks busy.
    if (blobs.length > 0 && !hasProgress && next === '') await ports.sleep(ports.tuning.silentMs);
    return hasProgress && next !== '';
  }

  /** @returns whether a good copy is durable now */
  private async copy(blob: BlobFacts): Promise<boolean> {
    const { ports, shelf } = this.life;
    const { format } = shelf;
    if (await shelf.confirm(blob)) return true;
    if (format.fileBytes(blob) > shelf.freeBytes) return false;
    let file: Uint8Array | undefined;
    for (const block of format.blocks(blob)) {
      const bytes = await fetchBlock(this.life, blob, block);
      if (bytes === undefined) return false;
      file ??= new Uint8Array(format.fileBytes(blob));
      file.set(bytes, format.span(blob, block).offset);
    }
    await shelf.write(blob, present(file, 'a blob has a block'));
    ports.observe({ kind: 'copied', bytes: blob.size });
    return true;
  }
}

/** Neighbours share a run while they have at most `bytesMax` together. */
function runsOf(blobs: readonly BlobFacts[], bytesMax: number): BlobFacts[][] {
  const runs: BlobFacts[][] = [];
  let bytes = 0;
  for (const blob of blobs) {
    const run = runs.at(-1);
    bytes += blob.size;
    if (run !== undefined && run.length < RUN_BLOBS_MAX && bytes <= bytesMax) run.push(blob);
    else {
      runs.push([blob]);
      bytes = blob.size;
    }
  }
  return runs;
}
