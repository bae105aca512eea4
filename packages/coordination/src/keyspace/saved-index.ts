/**
 * The index as of one revision, as bytes for the backend's cache. A start reads these bytes and the later rows, instead of all rows.
 *
 *     first piece   version u8 · revision · the most keys that may follow
 *     other pieces  { flags u8 · [packed key] · revision · sub · version · create revision · [lease] · [session] } …
 *
 * There is one record for each change, in the order of keys and then of changes. Only a key's last record has its create revision,
 * lease and session.
 */
import { ByteReader, ByteWriter, MalformedBytes, readHexId, writeHexId } from '@synod/consensus';
import { IMAGE_PIECE_BYTES } from '../limits.ts';
import type { LoadSteps } from '../state/load-steps.ts';
import { readSessionId, writeSessionId } from '../state/session-id-codec.ts';
import { TextMap } from '../state/text-map.ts';
import {
  ALL_AFTER,
  type Key,
  key,
  type LeaseId,
  leaseId,
  NO_LEASE,
  NO_SESSION,
  type Revision,
  type SessionId,
} from '../state/values.ts';
import { Cells } from './cells.ts';
import { type ChangePlace, KeyEntry } from './key-entry.ts';
import { KeyIndex } from './key-index.ts';
import { PackedKey } from './packed-key.ts';
import type { KeyspaceStore } from './store.ts';

const FORMAT_VERSION = 1;
const FLAG = { newKey: 1, lease: 2, session: 4 } as const;

interface LastChange {
  readonly createRevision: number;
  readonly lease: LeaseId;
  readonly session: SessionId;
}

const NOT_LAST: LastChange = { createRevision: 0, lease: NO_LEASE, session: NO_SESSION };

export interface IndexSaving extends Pick<KeyspaceStore, 'rowCount' | 'savedRowCount'> {
  /** Only when the state is settled. Undefined: a sweep is due first. */
  beginImage(): IndexImage | undefined;
}

/** Writes the index a piece at a time, while keys go on changing. */
export class IndexImage {
  readonly revision: Revision;
  /** Those up to the revision. */
  readonly rowCount: number;
  private readonly store: KeyspaceStore;
  private readonly loads: number;
  private readonly compactedTo: number;
  /** Where the next piece begins. Undefined: the image is whole. */
  private place: { readonly key: Key; readonly change: number } | 'start' | undefined = 'start';

  constructor(store: KeyspaceStore) {
    this.store = store;
    this.revision = store.revision;
    this.rowCount = store.rowCount;
    this.loads = store.loads;
    this.compactedTo = store.compactedTo;
  }

  /** After a compaction or a restore, the index no longer has what the image needs. */
  get isOutdated(): boolean {
    return this.store.loads !== this.loads || this.store.compactedTo !== this.compactedTo;
  }

  /** The backend's cache has the whole image. */
  noteSaved(): void {
    if (!this.isOutdated) this.store.savedRowCount = this.rowCount;
  }

  /** The next piece, which may be empty. Undefined at the end. */
  next(entriesMax: number): Uint8Array | undefined {
    if (this.place === undefined) return undefined;
    const writer = new ByteWriter(IMAGE_PIECE_BYTES);
    if (this.place === 'start') {
      writer.u8(FORMAT_VERSION);
      writer.varint(this.revision);
      writer.varint(this.store.index.size);
      this.place = { key: key(''), change: 0 };
      return writer.finish();
    }
    let { change } = this.place;
    let work = 0;
    for (const entry of this.store.index.entries({ from: this.place.key, to: ALL_AFTER })) {
      const count = entry.countBefore(this.revision + 1);
      for (; change < count && work < entriesMax && writer.length < IMAGE_PIECE_BYTES; work++)
        this.write(writer, entry, change++, count);
      if (change < count || (count === 0 && ++work > entriesMax)) {
        this.place = { key: entry.key, change };
        return writer.finish();
      }
      change = 0;
    }
    this.place = undefined;
    return writer.finish();
  }

