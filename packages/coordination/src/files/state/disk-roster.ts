/** The disks of the members, and the lives in which members write blobs. */
import type { BlobId, ChangeInput } from '../model/blob-upkeep.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import { COPIES, RECEIPTS } from '../model/limits.ts';
import type { DiskRow, FileTables } from './file-tables.ts';
import { numberKey } from './row-keys.ts';

export class DiskRoster {
  private readonly tables: FileTables;
  /** The rows of the table. A disk's number is its place here. */
  private rows: DiskRow[] = [];

  constructor(tables: FileTables) {
    this.tables = tables;
  }

  load(): void {
    this.rows = Array.from(this.tables.disks.scan(), ([, disk]) => disk);
  }

  get all(): readonly DiskRow[] {
    return this.rows;
  }

  get voters(): number {
    return this.tables.counters.get('voters') ?? 0;
  }

  get copiesWanted(): number {
    return Math.max(1, Math.min(COPIES, this.rows.filter(({ status }) => status === 'in').length));
  }

  /** Follows the voters and not the disks: the first member that starts must not be content with its own copy. */
  get receiptsNeeded(): number {
    return this.voters === 1 ? 1 : RECEIPTS;
  }

  /** Those of the disks whose copies count. A member has at most one such disk. */
  inService(disks: readonly number[]): number[] {
    return [...new Set(disks)].filter((disk) => this.rows[disk]?.status === 'in');
  }

  /** Whether no later entry can bring the blob into the state (F5). False for a life that has not begun here yet. */
  isClosed({ life, number }: BlobId): boolean {
    const disk = this.rows.find((row) => row.life === life);
    if (disk === undefined) return this.rows.some((row) => row.life > life);
    return disk.status === 'gone' || number < disk.floor;
  }

  boot(life: number, { member, token, lastLife, run, voters }: ChangeInput<'boot'>): DiskRow {
    const known = this.rows.find((row) => row.token === token);
    if (known?.run === run) return known;
    // This state would take all blobs of such a disk for garbage.
    const isFromOtherHistory = lastLife > (known?.life ?? 0);
    if (isFromOtherHistory || (known?.status === 'in' && known.member !== member))
      throw new FileRefusal('foreignDisk');
    for (const row of this.rows) if (row.member === member) this.store({ ...row, status: 'gone' });
    this.tables.counters.put('voters', Math.max(voters, this.voters));
    return this.store({
      number: known?.number ?? this.rows.length,
      member,
      status: 'in',
      life,
      floor: 0,
      token,
      run,
    });
  }

  raiseFloor({ life, floor }: ChangeInput<'raiseFloor'>): void {
    const disk = this.rows.find((row) => row.life === life);
    if (disk !== undefined && floor > disk.floor) this.store({ ...disk, floor });
  }

  follow({ voters, removed }: ChangeInput<'roster'>, holdsBlobs: (disk: number) => boolean): void {
    this.tables.counters.put('voters', voters);
    for (const row of this.rows)
      if (row.status !== 'gone' && removed.includes(row.member))
        this.store({ ...row, status: holdsBlobs(row.number) ? 'leaving' : 'gone' });
  }

  private store(row: DiskRow): DiskRow {
    this.rows[row.number] = row;
    this.tables.disks.put(numberKey(row.number), row);
    return row;
  }
}
