/**
 * Keeps a floor of free space on each file system that the member writes to. Measures in the background, so a request only
 * compares numbers. Followers store what the leader accepts, so a member near its floor tells the others its figures.
 */
import { statSync } from 'node:fs';
import { stat, statfs } from 'node:fs/promises';
import type { Log } from '@synod/runtime/log/log.ts';
import { ReserveFile, reserveBytesOf } from '@synod/runtime/volume/reserve-file.ts';
import {
  floorOf,
  mebibytes,
  spaceIn,
  spaceNow,
  type VolumeSpace,
} from '@synod/runtime/volume/volume-space.ts';
import type { DiskFigures, HostDisk } from './disk-api.ts';
import {
  AMPLE_BYTES,
  IDLE_MEASURE_MS,
  NEAR_FACTOR,
  RESERVE_DELAY_MS,
  SMALL_WRITE_BYTES,
  TELL_MARGIN_BYTES,
  TINY_WRITE_BYTES,
  TOLD_LIFE_MS,
  WRITE_AMPLIFICATION,
} from './limits.ts';

export const DISK_REMEDY =
  'Delete data (purge queues, delete files, drop tables, delete and compact keys), or enlarge the disk. Writes resume by themselves.';

/** Of the message between members. */
const FORMAT_VERSION = 1;

export interface DiskFloorParts {
  /** This member's name. */
  readonly name: string;
  /** The directories that all groups write to. */
  readonly directories: readonly string[];
  /** `--min-free-bytes`. Undefined: the default. */
  readonly floorBytes: number | undefined;
  readonly log: Log;
  /** Sends to all other members. The message may be lost. */
  readonly tell: (message: Uint8Array) => void;
  /** Sends the same to the observers that this one feeds, because their clients fill the members' disks too. */
  readonly tellObservers?: (message: Uint8Array) => void;
  /** Whether another member, given by its id, keeps a copy of the group. If not, its disk does not stop the group. */
  readonly holds: (member: string, group: string) => boolean;
  /** Its own disk stops only its own clients. */
  readonly isObserver?: boolean;
  /** In a worker: has the member watch the directory too. The member also keeps the reserve. */
  readonly watchedToo?: (directory: string, group: string | undefined) => void;
  /** For tests: replaces what the file system says. */
  readonly space?: ((directory: string) => VolumeSpace) | undefined;
}

/** One file system at one member. */
interface Volume extends DiskFigures {
  readonly member: string;
  /** The id of the member that told of it. Undefined: it is this member's. */
  readonly teller?: string | undefined;
  /** The only group that writes there. Undefined: all do. */
  readonly group: string | undefined;
  /** Bytes that are on their way to it. */
  readonly dueBytes: number;
}

interface OwnVolume {
  readonly device: number;
  readonly reserve: ReserveFile | undefined;
  last: Volume;
}

export class DiskFloor implements HostDisk {
  private readonly parts: DiskFloorParts;
  private readonly own: OwnVolume[] = [];
  /** By the id of another member: what it told last. */
  private readonly told = new Map<string, { readonly volumes: Volume[]; readonly atMs: number }>();
  private readonly expected = new Set<() => number>();
  private readonly startedMs = performance.now();
  /** Those of all members. */
  private volumes: readonly Volume[] = [];
  /** The least room above a floor among `volumes`. */
  private roomBytes = 0;
  /** What the commands that this member has admitted may take: since the last measurement began, and before that one. */
  private readonly admitted = { lateBytes: 0, earlyBytes: 0 };
  private measuring: Promise<void> | undefined;
  private measuredMs = 0;
  private wasShort = false;

  /** @throws Error of the file system */
  constructor(parts: DiskFloorParts) {
    this.parts = parts;
    for (const directory of parts.directories) this.watch(directory, undefined);
  }

  /** This member's file systems, as last measured. */
  get ownFigures(): DiskFigures[] {
    return this.own.map(({ last }) => last);
  }