  private write(writer: ByteWriter, entry: KeyEntry, number: number, count: number): void {
    const change = entry.changeNumbered(number);
    const isLast = number === count - 1 && change.version > 0;
    const { createRevision, lease, session } = isLast ? this.factsOf(entry, change) : NOT_LAST;
    writer.u8(
      (number === 0 ? FLAG.newKey : 0) |
        (lease === NO_LEASE ? 0 : FLAG.lease) |
        (session === NO_SESSION ? 0 : FLAG.session),
    );
    if (number === 0) entry.writeKey(writer);
    writer.varint(change.revision);
    writer.varint(change.sub);
    writer.varint(change.version);
    writer.varint(createRevision);
    if (lease !== NO_LEASE) writeHexId(writer, lease);
    if (session !== NO_SESSION) writeSessionId(writer, session);
  }

  /** The memory has these facts only for the newest change. */
  private factsOf(entry: KeyEntry, change: ChangePlace): LastChange {
    const { store } = this;
    if (entry.revision > this.revision) {
      const { createRevision, lease, lock } = store.liveRow(change);
      return { createRevision, lease, session: lock?.session ?? NO_SESSION };
    }
    const { createRevision } = entry;
    if (store.attachedCount === 0) return { createRevision, lease: NO_LEASE, session: NO_SESSION };
    const { key } = entry;
    return { createRevision, lease: store.leaseOf(key), session: store.holderOf(key) };
  }
}

export interface SavedIndex {
  readonly revision: number;
  readonly rowCount: number;
  readonly index: KeyIndex;
  readonly leaseOfKey: TextMap<Key, LeaseId>;
  readonly sessionOfKey: TextMap<Key, SessionId>;
}

/** Undefined: the pieces are missing, damaged or of another format. */
export function* readSavedIndex(pieces: Iterable<Uint8Array>): LoadSteps<SavedIndex | undefined> {
  let reader: IndexReader | undefined;
  try {
    for (const piece of pieces) {
      if (reader !== undefined) reader.read(new ByteReader(piece));
      else if (piece.length > 0) reader = new IndexReader(new ByteReader(piece));
      yield;
    }
  } catch (error) {
    if (error instanceof MalformedBytes) return undefined;
    throw error;
  }
  return reader && (yield* reader.finish());
}

class IndexReader {
  private readonly revision: number;
  private readonly addresses: Uint32Array;
  private readonly cells = new Cells();
  private readonly packed = new PackedKey();
  private readonly leaseOfKey = new TextMap<Key, LeaseId>();
  private readonly sessionOfKey = new TextMap<Key, SessionId>();
  private keyCount = 0;
  private rowCount = 0;

  constructor(first: ByteReader) {
    if (first.u8() !== FORMAT_VERSION) throw new MalformedBytes('a saved index of another format');
    this.revision = first.varint();
    this.addresses = new Uint32Array(first.varint());
  }

  read(reader: ByteReader): void {
    const { cells, packed, addresses } = this;
    for (; reader.remaining > 0; this.rowCount++) {
      const flags = reader.u8();
      const isNew = (flags & FLAG.newKey) !== 0;
      if (isNew) packed.read(reader);
      const entry = isNew
        ? KeyEntry.create(cells, packed)
        : new KeyEntry(cells, addresses[this.keyCount - 1]!);
      if (isNew) addresses[this.keyCount++] = entry.address;
      else entry.keepLastChange();
      entry.setLastChange(reader.varint(), reader.varint(), reader.varint(), reader.varint());
      if (flags & FLAG.lease) this.leaseOfKey.set(entry.key, leaseId(readHexId(reader)));
      if (flags & FLAG.session) this.sessionOfKey.set(entry.key, readSessionId(reader));
    }
  }

  *finish(): LoadSteps<SavedIndex> {
    const { revision, rowCount, leaseOfKey, sessionOfKey } = this;
    const index = yield* KeyIndex.ofSorted(this.cells, this.addresses.subarray(0, this.keyCount));
    return { revision, rowCount, index, leaseOfKey, sessionOfKey };
  }
}
