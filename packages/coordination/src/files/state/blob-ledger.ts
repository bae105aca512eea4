/**
 * Which disks have which blobs. Blobs are also counted and indexed by their holders. So repair and questions about
 * health cost by the number of combinations of disks, and not by the number of blobs.
 */
import { present } from '../../state/present.ts';
import type {
  BlobBatch,
  BlobFacts,
  BlobId,
  BlobLayout,
  BlobPlacement,
  BlobVerdict,
  QuestionInput,
} from '../model/blob-upkeep.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import type { WrittenBlob, WrittenBody } from '../model/file-values.ts';
import { BATCH_MAX, FILE_BYTES_MAX, QUESTION_ROWS_MAX } from '../model/limits.ts';
import type { DiskRoster } from './disk-roster.ts';
import type { BlobRow, FileTables } from './file-tables.ts';
import { NUMBER_BYTES, numberIn, numberKey } from './row-keys.ts';

const RELEASED_MAX = 20_000;

export class BlobLedger {
  private readonly tables: FileTables;
  private readonly disks: DiskRoster;
  /** Hints for this member's keeper. Not replicated. Undefined: some were missed. */
  private released: BlobId[] | undefined;

  constructor(tables: FileTables, disks: DiskRoster) {
    this.tables = tables;
    this.disks = disks;
  }

  load(): void {
    this.released = undefined;
  }

  get({ life, number }: BlobId): BlobFacts | undefined {
    const row = this.tables.blobs.get(numberKey(life, number));
    return row && { life, number, ...row };
  }

  /** Refuses a body whose blobs may not enter the state (F1, F5). */
  admit(body: WrittenBody): void {
    const { disks } = this;
    const { life, blobs } = body;
    if (!isWellFormed(body)) throw new FileRefusal('badRequest', 'a body whose sizes or blobs do not fit');
    for (const { number, receipts } of blobs) {
      const id = { life, number };
      if (this.get(id) !== undefined) throw new FileRefusal('badRequest', 'a body that has a name already');
      if (disks.isClosed(id) || disks.inService(receipts).length < disks.receiptsNeeded)
        throw new FileRefusal('unavailable');
    }
  }

  add(id: BlobId, { size, receipts, expected }: WrittenBlob, plan: number): void {
    const have = this.disks.inService(receipts);
    const late = this.disks.inService(expected).filter((disk) => !have.includes(disk));
    this.replace(id, undefined, { size, have, join: late.map((disk) => ({ disk, plan })) });
  }

  remove(id: BlobId): void {
    this.replace(id, this.get(id), undefined);
    this.noteReleased(id);
  }

  plan(blob: BlobFacts, disk: number, plan: number): void {
    if (this.disks.inService([disk]).length === 0 || roleOf(blob, disk) !== undefined) return;
    this.replace(blob, blob, { ...blob, join: [...blob.join, { disk, plan }] });
  }

  /** Between two plans the disk may have deleted the file (F6). */
  have(blob: BlobFacts, disk: number, plan: number): void {
    if (!blob.join.some((join) => join.disk === disk && join.plan === plan)) return;
    this.replace(blob, blob, { ...without(blob, disk), have: [...blob.have, disk] });
  }

  /** The disk keeps its file, whose good blocks may be the last ones (F9). */
  lose(blob: BlobFacts, disk: number, plan: number): void {
    if (!blob.have.includes(disk)) return;
    this.replace(blob, blob, { ...without(blob, disk), join: [...blob.join, { disk, plan }] });
  }

  /** The leader planned this from an older state, so the copies are counted again (F8). */
  drop(blob: BlobFacts, disk: number): void {
    const rest = without(blob, disk);
    if (this.disks.inService(rest.have).length < this.disks.copiesWanted) return;
    this.replace(blob, blob, rest);
    this.noteReleased(blob);
  }

  /** F4. */
  verdict(id: BlobId, disk: number): BlobVerdict {
    const blob = this.get(id);
    return (blob && roleOf(blob, disk)) ?? (this.disks.isClosed(id) ? 'garbage' : 'open');
  }

  layout(): BlobLayout {
    const { all, voters, receiptsNeeded, copiesWanted } = this.disks;
    return { disks: [...all], placements: this.placements(), voters, receiptsNeeded, copiesWanted };
  }

