/** Changes of single znodes, alone or in a multi: from their records to operations of the state, and from outcomes to records. */
import { assert } from '@synod/consensus';
import {
  TTL_MS_MAX,
  type ZnodeLifetime,
  type ZnodeOperation,
  type ZnodeOutcome,
} from '@synod/coordination/tree/tree-commands.ts';
import type { Acl } from '@synod/coordination/tree/znode.ts';
import { ERROR } from '../records/error-codes.ts';
import type { JuteReader, JuteWriter } from '../records/jute.ts';
import { OPCODE } from '../records/opcodes.ts';
import { REPLIES, REQUESTS } from '../records/records.ts';

/** An error stands for a request that means nothing. */
export type ReadOperation = ZnodeOperation | number;

interface OperationOptions {
  /** Whether there are znodes with a TTL. */
  readonly extendedTypes: boolean;
}

type OperationReader = (reader: JuteReader, options: OperationOptions) => ReadOperation;

interface Creation {
  readonly path: string;
  readonly data: Uint8Array | null;
  readonly acl: Acl | null;
  readonly flags: number;
}

const EPHEMERAL = 1;
const SEQUENTIAL = 2;
const CONTAINER = 4;
const TTL = 5;
const TTL_SEQUENTIAL = 6;

function creation({ path, data, acl, flags }: Creation, lifetime: ZnodeLifetime): ZnodeOperation {
  const isSequential = flags === TTL_SEQUENTIAL || (flags < CONTAINER && (flags & SEQUENTIAL) !== 0);
  return { kind: 'create', path, data, acl: acl ?? [], lifetime, isSequential };
}

const create: OperationReader = (reader, { extendedTypes }) => {
  const request = REQUESTS.create.read(reader);
  const { flags } = request;
  if (flags === CONTAINER) return creation(request, { kind: 'container' });
  if (!extendedTypes && (flags === TTL || flags === TTL_SEQUENTIAL)) return ERROR.unimplemented;
  if (flags < 0 || flags > CONTAINER) return ERROR.badArguments;
  return creation(request, { kind: (flags & EPHEMERAL) === 0 ? 'persistent' : 'ephemeral' });
};

const createContainer: OperationReader = (reader) => {
  const request = REQUESTS.create.read(reader);
  return request.flags === CONTAINER ? creation(request, { kind: 'container' }) : ERROR.badArguments;
};

/** Other flags than these two stop a real server for good. */
const createTtl: OperationReader = (reader, { extendedTypes }) => {
  const { ttl: ttlMs, ...request } = REQUESTS.createTtl.read(reader);
  if (request.flags !== TTL && request.flags !== TTL_SEQUENTIAL) return ERROR.badArguments;
  if (!extendedTypes) return ERROR.unimplemented;
  return ttlMs > 0 && ttlMs <= TTL_MS_MAX ? creation(request, { kind: 'ttl', ttlMs }) : ERROR.badArguments;
};

const OPERATIONS: ReadonlyMap<number, OperationReader> = new Map<number, OperationReader>([
  [OPCODE.create, create],
  [OPCODE.create2, create],
  [OPCODE.createContainer, createContainer],
  [OPCODE.createTtl, createTtl],
  [OPCODE.delete, (reader) => ({ kind: 'delete', ...REQUESTS.version.read(reader) })],
  [
    OPCODE.setData,
    (reader) => {
      const { path, data, version } = REQUESTS.setData.read(reader);
      return { kind: 'setData', path, data, version };
    },
  ],
  [
    OPCODE.setAcl,
    (reader) => {
      const { path, acl, version } = REQUESTS.setAcl.read(reader);
      return { kind: 'setAcl', path, acl: acl ?? [], version };
    },
  ],
  [OPCODE.check, (reader) => ({ kind: 'check', ...REQUESTS.version.read(reader) })],
]);

/** A check exists only in a multi, and the rights of a znode are changed only alone. */
export function isSingleWrite(opcode: number): boolean {
  return opcode !== OPCODE.check && OPERATIONS.has(opcode);
}

export function isOperationOfMulti(opcode: number): boolean {
  return opcode !== OPCODE.setAcl && OPERATIONS.has(opcode);
}

/** @throws UndecodableRecord */
export function readOperation(opcode: number, reader: JuteReader, options: OperationOptions): ReadOperation {
  const readRecord = OPERATIONS.get(opcode);
  assert(readRecord !== undefined, 'the opcode is one of an operation');
  return readRecord(reader, options);
}

/** Writes the record that answers an operation which succeeded. */
export function writeOutcome(writer: JuteWriter, opcode: number, outcome: ZnodeOutcome): void {
  if (outcome.kind === 'created') {
    if (opcode === OPCODE.create) REPLIES.path.write(writer, outcome);
    else REPLIES.pathAndStat.write(writer, outcome);
  } else if (outcome.kind === 'set') REPLIES.stat.write(writer, outcome);
}
