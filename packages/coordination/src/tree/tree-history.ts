/**
 * The tree as it was at its checkpoints, by copy on write. The first change of a znode after a checkpoint saves its image. Creations,
 * further changes and ephemeral znodes cost nothing. The oldest rows go first, so a checkpoint can be read while its own row exists.
 *
 * | key | value |
 * |---|---|
 * | 0 | the head |
 * | checkpoint's zxid, 0 | the number of the last znode that was created before it |
 * | checkpoint's zxid, znode's number + 1 | the image |
 */
import { BYTES, COUNT, type FieldCodec, fieldsOf, LATIN1, optional } from '@synod/consensus/bytes/fields.ts';
import type { Backend, Table } from '../backend/backend.ts';
import type { ApplyMeter } from '../state/apply-meter.ts';
import { numbersKey, type RowCodec, rowOf } from '../state/field-codec.ts';
import { readAcl, writeAcl } from './access-lists.ts';
import type { Acl } from './znode.ts';
import { LIFETIME, NARROW, type Slot, WIDE, type ZnodeTable } from './znode-table.ts';

export const HISTORY_TABLE: Table = 17;

export interface ZnodeImage {
  /** No two znodes ever have the same. */
  readonly number: number;
  readonly path: string;
  readonly data: Uint8Array | undefined;
  readonly acl: Acl;
  /** One of LIFETIME. */
  readonly lifetime: number;
  readonly ttlMs: number;
  /** These two have no sign. */
  readonly creations: number;
  readonly aversion: number;
}

export const IMAGE: FieldCodec<ZnodeImage> = fieldsOf<ZnodeImage>({
  number: COUNT,
  path: LATIN1,
  data: optional(BYTES),
  acl: { write: writeAcl, read: readAcl },
  lifetime: COUNT,
  ttlMs: COUNT,
  creations: COUNT,
  aversion: COUNT,
});
export const IMAGE_ROW: RowCodec<ZnodeImage> = rowOf(1, IMAGE);

interface Checkpoint {
  readonly zxid: number;
  readonly lastNumber: number;
}

/** The last checkpoint, and the size of the history. */
interface Head extends Checkpoint {
  readonly bytesMax: number;
  bytes: number;
  /** Of the images since the checkpoint. Above `bytesMax` none is saved, and no checkpoint can be read. */
  recentBytes: number;
}

const HEAD_KEY = numbersKey(0);
const HEAD_ROW = rowOf(
  1,
  fieldsOf<Head>({ zxid: COUNT, lastNumber: COUNT, bytesMax: COUNT, bytes: COUNT, recentBytes: COUNT }),
);
const CHECKPOINT_ROW = rowOf(1, COUNT);
/** About what a row takes in the store besides its value. */
const ROW_BYTES = 48;

export type HistoryBackend = Pick<Backend, 'get' | 'scan' | 'put' | 'remove'>;

export class TreeHistory {
  private readonly backend: HistoryBackend;
  private readonly table: ZnodeTable;
  /** Undefined before the first checkpoint. Durable with `flush`. */
  private head: Head | undefined;

  constructor(backend: HistoryBackend, table: ZnodeTable) {
    this.backend = backend;
    this.table = table;
  }

  get bytesMax(): number {
    return this.head?.bytesMax ?? 0;
  }

  load(): void {
    const row = this.backend.get(HISTORY_TABLE, HEAD_KEY);
    this.head = row && HEAD_ROW.decode(row);
  }

  flush(): void {
    if (this.head !== undefined) this.backend.put(HISTORY_TABLE, HEAD_KEY, HEAD_ROW.encode(this.head));
  }

  /** Call it before a znode changes. The image stays true if the change is rolled back. */
  save(slot: Slot): void {
    const { head, table, backend } = this;
    if (head === undefined || this.hasGap || table.wide(slot, WIDE.mzxid) > head.zxid) return;
    if (table.narrow(slot, NARROW.lifetime) === LIFETIME.ephemeral) return;
    const key = numbersKey(head.zxid, table.wide(slot, WIDE.number) + 1);
    // A new access list or an import may have left the mzxid below the checkpoint.
    if (backend.get(HISTORY_TABLE, key) !== undefined) return;
    const row = IMAGE_ROW.encode(imageOf(table, slot));
    backend.put(HISTORY_TABLE, key, row);
    head.bytes += ROW_BYTES + row.length;
    head.recentBytes += ROW_BYTES + row.length;
  }

  /** Drops the oldest history beyond `bytesMax`, and makes the present a checkpoint. */
  *checkpoint({ zxid, lastNumber }: Checkpoint, bytesMax: number, meter: ApplyMeter): Generator<void, void> {
    const { backend } = this;
    const keptBytes = this.hasGap ? 0 : bytesMax;
    let bytes = this.head?.bytes ?? 0;
    for (let from = numbersKey(0, 0); bytes > keptBytes; yield)
      for (const { key, value } of backend.scan(HISTORY_TABLE, { from })) {
        backend.remove(HISTORY_TABLE, key);
        from = key;
        bytes -= ROW_BYTES + value.length;
        if (meter.spend(1, value.length) || bytes <= keptBytes) break;
      }
    const [key, row] = [numbersKey(zxid, 0), CHECKPOINT_ROW.encode(lastNumber)];
    if (backend.get(HISTORY_TABLE, key) === undefined) {
      backend.put(HISTORY_TABLE, key, row);
      bytes += ROW_BYTES + row.length;
    }
    this.head = { zxid, lastNumber, bytesMax, bytes, recentBytes: 0 };
  }

  /** Znodes with higher numbers did not exist at the checkpoint. Undefined: the history does not have it. */
  lastNumberAt(zxid: number): number | undefined {
    const row = this.hasGap ? undefined : this.backend.get(HISTORY_TABLE, numbersKey(zxid, 0));
    return row && CHECKPOINT_ROW.decode(row);
  }

  /** The rows from the one with these numbers on. A znode's first image after a checkpoint shows it at that checkpoint. */
  *rows(from: readonly number[]): Generator<[place: number[], image: ZnodeImage | undefined]> {
    for (const { key, value } of this.backend.scan(HISTORY_TABLE, {
      from: numbersKey(from[0] ?? 0, from[1] ?? 0),
    })) {
      const place = [0, 8].map((at) => new DataView(key.buffer, key.byteOffset).getFloat64(at));
      yield [place, place[1] === 0 ? undefined : IMAGE_ROW.decode(value)];
    }
  }

  private get hasGap(): boolean {
    return this.head !== undefined && this.head.recentBytes > this.head.bytesMax;
  }
}

/** Its data is valid until the next change of the tree. */
export function imageOf(table: ZnodeTable, slot: Slot): ZnodeImage {
  return {
    number: table.wide(slot, WIDE.number),
    path: table.path(slot),
    data: table.data(slot) ?? undefined,
    acl: table.acl(slot),
    lifetime: table.narrow(slot, NARROW.lifetime),
    ttlMs: table.ttls.get(slot) ?? 0,
    creations: table.narrow(slot, NARROW.creations) >>> 0,
    aversion: table.narrow(slot, NARROW.aversion) >>> 0,
  };
}