  /** Adds a directory, which may be a file system of its own. @throws Error of the file system */
  watch(directory: string, group: string | undefined): void {
    const device = statSync(directory).dev;
    const covers = ({ last }: OwnVolume): boolean => last.group === undefined || last.group === group;
    if (this.own.some((volume) => volume.device === device && covers(volume))) return;
    const last = this.volumeOf({ directory, group }, (this.parts.space ?? spaceNow)(directory));
    const { watchedToo } = this.parts;
    watchedToo?.(directory, group);
    const keepsReserve = group === undefined && watchedToo === undefined;
    this.own.push({ device, last, reserve: keepsReserve ? new ReserveFile(directory) : undefined });
    this.sumUp();
  }

  /**
   * Decides on a command that may store this many bytes.
   * @param isBulk it stops at the floor, however small it is
   * @returns why it is refused, if it is
   */
  admit(group: string | undefined, bytes: number, isBulk: boolean): string | undefined {
    const { admitted } = this;
    const neededBytes = admitted.earlyBytes + admitted.lateBytes + bytes * WRITE_AMPLIFICATION;
    if (neededBytes > this.roomBytes) {
      const refusal = this.refusal(group, neededBytes, (floor) => (isBulk ? floor : keptFrom(bytes, floor)));
      if (refusal !== undefined) return refusal;
    }
    admitted.lateBytes += bytes * WRITE_AMPLIFICATION;
    return undefined;
  }

  shortage(group: string | undefined, bytes = 0): string | undefined {
    return bytes > this.roomBytes ? this.refusal(group, bytes, (floor) => floor) : undefined;
  }

  async refusalIn(directory: string, bytes: number): Promise<string | undefined> {
    const [{ dev }, space] = await Promise.all([stat(directory), this.spaceOf(directory)]);
    const volume = this.volumeOf({ directory, group: undefined }, space);
    const floorBytes = this.own.some(({ device }) => device === dev) ? volume.floorBytes : 0;
    if (space.freeBytes - bytes >= floorBytes) return undefined;
    return `${mebibytes(bytes)} do not fit: ${describeFigures({ ...volume, floorBytes })}. Free some space there, or choose another disk.`;
  }

  figures(group: string | undefined): DiskFigures {
    const volumes = this.own.map(({ last }) => last).filter((volume) => stores(volume, group));
    return volumes.reduce((least, volume) => (roomIn(volume) < roomIn(least) ? volume : least));
  }

  expect(bytes: () => number): () => void {
    this.expected.add(bytes);
    return () => this.expected.delete(bytes);
  }

  tick(): void {
    if (this.roomBytes < AMPLE_BYTES || performance.now() - this.measuredMs >= IDLE_MEASURE_MS)
      void this.measure();
  }

  /** Resolves when the figures are new. Never rejects. */
  measure(): Promise<void> {
    this.measuring ??= this.measureOnce().finally(() => {
      this.measuring = undefined;
    });
    return this.measuring;
  }

  /** Resolves when nothing more is written. Call it after the last tick. */
  async close(): Promise<void> {
    await this.measuring;
  }

  /** Takes what another member has sent with `tell`. */
  hear(member: string, message: Uint8Array): void {
    if (message[0] !== FORMAT_VERSION) return;
    try {
      const volumes = Array.from<Volume>(JSON.parse(Buffer.from(message.subarray(1)).toString()));
      if (!volumes.every((volume) => Number.isFinite(roomIn(volume)))) return;
      this.told.set(member, {
        volumes: volumes.map((volume) => ({ ...volume, teller: member })),
        atMs: performance.now(),
      });
    } catch {
      this.parts.log.debug('a peer sent figures of its disk that cannot be read', { peer: member });
    }
    this.sumUp();
  }

