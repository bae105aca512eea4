/**
 * Results that are too long to encode in one go: of a deletion with many previous records, or a transaction with long ranges. They
 * are encoded in parts, which joined give the same bytes. A nested message is encoded before the one around it, because its length
 * comes first.
 */
import type { ProtobufWriter } from '@synod/client/protobuf/writer.ts';
import { unreachable } from '@synod/consensus';
import type {
  DeleteRangeResult,
  KeyRecord,
  RangeResult,
  TransactionOperationResult,
  TransactionResult,
} from '@synod/coordination';
import { RESPONSE_DELETED, RESPONSE_PREVIOUS } from './delete-range.ts';
import { keyValueSize, writeKeyValue } from './key-value.ts';
import { RESPONSE_RECORDS, writeRangeBody } from './range.ts';
import { writeEmptyHeader, writeInnerHeader } from './response-header.ts';
import {
  RESPONSE_DELETE_RANGE,
  RESPONSE_RANGE,
  RESPONSE_RESPONSES,
  RESPONSE_SUCCEEDED,
  RESPONSE_TRANSACTION,
  writeOperationResult,
} from './transaction.ts';

/** A part ends after the record that reaches this size. Encoding that much takes about a millisecond. */
const PART_BYTES = 256 * 1024;

/** A range or a deletion whose first records are encoded already. */
export type Encoded<Result> = Result & { readonly encoded?: readonly Uint8Array[] };

type LongResult = DeleteRangeResult | TransactionResult;

/** True if a result must be encoded in parts. Stops looking at records as soon as that is certain. */
export function isLong(result: TransactionOperationResult): boolean {
  return bytesLeft(result, PART_BYTES) < 0;
}

/** The size of the records of a result that has no encoded parts. */
export function recordBytesOf(result: TransactionOperationResult): number {
  return Number.MAX_SAFE_INTEGER - bytesLeft(result, Number.MAX_SAFE_INTEGER);
}

/** Subtracts the sizes of a result's records from `bytes`, and stops below 0. */
function bytesLeft(result: TransactionOperationResult, bytes: number): number {
  if ('encoded' in result) return -1;
  let left = bytes;
  if (result.kind === 'transaction') {
    for (const inner of result.results) {
      left = bytesLeft(inner, left);
      if (left < 0) break;
    }
    return left;
  }
  for (const record of recordsOf(result)) {
    left -= keyValueSize(record);
    if (left < 0) break;
  }
  return left;
}

function recordsOf(result: Exclude<TransactionOperationResult, TransactionResult>): readonly KeyRecord[] {
  switch (result.kind) {
    case 'range':
      return result.records;
    case 'deleteRange':
      return result.previous;
    case 'put':
      return result.previous === undefined ? [] : [result.previous];
    default:
      return unreachable(result);
  }
}

/**
 * Encodes everything after the header, as one message in parts. Yields when other requests may be served. The writer is empty
 * then. It does not yield after the last record, because the result and its parts would both wait in memory.
 */
export function* longResultParts(
  writer: ProtobufWriter,
  result: LongResult,
): Generator<undefined, readonly Uint8Array[]> {
  const message = new Parts(writer);
  yield* result.kind === 'transaction' ? writeTransaction(message, result) : writeDeletion(message, result);
  message.cut();
  return message.parts;
}

/** One message that is being encoded. */
class Parts {
  readonly writer: ProtobufWriter;
  readonly parts: Uint8Array[] = [];
  /** The total size of the parts. */
  bytes = 0;

  constructor(writer: ProtobufWriter) {
    this.writer = writer;
  }

  get isFull(): boolean {
    return this.writer.length >= PART_BYTES;
  }

  /** Turns the writer's content into a part. */
  cut(): void {
    if (this.writer.length > 0) this.add(this.writer.finish());
  }

  /** Adds another message as a field of this one. */
  embed(field: number, inner: Parts): void {
    inner.cut();
    this.writer.messageLength(field, inner.bytes);
    this.cut();
    for (const part of inner.parts) this.add(part);
  }

  add(part: Uint8Array): void {
    this.parts.push(part);
    this.bytes += part.length;
  }
}

function* writeTransaction(message: Parts, result: TransactionResult): Generator<undefined, void> {
  const { writer } = message;
  writer.boolField(RESPONSE_SUCCEEDED, result.succeeded);
  let wasLong = false;
  for (const inner of result.results) {
    if (wasLong || message.isFull) {
      message.cut();
      yield;
    }
    wasLong = isLong(inner);
    if (wasLong) {
      message.cut();
      const operation = new Parts(writer);
      yield* writeOperation(operation, inner);
      message.embed(RESPONSE_RESPONSES, operation);
    } else {
      const operation = writer.begin(RESPONSE_RESPONSES);
      writeOperationResult(writer, inner);
      writer.end(operation);
    }
  }
}

function* writeOperation(operation: Parts, result: TransactionOperationResult): Generator<undefined, void> {
  const { writer } = operation;
  const body = new Parts(writer);
  switch (result.kind) {
    case 'range':
      writeInnerHeader(writer, result.revision);
      yield* writeRange(body, result);
      operation.embed(RESPONSE_RANGE, body);
      return;
    case 'deleteRange':
      writeInnerHeader(writer, result.revision);
      yield* writeDeletion(body, result);
      operation.embed(RESPONSE_DELETE_RANGE, body);
      return;
    case 'transaction':
      writeEmptyHeader(writer);
      yield* writeTransaction(body, result);
      operation.embed(RESPONSE_TRANSACTION, body);
      return;
    case 'put':
      // A put has one record at most, which fits.
      writeOperationResult(writer, result);
      return;
    default:
      unreachable(result);
  }
}

function* writeRange(message: Parts, result: Encoded<RangeResult>): Generator<undefined, void> {
  message.cut();
  for (const part of result.encoded ?? []) message.add(part);
  yield* writeRecords(message, RESPONSE_RECORDS, result.records);
  writeRangeBody(message.writer, { ...result, records: [] });
}

function* writeDeletion(message: Parts, result: Encoded<DeleteRangeResult>): Generator<undefined, void> {
  message.writer.int64Field(RESPONSE_DELETED, result.deleted);
  message.cut();
  for (const part of result.encoded ?? []) message.add(part);
  yield* writeRecords(message, RESPONSE_PREVIOUS, result.previous);
}

function* writeRecords(
  message: Parts,
  field: number,
  records: readonly KeyRecord[],
): Generator<undefined, void> {
  for (const record of records) {
    if (message.isFull) {
      message.cut();
      yield;
    }
    writeKeyValue(message.writer, field, record);
  }
}
