/** The rows of the catalogue's table: one for each record, one for each service's index, and one with the counters. */
import { ByteReader, ByteWriter, MalformedBytes } from '@synod/consensus';
import { COUNT, type FieldCodec, fieldsOf, listOf } from '@synod/consensus/bytes/fields.ts';
import { TEXT } from '../state/field-codec.ts';
import { CHECK, NODE, SERVICE } from './catalogue-records.ts';
import type { Stored } from './record-table.ts';

/** The number of the table in the store. */
export const CATALOGUE_TABLE = 20;

/** The first byte of a row's key. */
export const ROW_KIND = { counters: 0, nodes: 1, services: 2, checks: 3, serviceIndexes: 4 } as const;
export type RecordKind = 'nodes' | 'services' | 'checks';

/** First byte of every value in the table. */
const ROW_VERSION = 1;

export interface CatalogueCounters {
  /** Rises with every command that changes something. From 1, which clients are told for an empty catalogue. Monotonic, except for a restore. */
  readonly index: number;
  /** The number of the last row. */
  readonly rows: number;
  /** The index at the last change of each kind of record. */
  readonly nodes: number;
  readonly services: number;
  readonly checks: number;
  /** The index when a service last lost its last instance. */
  readonly lostService: number;
  /** The highest epoch of a leader whose word the catalogue has taken. */
  readonly epoch: number;
  /** The number of changes of who runs checks. */
  readonly assignment: number;
  /** Members that the leader does not hear, sorted. */
  readonly silent: readonly string[];
}

export const NO_COUNTERS: CatalogueCounters = {
  index: 1,
  rows: 0,
  nodes: 0,
  services: 0,
  checks: 0,
  lostService: 0,
  epoch: 0,
  assignment: 0,
  silent: [],
};

export interface ServiceIndex {
  /** As `plain` gives it. */
  readonly name: string;
  /** The index at the last change of an instance, one of its checks, or its node. */
  readonly index: number;
  readonly row: number;
}

const COUNTERS: FieldCodec<CatalogueCounters> = fieldsOf<CatalogueCounters>({
  index: COUNT,
  rows: COUNT,
  nodes: COUNT,
  services: COUNT,
  checks: COUNT,
  lostService: COUNT,
  epoch: COUNT,
  assignment: COUNT,
  silent: listOf(TEXT),
});

const SERVICE_INDEX = fieldsOf<Omit<ServiceIndex, 'row'>>({ name: TEXT, index: COUNT });

const FACTS = { nodes: NODE, services: SERVICE, checks: CHECK } as const;

export function rowKey(kind: keyof typeof ROW_KIND, row: number): Uint8Array {
  const writer = new ByteWriter(12);
  writer.u8(ROW_KIND[kind]);
  writer.varint(row);
  return writer.finish();
}

export function readRowKey(key: Uint8Array): { readonly kind: number; readonly row: number } {
  const reader = new ByteReader(key);
  const kind = reader.u8();
  const row = reader.varint();
  reader.end();
  return { kind, row };
}

export function encodeRecord(kind: RecordKind, record: Stored<unknown>): Uint8Array {
  return encode((writer) => {
    writer.varint(record.createIndex);
    writer.varint(record.modifyIndex);
    (FACTS[kind] as FieldCodec<unknown>).write(writer, record.facts);
  });
}

export function decodeRecord(kind: RecordKind, row: number, value: Uint8Array): Stored<unknown> {
  return decode(value, (reader) => {
    const createIndex = reader.varint();
    const modifyIndex = reader.varint();
    return { createIndex, modifyIndex, row, facts: (FACTS[kind] as FieldCodec<unknown>).read(reader) };
  });
}

export function encodeServiceIndex(entry: ServiceIndex): Uint8Array {
  return encode((writer) => SERVICE_INDEX.write(writer, entry));
}

export function decodeServiceIndex(row: number, value: Uint8Array): ServiceIndex {
  return { ...decode(value, (reader) => SERVICE_INDEX.read(reader)), row };
}

export function encodeCounters(counters: CatalogueCounters): Uint8Array {
  return encode((writer) => COUNTERS.write(writer, counters));
}

export function decodeCounters(value: Uint8Array): CatalogueCounters {
  return decode(value, (reader) => COUNTERS.read(reader));
}

/** A new cluster counts its epochs from the start. Its leaders would pass for outdated ones, and no check would expire. */
export function catalogueRowOfNewCluster(key: Uint8Array, value: Uint8Array): Uint8Array {
  return key[0] === ROW_KIND.counters ? encodeCounters({ ...decodeCounters(value), epoch: 0 }) : value;
}

/** Whether two records would have the same bytes, whatever their indexes. */
export function isSame(kind: RecordKind, one: unknown, other: unknown): boolean {
  const bytesOf = (facts: unknown): Uint8Array =>
    encode((writer) => (FACTS[kind] as FieldCodec<unknown>).write(writer, facts));
  const [a, b] = [bytesOf(one), bytesOf(other)];
  return a.length === b.length && a.every((byte, at) => byte === b[at]);
}

function encode(write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(ROW_VERSION);
  write(writer);
  return writer.finish();
}

/** @throws MalformedBytes when the row is not what this version wrote */
function decode<Value>(value: Uint8Array, read: (reader: ByteReader) => Value): Value {
  const reader = new ByteReader(value);
  const version = reader.u8();
  if (version !== ROW_VERSION) throw new MalformedBytes(`a row of the catalogue of version ${version}`);
  const result = read(reader);
  reader.end();
  return result;
}
