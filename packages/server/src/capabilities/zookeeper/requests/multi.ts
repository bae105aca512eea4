/** Several operations in one request: `multi` changes all or nothing, `multiRead` reads several znodes. */
import type { ZnodeOperation, ZnodeOutcome } from '@synod/coordination/tree/tree-commands.ts';
import { TREE_ERROR } from '@synod/coordination/tree/tree-errors.ts';
import { ERROR } from '../records/error-codes.ts';
import { type JuteReader, type JuteWriter, UndecodableRecord } from '../records/jute.ts';
import { OPCODE } from '../records/opcodes.ts';
import { MULTI_HEADER, REPLIES, REQUESTS } from '../records/records.ts';
import { type AskedZnode, dataBytesOf, type Listing } from './children.ts';
import { isOperationOfMulti, type ReadOperation, readOperation, writeOutcome } from './operations.ts';
import { writeData } from './reads.ts';

const FAILED = -1;
/** A short request can ask for gigabytes. Java's client accepts 1 MiB unless it is told otherwise. */
const MULTI_READ_BYTES_MAX = 48 * 1024 ** 2;

/** One operation of a multi. */
export interface MultiPart {
  readonly opcode: number;
  readonly operation: ReadOperation;
}

/** @throws UndecodableRecord */
export function readMulti(reader: JuteReader, options: { readonly extendedTypes: boolean }): MultiPart[] {
  const parts: MultiPart[] = [];
  for (;;) {
    const { type: opcode, done } = MULTI_HEADER.read(reader);
    if (done) return parts;
    if (!isOperationOfMulti(opcode)) throw new UndecodableRecord(`a multi cannot have opcode ${opcode}`);
    parts.push({ opcode, operation: readOperation(opcode, reader, options) });
  }
}

/** Has no valid path, so that a multi fails at it unless it has failed before. */
const NEVER_DONE: ZnodeOperation = { kind: 'check', path: '', version: -1 };

export function operationsOf(parts: readonly MultiPart[]): ZnodeOperation[] {
  return parts.map(({ operation }) => (typeof operation === 'number' ? NEVER_DONE : operation));
}

export function writeMultiOutcomes(
  writer: JuteWriter,
  parts: readonly MultiPart[],
  outcomes: readonly ZnodeOutcome[],
): void {
  for (const [at, outcome] of outcomes.entries()) {
    const { opcode, operation } = parts[at]!;
    if (outcome.kind === 'refused') {
      const isOwnError = typeof operation === 'number' && outcome.error === TREE_ERROR.badArguments;
      writeError(writer, isOwnError ? operation : outcome.error);
    } else {
      // Clients know only two results of a creation: without the stat, and with it.
      const type = outcome.kind === 'created' && opcode !== OPCODE.create ? OPCODE.create2 : opcode;
      MULTI_HEADER.write(writer, { type, done: false, err: ERROR.ok });
      writeOutcome(writer, opcode, outcome);
    }
  }
  writeEnd(writer);
}

/** A multiRead. Each read succeeds or fails by itself. @throws UndecodableRecord */
export function multiListing(reader: JuteReader): Listing {
  const reads: { readonly opcode: number; readonly asked: AskedZnode }[] = [];
  for (;;) {
    const { type: opcode, done } = MULTI_HEADER.read(reader);
    if (done) break;
    if (opcode !== OPCODE.getData && opcode !== OPCODE.getChildren)
      throw new UndecodableRecord(`a multiRead cannot have opcode ${opcode}`);
    reads.push({ opcode, asked: REQUESTS.watch.read(reader) });
  }
  return {
    paths: reads.flatMap(({ opcode, asked }) => (opcode === OPCODE.getChildren ? asked.path : [])),
    dataBytes(context) {
      let bytes = 0;
      for (const { opcode, asked } of reads)
        if (opcode === OPCODE.getData) bytes += dataBytesOf(asked, context);
      return Math.min(bytes, MULTI_READ_BYTES_MAX);
    },
    write(context, names) {
      const { writer } = names;
      const endMax = names.length + MULTI_READ_BYTES_MAX;
      for (const { opcode, asked } of reads) {
        const start = writer.length;
        MULTI_HEADER.write(writer, { type: opcode, done: false, err: ERROR.ok });
        const outcome =
          opcode === OPCODE.getData ? writeData(asked, context, writer) : names.children(asked, context);
        if (names.length > endMax) return ERROR.marshalling;
        if (typeof outcome !== 'number' || outcome === ERROR.ok) continue;
        writer.truncate(start);
        writeError(writer, outcome);
      }
      writeEnd(writer);
      return ERROR.ok;
    },
  };
}

/** The whole answer of an empty multi. */
export function writeEnd(writer: JuteWriter): void {
  MULTI_HEADER.write(writer, { type: FAILED, done: true, err: -1 });
}

function writeError(writer: JuteWriter, error: number): void {
  MULTI_HEADER.write(writer, { type: FAILED, done: false, err: error });
  REPLIES.error.write(writer, { err: error });
}
