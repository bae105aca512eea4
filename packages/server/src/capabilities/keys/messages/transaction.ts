/**
 * TxnRequest, from its bytes to a checked command, and TxnResponse, with what is inside them: Compare, RequestOp, ResponseOp.
 * Transactions may be nested.
 */
import type { ProtobufReader } from '@synod/client/protobuf/reader.ts';
import { LENGTH_DELIMITED, tag, VARINT } from '@synod/client/protobuf/wire-type.ts';
import type { ProtobufWriter } from '@synod/client/protobuf/writer.ts';
import { unreachable } from '@synod/consensus';
import {
  type Comparison,
  type ComparisonResult,
  type KeySpan,
  type LeaseId,
  NO_LEASE,
  type TransactionCommand,
  type TransactionOperation,
  type TransactionOperationResult,
  type TransactionResult,
} from '@synod/coordination';
import {
  checkDeleteRange,
  type DecodedDeleteRange,
  decodeDeleteRangeRequest,
  deleteRangeCommandOf,
  writeDeleteRangeBody,
} from './delete-range.ts';
import { type KeyRequestError, spanOf } from './key-request.ts';
import { TRANSACTION_DEPTH_MAX, TRANSACTION_OPERATIONS_TOTAL_MAX } from './limits.ts';
import { checkPut, type DecodedPut, decodePutRequest, putCommandOf, writePutBody } from './put.ts';
import { checkRange, type DecodedRange, decodeRangeRequest, rangeQueryOf, writeRangeBody } from './range.ts';
import { writeEmptyHeader, writeInnerHeader } from './response-header.ts';

/** As decoded: neither checked nor translated. */
export interface TransactionRequest {
  readonly compares: CompareRequest[];
  readonly success: OperationRequest[];
  readonly failure: OperationRequest[];
}

export interface CompareRequest {
  result: number;
  target: number;
  key: string;
  rangeEnd: string;
  /** The field number of the union's member that was set; 0 if none was. The others have their default. */
  operandField: number;
  number: number;
  value: Uint8Array;
  lease: LeaseId;
}

export type OperationRequest =
  | { readonly kind: 'range'; readonly request: DecodedRange }
  | { readonly kind: 'put'; readonly request: DecodedPut }
  | { readonly kind: 'deleteRange'; readonly request: DecodedDeleteRange }
  | { readonly kind: 'transaction'; readonly request: TransactionRequest }
  /** No member of the union was set. */
  | { readonly kind: 'empty' }
  /** A transaction nested deeper than TRANSACTION_DEPTH_MAX, which was not decoded. */
  | { readonly kind: 'tooDeep' };

const COMPARE = tag(1, LENGTH_DELIMITED);
const SUCCESS = tag(2, LENGTH_DELIMITED);
const FAILURE = tag(3, LENGTH_DELIMITED);

export function decodeTransactionRequest(reader: ProtobufReader, depth = 1): TransactionRequest {
  const request: TransactionRequest = { compares: [], success: [], failure: [] };
  for (let next = reader.tag(); next !== 0; next = reader.tag()) {
    if (next !== COMPARE && next !== SUCCESS && next !== FAILURE) {
      reader.skip(next);
      continue;
    }
    const outer = reader.enter();
    if (next === COMPARE) request.compares.push(decodeCompare(reader));
    else if (next === SUCCESS) request.success.push(decodeOperation(reader, depth));
    else request.failure.push(decodeOperation(reader, depth));
    reader.leave(outer);
  }
  return request;
}

const REQUEST_RANGE = tag(1, LENGTH_DELIMITED);
const REQUEST_PUT = tag(2, LENGTH_DELIMITED);
const REQUEST_DELETE_RANGE = tag(3, LENGTH_DELIMITED);
const REQUEST_TRANSACTION = tag(4, LENGTH_DELIMITED);