  private async measureOnce(): Promise<void> {
    const { admitted, own, parts } = this;
    this.measuredMs = performance.now();
    admitted.earlyBytes = admitted.lateBytes;
    admitted.lateBytes = 0;
    // A directory that cannot be measured keeps its figures. Its users report the fault.
    for (const volume of own)
      await this.spaceOf(volume.last.directory).then(
        (space) => {
          volume.last = this.volumeOf(volume.last, space);
        },
        () => {},
      );
    this.sumUp();
    const volumes = own.map(({ last }) => last);
    const ofMembers = this.volumes.slice(parts.isObserver ? own.length : 0);
    if (!parts.isObserver && volumes.some(isWorthTelling)) parts.tell(encodeVolumes(volumes));
    if (ofMembers.some(isWorthTelling)) parts.tellObservers?.(encodeVolumes(ofMembers));
    this.logChange(volumes.find(({ freeBytes, floorBytes }) => freeBytes < floorBytes));
    const mayGrow = this.measuredMs - this.startedMs > RESERVE_DELAY_MS;
    for (const { reserve, last } of own)
      if (await reserve?.adjust(last.freeBytes, last.floorBytes, mayGrow).catch(() => false))
        parts.log.warn('the disk is full: gave up half of the reserve file', { directory: last.directory });
  }

  private async spaceOf(directory: string): Promise<VolumeSpace> {
    return this.parts.space?.(directory) ?? spaceIn(await statfs(directory));
  }

  private volumeOf({ directory, group }: Pick<Volume, 'directory' | 'group'>, space: VolumeSpace): Volume {
    let dueBytes = 0;
    for (const bytes of this.expected) dueBytes += bytes();
    const floorBytes = floorOf(space, this.parts.floorBytes);
    return { member: this.parts.name, directory, group, freeBytes: space.freeBytes, floorBytes, dueBytes };
  }

  private sumUp(): void {
    for (const [member, { atMs }] of this.told)
      if (performance.now() - atMs > TOLD_LIFE_MS) this.told.delete(member);
    const others = [...this.told.values()].flatMap(({ volumes }) => volumes);
    this.volumes = [...this.own.map(({ last }) => last), ...others];
    this.roomBytes = Math.min(...this.volumes.map(roomIn));
  }

  private refusal(
    group: string | undefined,
    bytes: number,
    keptBytes: (floorBytes: number) => number,
  ): string | undefined {
    const isHeld = ({ teller }: Volume): boolean =>
      group === undefined || teller === undefined || this.parts.holds(teller, group);
    const full = this.volumes.find(
      (volume) =>
        stores(volume, group) &&
        isHeld(volume) &&
        volume.freeBytes - volume.dueBytes - bytes < keptBytes(volume.floorBytes),
    );
    if (full === undefined) return undefined;
    const rest = full.freeBytes > full.floorBytes ? ', so the writes under way do not fit' : '';
    return `the disk of member ${full.member} is too full: ${describeFigures(full)}${rest}. ${DISK_REMEDY}`;
  }

  private logChange(short: Volume | undefined): void {
    const { log } = this.parts;
    if (short !== undefined && !this.wasShort)
      log.error(
        `the disk is too full, so bulk writes are refused: ${describeFigures(short)}. ${DISK_REMEDY}`,
      );
    if (short === undefined && this.wasShort) log.info('the disk has room again');
    this.wasShort = short !== undefined;
  }
}

function isWorthTelling(volume: Volume): boolean {
  return roomIn(volume) < (NEAR_FACTOR - 1) * volume.floorBytes + TELL_MARGIN_BYTES;
}

function encodeVolumes(volumes: readonly Volume[]): Uint8Array {
  return Buffer.concat([
    Buffer.of(FORMAT_VERSION),
    Buffer.from(JSON.stringify(volumes.map(({ teller, ...told }) => told))),
  ]);
}

export function describeFigures({ directory, freeBytes, floorBytes }: DiskFigures): string {
  const floor = floorBytes === 0 ? '' : `, and ${mebibytes(floorBytes)} must stay free (--min-free-bytes)`;
  return `${directory} has ${mebibytes(freeBytes)} free${floor}`;
}

/** The free bytes that a write of this size must leave. So a flood of small writes does not stop locks. */
function keptFrom(bytes: number, floorBytes: number): number {
  if (bytes <= TINY_WRITE_BYTES) return reserveBytesOf(floorBytes) / 4;
  return bytes <= SMALL_WRITE_BYTES ? floorBytes / 2 : floorBytes;
}

function stores(volume: Volume, group: string | undefined): boolean {
  return volume.group === undefined || volume.group === group;
}

function roomIn({ freeBytes, dueBytes, floorBytes }: Volume): number {
  return freeBytes - dueBytes - floorBytes;
}
