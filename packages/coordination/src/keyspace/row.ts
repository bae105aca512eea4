/**
 * The rows of the revisions' table as bytes. There is one row for each change of a key. Its key is the revision of
 * the change, and it never changes. The format has room for fields that later protocols add to a record.
 */
import { ByteReader, ByteWriter, MalformedBytes, readHexId, writeHexId } from '@synod/consensus';
import { readSessionId, writeSessionId } from '../state/session-id-codec.ts';
import {
  type Key,
  type KeyLock,
  type KeyRecord,
  key,
  type LeaseId,
  leaseId,
  NO_LEASE,
  NO_SESSION,
  type Revision,
  revision,
} from '../state/values.ts';

/** First byte of every value in the table. */
const ROW_VERSION = 1;

const FLAG_TOMBSTONE = 1;
const FLAG_LEASE = 2;
/** A length and that many bytes follow. The first release ignores them. */
const FLAG_EXTENSION = 4;

/** In the extension: a session's id follows. */
const EXTENSION_SESSION = 1;
/** In the extension: the source of an import follows. From cluster version 4. */
const EXTENSION_IMPORTED = 2;

/** A revision, and the place of one change among the changes of that revision. */
export interface RowPlace {
  readonly revision: Revision;
  /** From 0. */
  readonly sub: number;
}

export const ROW_KEY_BYTES = 12;
const HIGH = 4_294_967_296;

/** Eight bytes of revision and four of sub-revision, big-endian, so that byte order is the order of changes. */
export function rowKey(rowRevision: number, sub: number): Uint8Array {
  const bytes = new Uint8Array(ROW_KEY_BYTES);
  const high = Math.floor(rowRevision / HIGH);
  const low = rowRevision % HIGH;
  writeBigEndian(bytes, 0, high);
  writeBigEndian(bytes, 4, low);
  writeBigEndian(bytes, 8, sub);
  return bytes;
}

function writeBigEndian(bytes: Uint8Array, offset: number, value: number): void {
  bytes[offset] = value >>> 24;
  bytes[offset + 1] = value >>> 16;
  bytes[offset + 2] = value >>> 8;
  bytes[offset + 3] = value;
}

function readBigEndian(bytes: Uint8Array, offset: number): number {
  return (
    bytes[offset]! * 0x1000000 + (bytes[offset + 1]! << 16) + (bytes[offset + 2]! << 8) + bytes[offset + 3]!
  );
}

export function placeOfRowKey(bytes: Uint8Array): RowPlace {
  if (bytes.length !== ROW_KEY_BYTES) throw new MalformedBytes(`a row key of ${bytes.length} bytes`);
  return {
    revision: revision(readBigEndian(bytes, 0) * HIGH + readBigEndian(bytes, 4)),
    sub: readBigEndian(bytes, 8),
  };
}

export interface NewRecord {
  readonly key: Key;
  readonly value: Uint8Array;
  readonly createRevision: Revision;
  readonly version: number;
  readonly lease: LeaseId;
  readonly lock?: KeyLock;
}

export function encodeRecordRow(record: NewRecord): Uint8Array {
  const hasLease = record.lease !== NO_LEASE;
  const { lock } = record;
  const writer = new ByteWriter(record.key.length + record.value.length + 32);
  writer.u8(ROW_VERSION);
  writer.u8((hasLease ? FLAG_LEASE : 0) | (lock === undefined ? 0 : FLAG_EXTENSION));
  writer.latin1(record.key);
  writer.varint(record.createRevision);
  writer.varint(record.version);
  if (hasLease) writeHexId(writer, record.lease);
  if (lock !== undefined) writer.bytes(encodeLock(lock));
  writer.raw(record.value);
  return writer.finish();
}

function encodeLock({ session, takenCount, flags, importedFrom }: KeyLock): Uint8Array {
  const writer = new ByteWriter(32);
  writer.u8(
    (session === NO_SESSION ? 0 : EXTENSION_SESSION) | (importedFrom === undefined ? 0 : EXTENSION_IMPORTED),
  );
  writeHexId(writer, flags);
  writer.varint(takenCount);
  if (session !== NO_SESSION) writeSessionId(writer, session);
  if (importedFrom !== undefined) writer.varint(importedFrom);
  return writer.finish();
}

function decodeLock(bytes: Uint8Array): KeyLock {
  const reader = new ByteReader(bytes);
  const parts = reader.u8();
  const flags = readHexId(reader);
  const takenCount = reader.varint();
  const session = (parts & EXTENSION_SESSION) === 0 ? NO_SESSION : readSessionId(reader);
  const lock = { session, takenCount, flags };
  return (parts & EXTENSION_IMPORTED) === 0 ? lock : { ...lock, importedFrom: reader.varint() };
}

export function encodeTombstoneRow(deleted: Key): Uint8Array {
  const writer = new ByteWriter(deleted.length + 10);
  writer.u8(ROW_VERSION);
  writer.u8(FLAG_TOMBSTONE);
  writer.latin1(deleted);
  return writer.finish();
}

/** A decoded row. `version` 0 marks a tombstone, which has only a key and a revision. */
export type RevisionRow = KeyRecord;

const NO_BYTES = new Uint8Array(0);

/** The row's value is a view of `bytes`. @throws MalformedBytes if the bytes are not a row of this version */
export function decodeRow(rowRevision: Revision, bytes: Uint8Array): RevisionRow {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (version !== ROW_VERSION) throw new MalformedBytes(`a row of version ${version}`);
  const flags = reader.u8();
  const rowOf = key(reader.latin1());
  if ((flags & FLAG_TOMBSTONE) !== 0) return tombstone(rowOf, rowRevision);
  const createRevision = revision(reader.varint());
  const keyVersion = reader.varint();
  const lease = (flags & FLAG_LEASE) !== 0 ? leaseId(readHexId(reader)) : NO_LEASE;
  const lock = (flags & FLAG_EXTENSION) !== 0 ? decodeLock(reader.bytes()) : undefined;
  const value = reader.raw(reader.remaining);
  const row = { key: rowOf, value, createRevision, modRevision: rowRevision, version: keyVersion, lease };
  return lock === undefined ? row : { ...row, lock };
}

export function tombstone(deleted: Key, deletedAt: Revision): RevisionRow {
  return {
    key: deleted,
    value: NO_BYTES,
    createRevision: revision(0),
    modRevision: deletedAt,
    version: 0,
    lease: NO_LEASE,
  };
}
