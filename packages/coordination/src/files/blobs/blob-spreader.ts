/** Sends a new blob to the disks with the most room, and collects their receipts. */
import { FileRefusal } from '../model/file-refusal.ts';
import type { WrittenBlob } from '../model/file-values.ts';
import type { DiskView, StoreView } from './disk-watch.ts';
import type { KeeperLife } from './keeper-life.ts';
import type { SizedBlob } from './keeper-ports.ts';

/** Its receipts go on growing while the rest of the body is written. */
interface SpreadingBlob extends WrittenBlob {
  receipts: readonly number[];
  expected: readonly number[];
}

export class BlobSpreader {
  private readonly life: KeeperLife;
  /** Of blobs that have enough receipts and are still being sent. */
  private trailingBytes = 0;
  /** Disks that answer probes and sit on a blob. They are passed over, or blobs would pile up in memory. */
  private readonly stalled = new Set<number>();
  private readonly lastReceiptMs = new Map<number, number>();

  constructor(life: KeeperLife) {
    this.life = life;
  }

  /** Resolves when enough disks have synced the file. */
  async spread(blob: SizedBlob, file: Uint8Array): Promise<WrittenBlob> {
    const { ports, watch } = this.life;
    // A disk may just have come into service.
    const view = await watch.refresh();
    const written: SpreadingBlob = { number: blob.number, size: blob.size, receipts: [], expected: [] };
    let allSent: Promise<void> = Promise.resolve();
    await new Promise<void>((resolve, reject) => {
      allSent = this.send({ blob, file, written }, view, resolve).catch(reject);
    });
    this.trailingBytes += blob.size;
    void allSent.then(() => {
      this.trailingBytes -= blob.size;
    });
    if (this.trailingBytes > ports.tuning.trailingBytesMax && written.expected.length > 0)
      await this.awaitTrailing(written, allSent);
    return written;
  }

  private async awaitTrailing(written: WrittenBlob, allSent: Promise<void>): Promise<void> {
    const { ports } = this.life;
    const { silentMs } = ports.tuning;
    // A disk that is only slow sets the pace, so that copies do not fall ever further behind.
    const isMoving = (disk: number) =>
      ports.nowMs() - (this.lastReceiptMs.get(disk) ?? Number.NEGATIVE_INFINITY) < silentMs;
    do await Promise.race([allSent, ports.sleep(silentMs)]);
    while (written.expected.some(isMoving));
    for (const disk of written.expected) {
      this.stalled.add(disk);
      void allSent.then(() => this.stalled.delete(disk));
    }
  }

  /** One sender for each wanted copy takes disks from the list until one of them gives a receipt. */
  private async send(
    { blob, file, written }: { blob: SizedBlob; file: Uint8Array; written: SpreadingBlob },
    { disks, copiesWanted, receiptsNeeded }: StoreView,
    isEnough: () => void,
  ): Promise<void> {
    const candidates = disks
      .filter(({ status }) => status === 'in')
      .map((disk) => (this.stalled.has(disk.number) ? { ...disk, isReachable: false } : disk))
      .sort(byPreference);
    let refusal: 'unavailable' | 'noSpace' = 'unavailable';
    // A disk that seems unreachable is tried only if the write would fail without it.
    const isWorthTrying = (disk: DiskView) =>
      disk.isReachable || written.receipts.length + written.expected.length < receiptsNeeded;
    const sendCopy = async (): Promise<void> => {
      for (let next = candidates[0]; next !== undefined && isWorthTrying(next); next = candidates[0]) {
        const { number, member } = next;
        candidates.shift();
        written.expected = [...written.expected, number];
        try {
          const { disk } = await this.life.ports.call(member, { kind: 'store', blob, bytes: file });
          this.lastReceiptMs.set(disk, this.life.ports.nowMs());
          this.stalled.delete(disk);
          written.receipts = [...written.receipts, disk];
          if (written.receipts.length >= receiptsNeeded) isEnough();
          return;
        } catch (error) {
          if (!(error instanceof FileRefusal)) throw error;
          if (error.code === 'noSpace') refusal = 'noSpace';
        } finally {
          written.expected = written.expected.filter((disk) => disk !== number);
        }
      }
    };
    await Promise.all(Array.from({ length: copiesWanted }, sendCopy));
    if (written.receipts.length < receiptsNeeded) throw new FileRefusal(refusal);
  }
}

function byPreference(a: DiskView, b: DiskView): number {
  return Number(b.isReachable) - Number(a.isReachable) || b.freeBytes - a.freeBytes;
}
