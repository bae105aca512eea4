/** Sends a new blob to the disks with the most room, in two zones, and collects their receipts. */

import { FileRefusal } from '../model/file-refusal.ts';
import type { WrittenBlob } from '../model/file-values.ts';
import { voterFirst } from './copy-plans.ts';
import type { DiskView, StoreView } from './disk-watch.ts';
import type { KeeperLife } from './keeper-life.ts';
import type { SizedBlob } from './keeper-ports.ts';
import { inSecondZone, type ZonedDisk, zoneCount } from './zones.ts';

const TOO_FEW_DISKS =
  'a file of this size needs copies at two members, and too few can be reached (a witness holds none); start the members that are down, or replace them';
const ONE_ZONE =
  'the members of the other zone answer, and have not taken a copy; try again, or read their logs';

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
    const { ports } = this.life;
    const view = await this.currentView();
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

  private async currentView(): Promise<StoreView> {
    const { ports, watch } = this.life;
    // A disk may just have come into service.
    const view = await watch.refresh();
    // The other zone may just have come back.
    const mayMissZone =
      ports.zone !== undefined && !areTwoZonesUp(view) && view.disks.some(({ isReachable }) => !isReachable);
    return mayMissZone || watch.hasUnprobed ? await watch.probeAll() : view;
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
    view: StoreView,
    isEnough: () => void,
  ): Promise<void> {
    const { disks, copiesWanted, receiptsNeeded } = view;
    const candidates = voterFirst(
      disks
        .filter(({ status }) => status === 'in')
        .map((disk) => (this.stalled.has(disk.number) ? { ...disk, isReachable: false } : disk))
        .sort(byPreference),
    );
    const zonesNeeded = Math.min(receiptsNeeded, areTwoZonesUp(view) ? 2 : 1);
    const holders: ZonedDisk[] = [];
    let refusal: 'unavailable' | 'noSpace' = 'unavailable';
    const nextDisk = (): DiskView | undefined => {
      const chosen = [...holders, ...disks.filter(({ number }) => written.expected.includes(number))];
      const ofUp = ({ number }: DiskView) => disks.some((disk) => disk.number === number && disk.isReachable);
      const next = inSecondZone(chosen, candidates.filter(ofUp)) ?? candidates[0];
      // A disk that seems unreachable is tried only if the write would fail without it.
      const isNeeded =
        chosen.length < receiptsNeeded ||
        (next !== undefined && ofUp(next) && zoneCount(chosen) < zonesNeeded);
      return next?.isReachable || isNeeded ? next : undefined;
    };
    const sendCopy = async (): Promise<void> => {
      for (let next = nextDisk(); next !== undefined; next = nextDisk()) {
        const { number, member } = next;
        candidates.splice(candidates.indexOf(next), 1);
        written.expected = [...written.expected, number];
        try {
          const { disk, zone } = await this.life.ports.call(member, { kind: 'store', blob, bytes: file });
          this.lastReceiptMs.set(disk, this.life.ports.nowMs());
          this.stalled.delete(disk);
          written.receipts = [...written.receipts, disk];
          holders.push({ number: disk, zone });
          if (holders.length >= receiptsNeeded && zoneCount(holders) >= zonesNeeded) isEnough();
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
    if (holders.length < receiptsNeeded) throw refusalOf(refusal, TOO_FEW_DISKS);
    if (zoneCount(holders) >= zonesNeeded) return;
    // One zone is enough only if the other was lost during this write.
    if (areTwoZonesUp(await this.life.watch.probeAll())) throw refusalOf(refusal, ONE_ZONE);
    isEnough();
  }
}

function areTwoZonesUp({ disks }: StoreView): boolean {
  return zoneCount(disks.filter(({ status, isReachable }) => status === 'in' && isReachable)) > 1;
}

function refusalOf(code: 'unavailable' | 'noSpace', ifUnavailable: string): FileRefusal {
  return code === 'noSpace' ? new FileRefusal(code) : new FileRefusal(code, '', ifUnavailable);
}

function byPreference(a: DiskView, b: DiskView): number {
  return (
    Number(b.isReachable) - Number(a.isReachable) ||
    Number(!b.isDrained) - Number(!a.isDrained) ||
    b.freeBytes - a.freeBytes
  );
}
