/**
 * An archive as a sequence of records: the format of snapshots and of backups.
 *
 *     record = length (4 bytes) · CRC-32 of the rest (4) · version (1) · JSON · bytes
 *
 * Pieces of the base copy and of WAL come first. A `state` record says that they are complete up to its position.
 * A backup that follows the log goes on with more WAL and more states. A snapshot for a member that has the database
 * begins with a `since` record, and has only later WAL.
 */
import { randomUUID } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { ByteReader, ByteWriter, type Entry, MalformedBytes } from '@synod/consensus';
import { MESSAGE_BYTES_MAX, PIECE_BYTES } from '@synod/coordination/postgres/limits.ts';
import {
  type BaseCopy,
  databaseOf,
  decodeEntry,
  foundedDatabase,
  lastTimeline,
  neededBySlots,
  readJson,
  readPadded,
  stagedBaseName,
  stateAfter,
  type WalLogState,
  writePadded,
} from '@synod/coordination/postgres/log/log-state.ts';
import { segmentStart, timelineAfter } from '@synod/coordination/postgres/log/positions.ts';
import type { ArchiveFiles, WalPlace } from './archive-files.ts';

/** What one member holds. The state is the same at all members. Each takes its own base copies. */
export interface ArchiveContent {
  readonly state: WalLogState;
  /** The file of the base copy, or of as much of the first one as has arrived. */
  readonly baseName: string;
  readonly base?: BaseCopy | undefined;
  /** The files hold the WAL from here on. */
  readonly firstLsn: number;
}

/** How far an archive has the WAL of a founded database. */
export interface ArchivePosition {
  readonly systemId: string;
  readonly timeline: number;
  readonly lsn: number;
}

type ImageRecord =
  | ({ readonly kind: 'since' } & ArchivePosition)
  | { readonly kind: 'base'; readonly offset: number }
  /** A piece of the base copy of an undecided upgrade. Only in snapshots. */
  | { readonly kind: 'staged'; readonly reign: number; readonly offset: number }
  | ({ readonly kind: 'wal' } & WalPlace)
  | {
      readonly kind: 'state';
      readonly state: WalLogState;
      readonly base?: BaseCopy | undefined;
      readonly firstLsn?: number;
    }
  /** Like the last `state`, with another end. */
  | { readonly kind: 'end'; readonly endLsn: number };

/** A backup file has this line before its records. */
export const BACKUP_MAGIC = 'SYNOD POSTGRES BACKUP\n';

const IMAGE_VERSION = 1;
const PREFIX_BYTES = 8;

export function newBaseName(): string {
  return `${randomUUID()}.base`;
}

export function* wholeImage(files: ArchiveFiles, content: ArchiveContent): Generator<Buffer> {
  const { state, base, baseName } = content;
  const size = base?.bytes ?? state.seedBytes;
  for (let offset = 0; offset < size; offset += PIECE_BYTES)
    yield encodeRecord(
      { kind: 'base', offset },
      files.read(baseName, offset, Math.min(PIECE_BYTES, size - offset)),
    );
  const firstLsn = firstNeededLsn(content);
  if (base !== undefined) yield* walRecords(files, state, firstLsn);
  yield* stagedRecords(files, state);
  yield encodeRecord({ kind: 'state', state, base, firstLsn });
}

/** Where the WAL begins that the base copy and the slots need. */
export function firstNeededLsn({ state, base, firstLsn }: ArchiveContent): number {
  return Math.max(firstLsn, segmentStart(Math.min(base?.startLsn ?? 0, neededBySlots(state, 'lsn'))));
}

/** What an archive at this position lacks. Undefined: this one does not reach back so far. */
export function partialImage(
  files: ArchiveFiles,
  content: ArchiveContent,
  since: ArchivePosition,
): Generator<Buffer> | undefined {
  const lsn = resumeLsn(content, since);
  if (lsn === undefined || since.systemId !== content.state.database?.systemId) return undefined;
  return (function* () {
    yield encodeRecord({ kind: 'since', ...since });
    yield* stagedRecords(files, content.state);
    yield* continuedImage(files, content.state, lsn, false);
  })();
}

/** Where a copy that ends at this position goes on. Undefined: the archive does not have that WAL. */
export function resumeLsn(
  { state, firstLsn }: ArchiveContent,
  since: Pick<ArchivePosition, 'timeline' | 'lsn'>,
): number | undefined {
  const next = timelineAfter(state.database?.timelines ?? [], since.timeline);
  const lsn = Math.min(since.lsn, next?.startLsn ?? since.lsn);
  return lsn >= firstLsn && lsn <= state.endLsn ? lsn : undefined;
}

export function positionOf(state: WalLogState): ArchivePosition | undefined {
  const database = foundedDatabase(state);
  return database && { systemId: database.systemId, timeline: lastTimeline(database).id, lsn: state.endLsn };
}

export function hasReached(
  own: ArchivePosition | undefined,
  { systemId, timeline, lsn }: ArchivePosition,
): boolean {
  return own?.systemId === systemId && (own.timeline === timeline ? own.lsn >= lsn : own.timeline > timeline);
}

/** Continues an image that ends at `lsn`. */
export function* continuedImage(
  files: ArchiveFiles,
  state: WalLogState,
  lsn: number,
  isSameTimeline: boolean,
): Generator<Buffer> {
  yield* walRecords(files, state, lsn);
  if (!isSameTimeline) yield encodeRecord({ kind: 'state', state });
  else if (lsn < state.endLsn) yield encodeRecord({ kind: 'end', endLsn: state.endLsn });
}

