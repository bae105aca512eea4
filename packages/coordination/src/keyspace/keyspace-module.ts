/** The keyspace as a module of the state, its commands as bytes in the log, and what they may do to the store. */

import {
  type ByteReader,
  type ByteWriter,
  MalformedBytes,
  readHexId,
  unreachable,
  writeHexId,
} from '@synod/consensus';
import { authModule } from '../auth/auth-module.ts';
import { TABLE } from '../backend/backend.ts';
import { leasesModule } from '../leases/leases-module.ts';
import { TRANSACTION_DEPTH_MAX } from '../limits.ts';
import { sessionsModule } from '../sessions/sessions-module.ts';
import type { StateModule } from '../state/state-module.ts';
import { type Key, type KeySpan, key, leaseId, NO_LEASE, revision } from '../state/values.ts';
import { Keyspace } from './keyspace.ts';
import type {
  Comparison,
  ComparisonResult,
  KeyspaceCommand,
  KeyspaceResult,
  PutCommand,
  RangeQuery,
  SortTarget,
  TransactionCommand,
  TransactionOperation,
} from './keyspace-commands.ts';

/** Part of every log and journal, as all numbers in this file: a number keeps its meaning. */
const COMMAND_TAG = { put: 1, deleteRange: 2, transaction: 3, compact: 4 } as const;
/** A range occurs inside transactions only. */
const TAG = { ...COMMAND_TAG, range: 5 } as const;

export const keyspaceModule: StateModule<KeyspaceCommand, KeyspaceResult, Keyspace> = {
  name: 'keyspace',
  tables: [{ number: TABLE.revisions, inNewCluster: 'kept' }],
  tags: Object.values(COMMAND_TAG),
  write: writeKeyspaceCommand,
  read: readKeyspaceCommand,
  spaceOf,
  changesKeys,
  open: ({ backend, state }) =>
    new Keyspace(backend, {
      leases: state(leasesModule),
      sessions: state(sessionsModule),
      rights: state(authModule).rights,
    }),
};

/** The overhead of a record besides key and value, as etcd counts it. */
const RECORD_OVERHEAD_BYTES = 256;

/** The most bytes that a command may add to the store, whichever branch of a transaction runs. */
function spaceOf(command: KeyspaceCommand | TransactionOperation): number {
  switch (command.kind) {
    case 'put':
      return RECORD_OVERHEAD_BYTES + command.key.length + command.value.length;
    case 'transaction':
      return Math.max(spaceOfAll(command.success), spaceOfAll(command.failure));
    case 'deleteRange':
    case 'range':
    case 'compact':
      return 0;
    default:
      return unreachable(command);
  }
}

function spaceOfAll(operations: readonly TransactionOperation[]): number {
  let bytes = 0;
  for (const operation of operations) bytes += spaceOf(operation);
  return bytes;
}

/** Whether a command may change keys or their history, whichever branch of a transaction runs. */
function changesKeys(command: KeyspaceCommand): boolean {
  return command.kind !== 'transaction' || writes(command);
}

function writes({ success, failure }: TransactionCommand): boolean {
  return [success, failure].some((branch) =>
    branch.some((operation) => {
      switch (operation.kind) {
        case 'range':
          return false;
        case 'transaction':
          return writes(operation);
        case 'put':
        case 'deleteRange':
          return true;
        default:
          return unreachable(operation);
      }
    }),
  );
}

const PUT_PREVIOUS = 1;
const PUT_KEEP_VALUE = 2;
const PUT_KEEP_LEASE = 4;
const PUT_HAS_LEASE = 8;

const RESULTS: readonly ComparisonResult[] = ['equal', 'greater', 'less', 'notEqual'];
const TARGETS: readonly Comparison['target'][] = [
  'version',
  'createRevision',
  'modRevision',
  'value',
  'lease',
];
const SORT_TARGETS: readonly SortTarget[] = ['key', 'version', 'createRevision', 'modRevision', 'value'];

function writeKeyspaceCommand(writer: ByteWriter, command: KeyspaceCommand): void {
  if (command.kind === 'compact') {
    writer.u8(TAG.compact);
    writer.varint(command.revision);
  } else writeOperation(writer, command);
}

function readKeyspaceCommand(reader: ByteReader, tag: number): KeyspaceCommand {
  if (tag === TAG.put) return readPut(reader);
  if (tag === TAG.compact)
    return { module: 'keyspace', kind: 'compact', revision: revision(reader.varint()) };
  const operation = readOperation(reader, tag, 0);
  if (operation.kind === 'range') throw new MalformedBytes('a range is no command');
  return operation;
}

function writeOperation(writer: ByteWriter, operation: TransactionOperation): void {
  switch (operation.kind) {
    case 'put':
      writePut(writer, operation);
      return;
    case 'deleteRange':
      writer.u8(TAG.deleteRange);
      writeSpan(writer, operation.span);
      writer.u8(operation.previous ? 1 : 0);
      return;
    case 'range':
      writer.u8(TAG.range);
      writeQuery(writer, operation.query);
      return;
    case 'transaction':
      writer.u8(TAG.transaction);
      writer.varint(operation.compares.length);
      for (const comparison of operation.compares) writeComparison(writer, comparison);
      for (const branch of [operation.success, operation.failure]) {
        writer.varint(branch.length);
        for (const inner of branch) writeOperation(writer, inner);
      }
      return;
    default:
      unreachable(operation);
  }
}