/** If several members of the union are set, the last one counts, as protobuf defines it. */
function decodeOperation(reader: ProtobufReader, depth: number): OperationRequest {
  let operation: OperationRequest = { kind: 'empty' };
  for (let next = reader.tag(); next !== 0; next = reader.tag()) {
    if (
      next !== REQUEST_RANGE &&
      next !== REQUEST_PUT &&
      next !== REQUEST_DELETE_RANGE &&
      next !== REQUEST_TRANSACTION
    ) {
      reader.skip(next);
      continue;
    }
    if (next === REQUEST_TRANSACTION && depth >= TRANSACTION_DEPTH_MAX) {
      reader.skip(next);
      operation = { kind: 'tooDeep' };
      continue;
    }
    const outer = reader.enter();
    if (next === REQUEST_RANGE) operation = { kind: 'range', request: decodeRangeRequest(reader) };
    else if (next === REQUEST_PUT) operation = { kind: 'put', request: decodePutRequest(reader) };
    else if (next === REQUEST_DELETE_RANGE)
      operation = { kind: 'deleteRange', request: decodeDeleteRangeRequest(reader) };
    else operation = { kind: 'transaction', request: decodeTransactionRequest(reader, depth + 1) };
    reader.leave(outer);
  }
  return operation;
}

const RESULT = tag(1, VARINT);
const TARGET = tag(2, VARINT);
const KEY = tag(3, LENGTH_DELIMITED);
const COMPARE_VERSION = 4;
const COMPARE_CREATE_REVISION = 5;
const COMPARE_MOD_REVISION = 6;
const COMPARE_VALUE = 7;
const COMPARE_LEASE = 8;
const VERSION = tag(COMPARE_VERSION, VARINT);
const CREATE_REVISION = tag(COMPARE_CREATE_REVISION, VARINT);
const MOD_REVISION = tag(COMPARE_MOD_REVISION, VARINT);
const VALUE = tag(COMPARE_VALUE, LENGTH_DELIMITED);
const LEASE = tag(COMPARE_LEASE, VARINT);
const RANGE_END = tag(64, LENGTH_DELIMITED);

const NO_VALUE = new Uint8Array(0);

function decodeCompare(reader: ProtobufReader): CompareRequest {
  const compare: CompareRequest = {
    result: 0,
    target: 0,
    key: '',
    rangeEnd: '',
    operandField: 0,
    number: 0,
    value: NO_VALUE,
    lease: NO_LEASE,
  };
  for (let next = reader.tag(); next !== 0; next = reader.tag()) {
    switch (next) {
      case RESULT:
        compare.result = reader.enum();
        break;
      case TARGET:
        compare.target = reader.enum();
        break;
      case KEY:
        compare.key = reader.latin1();
        break;
      case VERSION:
        compare.operandField = COMPARE_VERSION;
        compare.number = reader.int64();
        break;
      case CREATE_REVISION:
        compare.operandField = COMPARE_CREATE_REVISION;
        compare.number = reader.int64();
        break;
      case MOD_REVISION:
        compare.operandField = COMPARE_MOD_REVISION;
        compare.number = reader.int64();
        break;
      case VALUE:
        compare.operandField = COMPARE_VALUE;
        compare.value = reader.bytes();
        break;
      case LEASE:
        compare.operandField = COMPARE_LEASE;
        compare.lease = reader.leaseId();
        break;
      case RANGE_END:
        compare.rangeEnd = reader.latin1();
        break;
      default:
        reader.skip(next);
    }
  }
  return compare;
}

/**
 * Checks in etcd's order: the first problem decides the error.
 * @param operationsMax of one branch
 */
export function checkTransaction(
  request: TransactionRequest,
  operationsMax: number,
): KeyRequestError | undefined {
  const error = checkShape(request, operationsMax);
  if (error !== undefined) return error;
  if (operationsIn(request) > TRANSACTION_OPERATIONS_TOTAL_MAX) return 'tooManyOperations';
  // Last, because it costs most.
  return changesKeyTwice(request) ? 'duplicateKey' : undefined;
}

/** Counts operations and compares, those of nested transactions included. */
function operationsIn(request: TransactionRequest): number {
  let count = request.compares.length + request.success.length + request.failure.length;
  for (const branch of [request.success, request.failure])
    for (const operation of branch)
      if (operation.kind === 'transaction') count += operationsIn(operation.request);
  return count;
}

/** A transaction counts as its longest list. Nested transactions may hold what is left of the limit. */
function checkShape(request: TransactionRequest, operationsMax: number): KeyRequestError | undefined {
  const operations = Math.max(request.compares.length, request.success.length, request.failure.length);
  if (operations > operationsMax) return 'tooManyOperations';
  for (const compare of request.compares) if (compare.key === '') return 'emptyKey';
  for (const branch of [request.success, request.failure]) {
    for (const operation of branch) {
      const error = checkOperation(operation, operationsMax - operations);
      if (error !== undefined) return error;
    }
  }
  return undefined;
}

