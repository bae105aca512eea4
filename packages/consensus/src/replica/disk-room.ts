/** Keeps free the disk that a member needs to go on. What it stores for lagging members gives way. */
import type { AnyStateMachine, Disk, DiskError } from '../core/ports.ts';
import type { Journal } from '../journal/journal.ts';
import { SNAPSHOT_HARMLESS_SHARE, SNAPSHOT_WINDOW_BYTES, STREAM_FLOOR_FACTOR } from './limits.ts';

interface DiskRoomParts {
  readonly disk: Pick<Disk, 'freeBytes'>;
  readonly machine: Pick<AnyStateMachine, 'persistBytes'>;
  readonly floorBytes?: (() => number) | undefined;
}

export class DiskRoom {
  /** For the persist that runs or is about to. */
  private reservedBytes = 0;
  private readonly parts: DiskRoomParts;
  private readonly journal: Pick<Journal, 'growthBytes'>;

  constructor(parts: DiskRoomParts, journal: Pick<Journal, 'growthBytes'>) {
    this.parts = parts;
    this.journal = journal;
  }

  /** Whether the journal and a persist together may not fit. */
  get isShort(): boolean {
    return this.freeBytes < this.journal.growthBytes + this.persistBytes;
  }

  /** Keeps snapshot files out of the room of one persist, until `release`. @returns whether they must first leave it */
  reserve(): boolean {
    this.reservedBytes = this.persistBytes;
    return this.reservedBytes > 0 && this.isShort;
  }

  release(): void {
    this.reservedBytes = 0;
  }

  /** Why a snapshot's file may not have `sizeBytes`, or undefined. `unwrittenBytes` of them are not on the disk yet. */
  refusal(path: string, sizeBytes: number, unwrittenBytes = 0): DiskError | undefined {
    return this.refusalAbove(0, path, sizeBytes, unwrittenBytes);
  }

  /** A transfer to another member must take no more room, or the owner would soon refuse writes. */
  get isNearFloor(): boolean {
    return this.floorBytes > 0 && this.freeBytes < STREAM_FLOOR_FACTOR * this.floorBytes;
  }

  /** For what the sender's store has grown by during a stream. The store keeps that size, so it must stay well above the floor. */
  refusalOfGrowth(heldBytes: number): DiskError | undefined {
    if (heldBytes <= SNAPSHOT_WINDOW_BYTES) return undefined;
    const neededBytes = Math.max(STREAM_FLOOR_FACTOR * this.floorBytes, this.journal.growthBytes);
    if (this.freeBytes >= neededBytes) return undefined;
    const detail = `the store has grown by ${mebibytes(heldBytes)} during the transfer, and less than ${mebibytes(neededBytes)} are free`;
    return { kind: 'full', path: 'the state', detail };
  }

  /** For an arriving store. A small one may take a part of the floor, because its group is of no use without it. */
  refusalOfArrival(sizeBytes: number): DiskError | undefined {
    const unwrittenBytes = Math.min(sizeBytes, SNAPSHOT_WINDOW_BYTES);
    return this.refusalAbove(
      Math.min(this.floorBytes, sizeBytes),
      'the snapshot from another member',
      sizeBytes,
      unwrittenBytes,
    );
  }

  private refusalAbove(
    keptBytes: number,
    path: string,
    sizeBytes: number,
    unwrittenBytes = 0,
  ): DiskError | undefined {
    const leftBytes = this.freeBytes - unwrittenBytes;
    const neededBytes = Math.max(keptBytes, this.journal.growthBytes + this.reservedBytes);
    if (sizeBytes <= leftBytes * SNAPSHOT_HARMLESS_SHARE || leftBytes >= neededBytes) return undefined;
    const detail = `at ${mebibytes(sizeBytes)}, it leaves less than the ${mebibytes(neededBytes)} that the journal and the state need`;
    return { kind: 'full', path, detail };
  }

  private get floorBytes(): number {
    return this.parts.floorBytes?.() ?? 0;
  }

  private get freeBytes(): number {
    return this.parts.disk.freeBytes?.() ?? Number.POSITIVE_INFINITY;
  }

  private get persistBytes(): number {
    return this.parts.machine.persistBytes ?? 0;
  }
}

function mebibytes(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)} MiB`;
}
