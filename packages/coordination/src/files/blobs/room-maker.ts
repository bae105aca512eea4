/**
 * Old trash gives way to new writes (F17). The bucket whose past takes the most room loses its oldest part, so a bucket
 * that is rewritten often costs the others nothing. Every member does this by its own quota and its own writes.
 */
import type { FileSpace, QuestionOutput } from '../model/blob-upkeep.ts';
import { FileRefusal, ignoreRefusal } from '../model/file-refusal.ts';
import { GIVING_WAY } from '../model/limits.ts';
import type { DiskWatch } from './disk-watch.ts';
import type { KeeperPorts } from './keeper-ports.ts';

interface TrashShare {
  readonly bucket: string;
  readonly bytes: number;
  /** When its newest row was removed. */
  readonly untilMs: number;
}

export class RoomMaker {
  private readonly ports: KeeperPorts;
  private readonly watch: DiskWatch;
  /** All writes that lack the same space share one pass. */
  private readonly passes = new Map<FileSpace, Promise<void>>();
  private readonly roomPromisedMs = new Map<FileSpace, number>();
  private blobTrash: { readonly atMs: number; readonly shares: Promise<TrashShare[]> } | undefined;

  constructor(ports: KeeperPorts, watch: DiskWatch) {
    this.ports = ports;
    this.watch = watch;
  }

  /** Repeats a write that was refused for lack of space, while trash gives way. */
  async withRoom<Result>(space: FileSpace, write: () => Promise<Result>): Promise<Result> {
    for (let round = 0; ; round++) {
      try {
        return await write();
      } catch (error) {
        const lacksSpace = error instanceof FileRefusal && error.code === 'noSpace';
        if (!lacksSpace || round === GIVING_WAY.rounds) throw error;
        await this.makeRoom(space);
        // The quota also counts writes that are under way, so the store's first refusal may pass by itself.
        if (!this.isRoomComing(space) && (round > 0 || space === 'blobs')) throw error;
        await this.ports.sleep(this.ports.tuning.roundMs);
      }
    }
  }

  /** For the store, it does nothing unless that is nearly full. */
  makeRoom(space: FileSpace): Promise<void> {
    const pass =
      this.passes.get(space) ??
      this.giveWay(space)
        .catch(ignoreRefusal)
        .finally(() => this.passes.delete(space));
    this.passes.set(space, pass);
    return pass;
  }

  /** The bytes of blobs that the trash could give to a write, as they were a few seconds ago. */
  async blobBytesInTrash(): Promise<number> {
    const atMs = this.ports.nowMs();
    if (this.blobTrash === undefined || atMs - this.blobTrash.atMs >= this.ports.tuning.silentMs)
      this.blobTrash = { atMs, shares: this.survey('blobs') };
    return (await this.blobTrash.shares).reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** An alarm takes a moment to end, and so does the deletion of garbage. */
  private isRoomComing(space: FileSpace): boolean {
    const { ports } = this;
    return (
      ports.nowMs() - (this.roomPromisedMs.get(space) ?? Number.NEGATIVE_INFINITY) < ports.tuning.silentMs
    );
  }

  private async giveWay(space: FileSpace): Promise<void> {
    const { ports } = this;
    let wanted = await (space === 'store' ? this.wantedInStore() : this.wantedInBlobs());
    if (wanted === 0) return;
    const shares = await this.survey(space);
    // Weights are estimates. So a much lighter trash waits for a later pass, which measures the space again.
    for (const { bucket } of shares.filter(({ bytes }) => 2 * bytes >= (shares[0]?.bytes ?? 0))) {
      const { bytes, untilMs } = await this.weigh(bucket, space, wanted);
      while (!(await ports.state.change('emptyTrash', { bucket, untilMs })).isDone);
      this.roomPromisedMs.set(space, ports.nowMs());
      ports.observe({ kind: 'gaveWay', bytes: Math.ceil(bytes), bucket, space, untilMs });
      wanted -= bytes;
      if (wanted <= 0) break;
    }
    // It commits, so the member sees the room at once.
    if (space === 'store') await ports.storeSize?.();
  }

  private async wantedInStore(): Promise<number> {
    const { usedBytes = 0, quotaBytes = 0, hasAlarm } = (await this.ports.storeSize?.()) ?? {};
    if (quotaBytes > 0 && usedBytes >= GIVING_WAY.fromStoreShare * quotaBytes)
      return usedBytes - GIVING_WAY.toStoreShare * quotaBytes;
    // The alarm is about to end, or is that of a member that gives way itself.
    if (hasAlarm) this.roomPromisedMs.set('store', this.ports.nowMs());
    return 0;
  }

  private async wantedInBlobs(): Promise<number> {
    const { ports, watch } = this;
    // While a backup holds the garbage, lost trash would give no room.
    if (this.isRoomComing('blobs') || (await ports.isHeld?.())) return 0;
    const bytes = watch.view.placements.reduce((sum, placement) => sum + placement.bytes, 0);
    return Math.max(GIVING_WAY.blobShare * bytes, GIVING_WAY.blobsMin * ports.tuning.blobBytes);
  }

  /** The buckets whose trash takes some of the space, the heaviest first. */
  private async survey(space: FileSpace): Promise<TrashShare[]> {
    const shares: TrashShare[] = [];
    for (const { name } of await this.ports.state.peek('buckets', {}))
      shares.push(await this.weigh(name, space, Number.POSITIVE_INFINITY));
    return shares.filter(({ bytes }) => bytes > 0).sort((a, b) => b.bytes - a.bytes);
  }

  /** The oldest part of a bucket's trash that takes `wanted` bytes, or all of it. */
  private async weigh(bucket: string, space: FileSpace, wanted: number): Promise<TrashShare> {
    let [bytes, untilMs] = [0, 0];
    for (let from: string | undefined = ''; from !== undefined && bytes < wanted; ) {
      const page: QuestionOutput<'trashWeight'> = await this.ports.state.peek('trashWeight', {
        bucket,
        space,
        from,
        bytesMax: wanted - bytes,
      });
      bytes += page.bytes;
      if (page.bytes > 0) untilMs = page.untilMs;
      from = page.next;
    }
    return { bucket, bytes, untilMs };
  }
}