function checkOperation(operation: OperationRequest, operationsMax: number): KeyRequestError | undefined {
  switch (operation.kind) {
    case 'range':
      return checkRange(operation.request);
    case 'put':
      return checkPut(operation.request);
    case 'deleteRange':
      return checkDeleteRange(operation.request);
    case 'transaction':
      return checkShape(operation.request, operationsMax);
    case 'tooDeep':
      return 'tooManyOperations';
    case 'empty':
      return 'emptyOperation';
    default:
      return unreachable(operation);
  }
}

/**
 * True if two operations that could run together change the same key, which etcd refuses: a put may meet neither another put nor a
 * delete. The two branches of a nested transaction never run together, so a key may be put in both.
 *
 * Three exceptions are etcd's, and clients rely on them: deletes may overlap; a put in a nested transaction may overlap deletes of
 * nested transactions that come later; and a delete from a key on (`range_end` "\0") overlaps nothing.
 */
function changesKeyTwice(request: TransactionRequest): boolean {
  return changesOf(request.success) === undefined || changesOf(request.failure) === undefined;
}

interface Changes {
  readonly puts: Set<string>;
  readonly deletes: SpanSet;
}

/** What one branch changes, nested transactions included; undefined if it changes a key twice. */
function changesOf(branch: readonly OperationRequest[]): Changes | undefined {
  const deletes = new SpanSet();
  for (const operation of branch) {
    if (operation.kind !== 'deleteRange') continue;
    const { key, rangeEnd } = operation.request;
    deletes.add(key, rangeEnd === '' ? `${key}\0` : rangeEnd);
  }

  const puts = new Set<string>();
  for (const operation of branch) {
    if (operation.kind !== 'transaction') continue;
    const success = changesOf(operation.request.success);
    const failure = changesOf(operation.request.failure);
    if (success === undefined || failure === undefined) return undefined;
    for (const key of success.puts) if (puts.has(key) || deletes.covers(key)) return undefined;
    for (const key of failure.puts) if (puts.has(key) || deletes.covers(key)) return undefined;
    for (const key of success.puts) puts.add(key);
    for (const key of failure.puts) puts.add(key);
    deletes.addAll(success.deletes);
    deletes.addAll(failure.deletes);
  }

  for (const operation of branch) {
    if (operation.kind !== 'put') continue;
    const key = operation.request.key;
    if (puts.has(key) || deletes.covers(key)) return undefined;
    puts.add(key);
  }
  return { puts, deletes };
}

/** A union of half-open spans with binary search, because a transaction may hold thousands. */
class SpanSet {
  /** Added since `spans` was last merged. */
  private added: [from: string, to: string][] = [];
  /** Ascending and disjoint. */
  private spans: (readonly [from: string, to: string])[] = [];

  add(from: string, to: string): void {
    // A span that ends before it begins is empty. "\0" as an end gives such a span: etcd's third exception above.
    if (from < to) this.added.push([from, to]);
  }

  addAll(other: SpanSet): void {
    for (const [from, to] of other.added) this.added.push([from, to]);
    for (const [from, to] of other.spans) this.added.push([from, to]);
  }

  covers(key: string): boolean {
    if (this.added.length > 0) this.merge();
    let low = 0;
    let high = this.spans.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.spans[middle]![0] <= key) low = middle + 1;
      else high = middle;
    }
    return low > 0 && key < this.spans[low - 1]![1];
  }

  private merge(): void {
    const all = [...this.spans, ...this.added].sort((a, b) => (a[0] < b[0] ? -1 : a[0] > b[0] ? 1 : 0));
    const merged: [from: string, to: string][] = [];
    for (const [from, to] of all) {
      const last = merged.at(-1);
      if (last === undefined || last[1] < from) merged.push([from, to]);
      else if (last[1] < to) last[1] = to;
    }
    this.spans = merged;
    this.added = [];
  }
}