function readOperation(reader: ByteReader, tag: number, depth: number): TransactionOperation {
  switch (tag) {
    case TAG.put:
      return readPut(reader);
    case TAG.deleteRange:
      return { module: 'keyspace', kind: 'deleteRange', span: readSpan(reader), previous: reader.u8() === 1 };
    case TAG.range:
      return { module: 'keyspace', kind: 'range', query: readQuery(reader) };
    case TAG.transaction: {
      if (depth >= TRANSACTION_DEPTH_MAX) throw new MalformedBytes('transactions nested too deeply');
      const compares: Comparison[] = [];
      for (let count = reader.varint(); count > 0; count--) compares.push(readComparison(reader));
      const success = readBranch(reader, depth);
      const failure = readBranch(reader, depth);
      return { module: 'keyspace', kind: 'transaction', compares, success, failure };
    }
    default:
      throw new MalformedBytes(`an operation numbered ${tag}`);
  }
}

function readBranch(reader: ByteReader, depth: number): TransactionOperation[] {
  const operations: TransactionOperation[] = [];
  for (let count = reader.varint(); count > 0; count--)
    operations.push(readOperation(reader, reader.u8(), depth + 1));
  return operations;
}

function writePut(writer: ByteWriter, put: PutCommand): void {
  writer.u8(TAG.put);
  const hasLease = put.lease !== NO_LEASE;
  writer.u8(
    (put.previous ? PUT_PREVIOUS : 0) |
      (put.keepValue ? PUT_KEEP_VALUE : 0) |
      (put.keepLease ? PUT_KEEP_LEASE : 0) |
      (hasLease ? PUT_HAS_LEASE : 0),
  );
  if (hasLease) writeHexId(writer, put.lease);
  writer.latin1(put.key);
  writer.refer(put.value);
}

function readPut(reader: ByteReader): PutCommand {
  const flags = reader.u8();
  const lease = (flags & PUT_HAS_LEASE) !== 0 ? leaseId(readHexId(reader)) : NO_LEASE;
  return {
    module: 'keyspace',
    kind: 'put',
    key: readKey(reader),
    value: reader.bytes(),
    lease,
    previous: (flags & PUT_PREVIOUS) !== 0,
    keepValue: (flags & PUT_KEEP_VALUE) !== 0,
    keepLease: (flags & PUT_KEEP_LEASE) !== 0,
  };
}

export function writeSpan(writer: ByteWriter, span: KeySpan): void {
  writer.latin1(span.from);
  writer.u8(span.to === undefined ? 0 : 1);
  if (span.to !== undefined) writer.latin1(span.to);
}

export function readSpan(reader: ByteReader): KeySpan {
  const from = readKey(reader);
  return { from, to: reader.u8() === 0 ? undefined : readKey(reader) };
}

function readKey(reader: ByteReader): Key {
  return key(reader.latin1());
}

const QUERY_KEYS_ONLY = 1;
const QUERY_COUNT_ONLY = 2;
const QUERY_SORTED = 4;
const QUERY_DESCENDING = 8;

function writeQuery(writer: ByteWriter, query: RangeQuery): void {
  writeSpan(writer, query.span);
  writer.u8(
    (query.keysOnly ? QUERY_KEYS_ONLY : 0) |
      (query.countOnly ? QUERY_COUNT_ONLY : 0) |
      (query.sort !== undefined ? QUERY_SORTED : 0) |
      (query.sort?.order === 'descending' ? QUERY_DESCENDING : 0),
  );
  if (query.sort !== undefined) writer.u8(SORT_TARGETS.indexOf(query.sort.target));
  writer.varint(query.revision);
  writer.varint(query.limit);
  writer.varint(query.minModRevision);
  writer.varint(query.maxModRevision);
  writer.varint(query.minCreateRevision);
  writer.varint(query.maxCreateRevision);
}

function readQuery(reader: ByteReader): RangeQuery {
  const span = readSpan(reader);
  const flags = reader.u8();
  return {
    span,
    sort: (flags & QUERY_SORTED) === 0 ? undefined : readSort(reader, (flags & QUERY_DESCENDING) !== 0),
    keysOnly: (flags & QUERY_KEYS_ONLY) !== 0,
    countOnly: (flags & QUERY_COUNT_ONLY) !== 0,
    revision: reader.varint(),
    limit: reader.varint(),
    minModRevision: reader.varint(),
    maxModRevision: reader.varint(),
    minCreateRevision: reader.varint(),
    maxCreateRevision: reader.varint(),
  };
}

function readSort(reader: ByteReader, descending: boolean): RangeQuery['sort'] {
  return { target: choice(reader, SORT_TARGETS), order: descending ? 'descending' : 'ascending' };
}

function writeComparison(writer: ByteWriter, comparison: Comparison): void {
  writeSpan(writer, comparison.span);
  writer.u8(RESULTS.indexOf(comparison.result));
  writer.u8(TARGETS.indexOf(comparison.target));
  switch (comparison.target) {
    case 'value':
      writer.bytes(comparison.value);
      return;
    case 'lease':
      writer.u8(comparison.lease === NO_LEASE ? 0 : 1);
      if (comparison.lease !== NO_LEASE) writeHexId(writer, comparison.lease);
      return;
    default:
      writer.varint(comparison.number);
  }
}

function readComparison(reader: ByteReader): Comparison {
  const span = readSpan(reader);
  const result = choice(reader, RESULTS);
  const target = choice(reader, TARGETS);
  switch (target) {
    case 'value':
      return { span, result, target, value: reader.bytes() };
    case 'lease':
      return { span, result, target, lease: reader.u8() === 0 ? NO_LEASE : leaseId(readHexId(reader)) };
    default:
      return { span, result, target, number: reader.varint() };
  }
}

function choice<Value>(reader: ByteReader, values: readonly Value[]): Value {
  const index = reader.u8();
  const value = values[index];
  if (value === undefined) throw new MalformedBytes(`no choice numbered ${index}`);
  return value;
}
