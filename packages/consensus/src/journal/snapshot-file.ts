/**
 * The format of a snapshot file: meta, the pieces of an image, and a footer that proves that the file is complete.
 * Written and read from front to back, a limited amount per call.
 *
 *   header  u32 magic, u16 version, u16 group, u32 meta length, u32 CRC-32C of these 12 bytes and the meta; then the meta
 *   chunk   u32 length (not 0), u32 CRC-32C of the bytes; then the bytes
 *   footer  u32 0, u32 CRC-32C of all before the footer, u64 length of the file, u32 CRC-32C of these 16 bytes
 */
import { MalformedBytes } from '../bytes/malformed.ts';
import { ByteReader } from '../bytes/reader.ts';
import { ByteWriter } from '../bytes/writer.ts';
import { crc32c, joinCrc32c } from '../checksum/crc32c.ts';
import type { SnapshotMeta } from '../core/effects.ts';
import type { Disk } from '../core/ports.ts';
import { GROUP_ZERO, type GroupNumber } from '../vocabulary/numbers.ts';
import { SNAPSHOT_CHUNK_BYTES_MAX, SNAPSHOT_META_BYTES_MAX } from './limits.ts';
import { readSnapshotMeta, writeSnapshotMeta } from './snapshot-meta.ts';

const SNAPSHOT_FORMAT_VERSION = 1;

/** "SYNS", read as a little-endian number. */
const SNAPSHOT_MAGIC = 0x534e5953;

const HEADER_BYTES = 16;
const CHUNK_HEADER_BYTES = 8;
const FOOTER_BYTES = 20;
const HIGH_UNIT = 0x1_0000_0000;
/** Version and group are encoded as one number, with the group in its upper half. */
const GROUP_UNIT = 0x1_0000;

/** Encodes the parts of the file, in order. */
export class SnapshotFileEncoder {
  private readonly group: GroupNumber;
  /** Bytes encoded so far, which is the offset of the next part. */
  offset = 0;
  /** CRC-32C of all parts so far. */
  private sum = 0;

  constructor(group: GroupNumber = GROUP_ZERO) {
    this.group = group;
  }

  header(meta: SnapshotMeta): Uint8Array {
    const metaWriter = new ByteWriter();
    writeSnapshotMeta(metaWriter, meta);
    const metaBytes = metaWriter.finish();
    const writer = new ByteWriter(HEADER_BYTES + metaBytes.length);
    writer.u32(SNAPSHOT_MAGIC);
    writer.u32(SNAPSHOT_FORMAT_VERSION + this.group * GROUP_UNIT);
    writer.u32(metaBytes.length);
    writer.u32(crc32c(metaBytes, 0, metaBytes.length, crc32c(writer.finish())));
    writer.raw(metaBytes);
    return this.give(writer.finish());
  }

  /** Encodes a piece of the image, which must not be empty. Splits it if it is too large for one chunk. */
  piece(piece: Uint8Array): Uint8Array {
    const writer = new ByteWriter(piece.length + CHUNK_HEADER_BYTES);
    for (let from = 0; from < piece.length; from += SNAPSHOT_CHUNK_BYTES_MAX) {
      const chunk = piece.subarray(from, from + SNAPSHOT_CHUNK_BYTES_MAX);
      const sum = crc32c(chunk);
      const head = new ByteWriter(CHUNK_HEADER_BYTES);
      head.u32(chunk.length);
      head.u32(sum);
      writer.raw(this.give(head.finish()));
      writer.raw(chunk);
      this.sum = joinCrc32c(this.sum, sum, chunk.length);
      this.offset += chunk.length;
    }
    return writer.finish();
  }

  footer(): Uint8Array {
    const sizeBytes = this.offset + FOOTER_BYTES;
    const writer = new ByteWriter(FOOTER_BYTES);
    writer.u32(0);
    writer.u32(this.sum);
    writer.u32(sizeBytes % HIGH_UNIT);
    writer.u32(Math.floor(sizeBytes / HIGH_UNIT));
    writer.u32(crc32c(writer.finish()));
    return this.give(writer.finish());
  }

