/**
 * The bytes that `synod/cores` asks its owner to store: a head, then the journal's records. A checkpoint begins with a snapshot record,
 * which the owner's snapshot follows, and has everything that a member needs to start.
 */
import { MalformedBytes } from '../bytes/malformed.ts';
import { ByteReader } from '../bytes/reader.ts';
import { ByteWriter } from '../bytes/writer.ts';
import type { ProtocolName, RecoveredLog } from '../core/core.ts';
import type { LogRecord, SnapshotMeta } from '../core/effects.ts';
import { readRecord, writeRecord } from '../journal/records.ts';
import type { Entry } from '../vocabulary/entry.ts';

const FORMAT_VERSION = 1;

export interface WriteAuthor {
  readonly protocol: ProtocolName;
  readonly id: number;
}

export interface StoredWrites extends RecoveredLog {
  /** The owner's state at `snapshot`. */
  readonly image: Uint8Array;
  /** The ticket of the last write, or 0. Tickets go on across starts, so that a missing write shows. */
  readonly lastTicket: number;
}

export function encodeWrite(
  author: WriteAuthor,
  ticket: number,
  records: readonly LogRecord[],
  image: Uint8Array,
): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(FORMAT_VERSION);
  writer.latin1(author.protocol);
  writer.varint(author.id);
  writer.varint(ticket);
  writer.varint(records.length);
  for (const record of records) {
    writeRecord(writer, record);
    if (record.kind === 'snapshot') writer.refer(image);
  }
  return writer.finish();
}

/** @throws MalformedBytes */
export function readWrites(
  author: WriteAuthor,
  writes: Iterable<Uint8Array>,
  genesis: SnapshotMeta,
): StoredWrites {
  let checkpoint = { snapshot: genesis, image: new Uint8Array(0) as Uint8Array, entries: [] as Entry[] };
  let hardState: Uint8Array | undefined;
  let lastTicket = 0;
  let missing: number | undefined;
  for (const bytes of writes) {
    const reader = new ByteReader(bytes);
    const ticket = readHead(reader, author);
    if (ticket <= lastTicket) throw new MalformedBytes(`write ${ticket} comes after write ${lastTicket}`);
    if (ticket > lastTicket + 1) missing = ticket - 1;
    lastTicket = ticket;
    for (let count = reader.varint(); count > 0; count--) {
      const record = readRecord(reader);
      if (record.kind === 'entry') checkpoint.entries.push(record.entry);
      else if (record.kind === 'hardState') hardState = record.state;
      else if (record.kind === 'snapshot') {
        checkpoint = { snapshot: record.meta, image: reader.bytes(), entries: [] };
        // A crash may have interrupted the deletion of earlier writes.
        missing = undefined;
      } else throw new MalformedBytes(`write ${ticket} has a record of kind ${record.kind}`);
    }
    reader.end();
  }
  if (missing !== undefined) throw new MalformedBytes(`write ${missing} is missing`);
  return { ...checkpoint, hardState, lastTicket };
}

/** Returns the ticket. */
function readHead(reader: ByteReader, author: WriteAuthor): number {
  const format = reader.u8();
  if (format !== FORMAT_VERSION)
    throw new MalformedBytes(`a write has format ${format}, which this release does not know`);
  const protocol = reader.latin1();
  const id = reader.varint();
  if (protocol !== author.protocol || id !== author.id)
    throw new MalformedBytes(`it belongs to member ${id} of ${protocol}`);
  return reader.varint();
}