  holdsBlobs(disk: number): boolean {
    return this.placements().some(({ have, join }) => have.includes(disk) || join.includes(disk));
  }

  placed({ placement, limit }: QuestionInput<'placed'>): BlobId[] {
    return this.tables.placed.some(holdersKey(placement), { limit }).map(([, id]) => id);
  }

  thin(): BlobId[] {
    return this.placements()
      .filter(({ have }) => this.disks.inService(have).length < this.disks.copiesWanted)
      .flatMap((placement) => this.placed({ placement, limit: QUESTION_ROWS_MAX }));
  }

  joining({ disk, from }: QuestionInput<'joining'>): BlobBatch {
    const blobs: BlobFacts[] = [];
    for (const [holders, { join }] of this.tables.placements.scan()) {
      const isBegun = from.startsWith(holders);
      if (!join.includes(disk) || (holders < from && !isBegun)) continue;
      for (const [key, id] of this.tables.placed.scan(holders, isBegun ? from.slice(holders.length) : '')) {
        if (blobs.length === BATCH_MAX) return { blobs, next: holders + key };
        blobs.push(present(this.get(id), 'a placed blob is in the ledger'));
      }
    }
    return { blobs, next: '' };
  }

  held({ disk, from, limit }: QuestionInput<'held'>): BlobBatch {
    const rows = this.tables.blobs.some('', { from, limit: limit + 1 });
    const blobs = rows
      .slice(0, limit)
      .filter(([, { have }]) => have.includes(disk))
      .map(([key, row]) => ({ life: numberIn(key, 0), number: numberIn(key, NUMBER_BYTES), ...row }));
    return { blobs, next: rows[limit]?.[0] ?? '' };
  }

  takeReleased(): BlobId[] | undefined {
    const { released } = this;
    this.released = [];
    return released;
  }

  private placements(): BlobPlacement[] {
    return Array.from(this.tables.placements.scan(), ([, placement]) => placement);
  }

  private noteReleased({ life, number }: BlobId): void {
    if (this.released?.length === RELEASED_MAX) this.released = undefined;
    this.released?.push({ life, number });
  }

  private replace(id: BlobId, before: BlobRow | undefined, after: BlobRow | undefined): void {
    const { blobs, placed } = this.tables;
    const key = numberKey(id.life, id.number);
    if (before !== undefined) placed.remove(this.count(before, -1) + key);
    if (after === undefined) blobs.remove(key);
    else {
      blobs.put(key, after);
      placed.put(this.count(after, 1) + key, id);
    }
  }

  /** @returns the key of the blob's placement */
  private count(blob: BlobRow, sign: 1 | -1): string {
    const { placements } = this.tables;
    const holders = { have: ascending(blob.have), join: ascending(blob.join.map(({ disk }) => disk)) };
    const key = holdersKey(holders);
    const { blobs = 0, bytes = 0 } = placements.get(key) ?? {};
    if (blobs + sign === 0) placements.remove(key);
    else placements.put(key, { ...holders, blobs: blobs + sign, bytes: bytes + sign * blob.size });
    return key;
  }
}

/** True of every body that a member writes. */
function isWellFormed({ size, inline, blobs }: WrittenBody): boolean {
  return (
    size <= FILE_BYTES_MAX &&
    size === blobs.reduce((sum, blob) => sum + blob.size, inline.length) &&
    blobs.every((blob) => blob.size > 0) &&
    new Set(blobs.map(({ number }) => number)).size === blobs.length
  );
}

function roleOf({ have, join }: BlobRow, disk: number): 'have' | 'join' | undefined {
  if (have.includes(disk)) return 'have';
  return join.some((one) => one.disk === disk) ? 'join' : undefined;
}

function without({ size, have, join }: BlobRow, disk: number): BlobRow {
  return { size, have: have.filter((one) => one !== disk), join: join.filter((one) => one.disk !== disk) };
}

function ascending(disks: readonly number[]): number[] {
  return disks.toSorted((a, b) => a - b);
}

/** Fewer copies sort first. No such key is the prefix of another. */
function holdersKey({ have, join }: Pick<BlobPlacement, 'have' | 'join'>): string {
  return `${String.fromCharCode(have.length)}${have.join(',')}+${join.join(',')};`;
}