/** Continues the image of a founded database with entries that the archive has not applied. */
export function* imageOfEntries(from: WalLogState, entries: readonly Entry[]): Generator<Buffer> {
  let state = from;
  for (const { payload } of entries.filter(({ kind }) => kind === 'command')) {
    const entry = decodeEntry(payload);
    const after = stateAfter(state, entry);
    if (after === undefined) continue;
    // What follows does not continue this base copy.
    if (after.phase === 'upgraded') break;
    state = after;
    if (entry.command.kind !== 'wal' && entry.command.kind !== 'timeline') continue;
    const database = databaseOf(state);
    const place = {
      founding: database.founding,
      timeline: lastTimeline(database).id,
      lsn: entry.command.lsn,
    };
    yield encodeRecord({ kind: 'wal', ...place }, entry.bytes);
  }
  if (state !== from) yield encodeRecord({ kind: 'state', state });
}

function* stagedRecords(files: ArchiveFiles, { phase, reign, seedBytes }: WalLogState): Generator<Buffer> {
  for (let offset = 0; phase === 'upgrading' && offset < seedBytes; offset += PIECE_BYTES)
    yield encodeRecord(
      { kind: 'staged', reign, offset },
      files.read(stagedBaseName({ reign }), offset, Math.min(PIECE_BYTES, seedBytes - offset)),
    );
}

export function* walRecords(files: ArchiveFiles, state: WalLogState, fromLsn: number): Generator<Buffer> {
  for (let lsn = fromLsn; lsn < state.endLsn; ) {
    const { place, bytes } = files.readWal(databaseOf(state), lsn, state.endLsn);
    yield encodeRecord({ kind: 'wal', ...place }, bytes);
    lsn += bytes.length;
  }
}

export function encodeRecord(record: ImageRecord, bytes: Uint8Array = new Uint8Array()): Buffer {
  const writer = new ByteWriter();
  writer.u8(IMAGE_VERSION);
  writer.bytes(Buffer.from(JSON.stringify(record)));
  writePadded(writer, bytes);
  const body = writer.finish();
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(body.length);
  prefix.writeUInt32BE(crc32(body), 4);
  return Buffer.concat([prefix, body]);
}

/** @throws MalformedBytes */
export function decodeRecord(record: Buffer): [ImageRecord, Uint8Array] {
  const body = record.subarray(PREFIX_BYTES, PREFIX_BYTES + record.readUInt32BE());
  if (crc32(body) !== record.readUInt32BE(4)) throw new MalformedBytes('a record has a wrong checksum');
  const reader = new ByteReader(body);
  if (reader.u8() !== IMAGE_VERSION) throw new MalformedBytes('its format needs a newer Synod');
  return [readJson(reader), readPadded(reader)];
}

/** Writes an image into the files of an archive. */
export class ArchiveImageReader {
  private readonly files: ArchiveFiles;
  private readonly continues: (since: ArchivePosition) => boolean;
  private readonly baseName = newBaseName();
  private rest: Buffer = Buffer.alloc(0);
  private endsInState = false;
  /** As of the last complete state. Undefined before the first. */
  content: ArchiveContent | undefined;
  /** Set if the image adds to what the files hold. Then only the state of `content` counts. */
  since: ArchivePosition | undefined;

  /** @param continues whether the files hold everything up to a position */
  constructor(files: ArchiveFiles, continues = (_since: ArchivePosition): boolean => false) {
    this.files = files;
    this.continues = continues;
  }

  /** Whether nothing has come after the last state. */
  get isComplete(): boolean {
    return this.endsInState && this.rest.length === 0;
  }

  /** @throws MalformedBytes, Error of the file system */
  write(piece: Uint8Array): void {
    this.rest = Buffer.concat([this.rest, piece]);
    while (this.rest.length >= PREFIX_BYTES) {
      const end = PREFIX_BYTES + this.rest.readUInt32BE();
      if (end > MESSAGE_BYTES_MAX) throw new MalformedBytes('a record has an invalid length');
      if (end > this.rest.length) return;
      this.take(...decodeRecord(this.rest));
      this.rest = this.rest.subarray(end);
    }
  }

  private take(record: ImageRecord, bytes: Uint8Array): void {
    const { baseName, content } = this;
    if (!partsOfNames(record).every(Number.isSafeInteger))
      throw new MalformedBytes('a record has an invalid number');
    this.endsInState = record.kind === 'state' || record.kind === 'end';
    if (record.kind === 'since' && this.continues(record)) this.since = record;
    else if (record.kind === 'base') this.files.write(baseName, record.offset, bytes);
    else if (record.kind === 'staged') this.files.write(stagedBaseName(record), record.offset, bytes);
    else if (record.kind === 'wal') this.files.writeWal(record, bytes);
    else if (record.kind === 'state') {
      const base = record.base ?? content?.base;
      const { firstLsn = segmentStart(base?.startLsn ?? 0) } = record;
      this.content = { state: record.state, base, baseName, firstLsn };
    } else if (record.kind === 'end' && content !== undefined)
      this.content = { ...content, state: { ...content.state, endLsn: record.endLsn } };
    else throw new MalformedBytes('a record is not valid in its place');
  }
}

/** The numbers of a record that become names of files. */
function partsOfNames(record: ImageRecord): number[] {
  if (record.kind === 'staged') return [record.reign];
  if (record.kind === 'wal') return [record.founding, record.timeline, record.lsn];
  const database = record.kind === 'state' ? record.state.database : undefined;
  return database === undefined ? [] : [database.founding, ...database.timelines.map(({ id }) => id)];
}

/** The size of the base copy and the WAL. */
export function archiveBytes({ base, state, firstLsn }: ArchiveContent): number {
  return base === undefined ? 0 : base.bytes + state.endLsn - firstLsn;
}