/** @param request has passed `checkTransaction` */
export function transactionCommandOf(request: TransactionRequest): TransactionCommand {
  const compares: Comparison[] = [];
  for (const compare of request.compares) {
    const comparison = comparisonOf(compare);
    if (comparison !== undefined) compares.push(comparison);
  }
  return {
    module: 'keyspace',
    kind: 'transaction',
    compares,
    success: request.success.map(operationOf),
    failure: request.failure.map(operationOf),
  };
}

function operationOf(operation: OperationRequest): TransactionOperation {
  switch (operation.kind) {
    case 'range':
      return { module: 'keyspace', kind: 'range', query: rangeQueryOf(operation.request) };
    case 'put':
      return putCommandOf(operation.request);
    case 'deleteRange':
      return deleteRangeCommandOf(operation.request);
    case 'transaction':
      return transactionCommandOf(operation.request);
    case 'empty':
    case 'tooDeep':
      throw new Error('an operation that the checks refuse reached the translation');
    default:
      return unreachable(operation);
  }
}

/** By their numbers. */
const RESULTS: readonly ComparisonResult[] = ['equal', 'greater', 'less', 'notEqual'];
const NUMBER_TARGETS = ['version', 'createRevision', 'modRevision'] as const;
const TARGET_VALUE = 3;
const TARGET_LEASE = 4;

/**
 * The target decides what is compared. An operand that was given for another target is ignored, and the default is compared.
 * @returns undefined if the comparison holds for every key; in etcd it also does for an unknown `result`
 */
function comparisonOf(compare: CompareRequest): Comparison | undefined {
  const result = RESULTS[compare.result];
  if (result === undefined) return undefined;
  const span = spanOf(compare.key, compare.rangeEnd);
  // An operand's field number is its target's number plus four.
  const isGiven = compare.operandField === compare.target + COMPARE_VERSION;
  if (compare.target === TARGET_VALUE)
    return { span, result, target: 'value', value: isGiven ? compare.value : NO_VALUE };
  if (compare.target === TARGET_LEASE)
    return { span, result, target: 'lease', lease: isGiven ? compare.lease : NO_LEASE };
  const target = NUMBER_TARGETS[compare.target];
  // etcd treats both sides of an unknown target as equal.
  if (target === undefined) return result === 'equal' ? undefined : neverHolds(span);
  const number = isGiven ? compare.number : 0;
  if (number >= 0) return { span, result, target, number };
  // Versions and revisions are never negative, so the answer is known here, and no negative number enters the log.
  return result === 'greater' || result === 'notEqual' ? undefined : neverHolds(span);
}

function neverHolds(span: KeySpan): Comparison {
  return { span, result: 'less', target: 'version', number: 0 };
}

export const RESPONSE_SUCCEEDED = 2;
export const RESPONSE_RESPONSES = 3;
export const RESPONSE_RANGE = 1;
const RESPONSE_PUT = 2;
export const RESPONSE_DELETE_RANGE = 3;
export const RESPONSE_TRANSACTION = 4;

/** Writes everything after the header. */
export function writeTransactionBody(writer: ProtobufWriter, result: TransactionResult): void {
  writer.boolField(RESPONSE_SUCCEEDED, result.succeeded);
  for (const inner of result.results) {
    const operation = writer.begin(RESPONSE_RESPONSES);
    writeOperationResult(writer, inner);
    writer.end(operation);
  }
}

/** Writes the content of a ResponseOp. */
export function writeOperationResult(writer: ProtobufWriter, result: TransactionOperationResult): void {
  switch (result.kind) {
    case 'range': {
      const body = writer.begin(RESPONSE_RANGE);
      writeInnerHeader(writer, result.revision);
      writeRangeBody(writer, result);
      writer.end(body);
      return;
    }
    case 'put': {
      const body = writer.begin(RESPONSE_PUT);
      writeInnerHeader(writer, result.revision);
      writePutBody(writer, result);
      writer.end(body);
      return;
    }
    case 'deleteRange': {
      const body = writer.begin(RESPONSE_DELETE_RANGE);
      writeInnerHeader(writer, result.revision);
      writeDeleteRangeBody(writer, result);
      writer.end(body);
      return;
    }
    case 'transaction': {
      const body = writer.begin(RESPONSE_TRANSACTION);
      writeEmptyHeader(writer);
      writeTransactionBody(writer, result);
      writer.end(body);
      return;
    }
    default:
      unreachable(result);
  }
}