  private give(bytes: Uint8Array): Uint8Array {
    this.sum = crc32c(bytes, 0, bytes.length, this.sum);
    this.offset += bytes.length;
    return bytes;
  }
}

/** Reads a file chunk by chunk and verifies every byte. */
export class SnapshotFileReader {
  readonly meta: SnapshotMeta;
  private readonly disk: Disk;
  private readonly path: string;
  private readonly sizeBytes: number;
  private offset: number;
  private sum: number;

  /** @throws MalformedBytes if the header is invalid */
  constructor(disk: Disk, path: string, group: GroupNumber = GROUP_ZERO) {
    this.disk = disk;
    this.path = path;
    this.sizeBytes = disk.size(path) ?? 0;
    const head = disk.read(path, 0, HEADER_BYTES);
    const reader = new ByteReader(head);
    if (reader.u32() !== SNAPSHOT_MAGIC) throw new MalformedBytes('not a snapshot file');
    const versionAndGroup = reader.u32();
    const version = versionAndGroup % GROUP_UNIT;
    if (version !== SNAPSHOT_FORMAT_VERSION)
      throw new MalformedBytes(`a snapshot file of version ${version}`);
    const found = Math.floor(versionAndGroup / GROUP_UNIT);
    if (found !== group)
      throw new MalformedBytes(`a snapshot file of group ${found} where one of group ${group} belongs`);
    const metaLength = reader.u32();
    if (metaLength > SNAPSHOT_META_BYTES_MAX) throw new MalformedBytes(`a meta of ${metaLength} bytes`);
    const metaBytes = disk.read(path, HEADER_BYTES, metaLength);
    if (metaBytes.length < metaLength) throw new MalformedBytes('the file ends within its header');
    if (reader.u32() !== crc32c(metaBytes, 0, metaLength, crc32c(head, 0, 12)))
      throw new MalformedBytes('the header has a wrong checksum');
    this.meta = readSnapshotMeta(new ByteReader(metaBytes));
    this.offset = HEADER_BYTES + metaLength;
    this.sum = crc32c(metaBytes, 0, metaLength, crc32c(head));
  }

  /**
   * The next chunk. Undefined at the end, when the whole file is verified.
   * @throws MalformedBytes if any byte was changed
   */
  next(): Uint8Array | undefined {
    const head = this.disk.read(this.path, this.offset, CHUNK_HEADER_BYTES);
    const reader = new ByteReader(head);
    const length = reader.u32();
    if (length === 0) {
      this.checkFooter();
      return undefined;
    }
    const sum = reader.u32();
    if (length > SNAPSHOT_CHUNK_BYTES_MAX) throw new MalformedBytes(`a chunk of ${length} bytes`);
    const chunk = this.disk.read(this.path, this.offset + CHUNK_HEADER_BYTES, length);
    if (chunk.length < length) throw new MalformedBytes(`the file ends within the chunk at ${this.offset}`);
    if (crc32c(chunk) !== sum) throw new MalformedBytes(`the chunk at ${this.offset} has a wrong checksum`);
    this.sum = joinCrc32c(crc32c(head, 0, CHUNK_HEADER_BYTES, this.sum), sum, length);
    this.offset += CHUNK_HEADER_BYTES + length;
    return chunk;
  }

  private checkFooter(): void {
    const footer = this.disk.read(this.path, this.offset, FOOTER_BYTES);
    const reader = new ByteReader(footer);
    reader.u32();
    const sum = reader.u32();
    const sizeBytes = reader.u32() + reader.u32() * HIGH_UNIT;
    if (reader.u32() !== crc32c(footer, 0, 16)) throw new MalformedBytes('the footer has a wrong checksum');
    if (sum !== this.sum) throw new MalformedBytes('the file as a whole has a wrong checksum');
    if (sizeBytes !== this.sizeBytes || sizeBytes !== this.offset + FOOTER_BYTES)
      throw new MalformedBytes(`${this.sizeBytes} bytes where ${sizeBytes} were written`);
  }
}
