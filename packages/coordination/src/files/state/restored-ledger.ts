/** Rewrites the rows of a backup for a new cluster: each member has a disk, and each blob has all its copies on them. */
import type { Backend, Table } from '../../backend/backend.ts';
import { MemoryBackend } from '../../backend/memory-backend.ts';
import type { BlobId } from '../model/blob-upkeep.ts';
import { COPIES } from '../model/limits.ts';
import { BlobLedger } from './blob-ledger.ts';
import { DiskRoster } from './disk-roster.ts';
import { blobInRow, type FileTables, fileTable, openFileTables } from './file-tables.ts';
import { numberKey } from './row-keys.ts';

export interface RestoredDisk {
  readonly member: string;
  readonly token: string;
}

type Sink = Pick<Backend, 'put'>;

/** Rows that the ledger makes anew. */
const DROPPED: readonly Table[] = [fileTable('placements'), fileTable('placed'), fileTable('disks')];
/** Small tables that the ledger reads again. */
const HELD: readonly Table[] = [fileTable('counters'), fileTable('placements'), fileTable('disks')];

/** The numbers of the disks that get a blob. */
export function restoredHolders({ life, number }: BlobId, diskCount: number): number[] {
  return Array.from({ length: Math.min(COPIES, diskCount) }, (_, copy) => (life + number + copy) % diskCount);
}

export class RestoredLedger {
  private readonly store: Sink;
  private readonly held = new MemoryBackend();
  private readonly tables: FileTables;
  private readonly ledger: BlobLedger;
  private readonly diskCount: number;

  constructor(store: Sink, disks: readonly RestoredDisk[]) {
    this.store = store;
    this.diskCount = disks.length;
    const { held } = this;
    this.tables = openFileTables({
      get: (table, key) => held.get(table, key),
      scan: (table, options) => held.scan(table, options),
      remove: (table, key) => held.remove(table, key),
      put: (table, key, value) => (HELD.includes(table) ? held : store).put(table, key, value),
    });
    for (const [number, disk] of disks.entries())
      this.tables.disks.put(numberKey(number), { ...disk, number, status: 'in', life: 0, floor: 0, run: '' });
    const roster = new DiskRoster(this.tables);
    roster.load();
    this.ledger = new BlobLedger(this.tables, roster);
  }

  put(table: Table, key: Uint8Array, value: Uint8Array): void {
    const blob = blobInRow(table, key, value);
    if (blob !== undefined)
      this.ledger.add(blob, { ...blob, receipts: restoredHolders(blob, this.diskCount), expected: [] }, 0);
    else if (table === fileTable('counters')) this.held.put(table, key.slice(), value.slice());
    else if (!DROPPED.includes(table)) this.store.put(table, key, value);
  }

  end(): void {
    this.tables.counters.put('voters', this.diskCount);
    for (const table of HELD)
      for (const { key, value } of this.held.scan(table, {})) this.store.put(table, key, value);
  }
}
