/** The header of nearly every response. The two ids never change, so they are encoded once. */
import { ProtobufWriter, varintSize } from '@synod/client/protobuf/writer.ts';

/** The field number of `header` in every response that has one. */
const HEADER = 1;
const REVISION = 3;
const RAFT_TERM = 4;

export class ResponseHeaders {
  private readonly ids: Uint8Array;

  /** Each id has 16 hex digits. */
  constructor(clusterId: string, memberId: string) {
    const writer = new ProtobufWriter();
    writer.idField(1, clusterId);
    writer.idField(2, memberId);
    this.ids = Uint8Array.from(writer.finish());
  }

  write(writer: ProtobufWriter, revision: number, term: number): void {
    writer.messageHead(HEADER, this.ids.length + fieldSize(revision) + fieldSize(term));
    writer.raw(this.ids);
    writer.int64Field(REVISION, revision);
    writer.int64Field(RAFT_TERM, term);
  }
}

/** Headers inside a transaction's response have the revision only. */
export function writeInnerHeader(writer: ProtobufWriter, revision: number): void {
  writer.messageHead(HEADER, fieldSize(revision));
  writer.int64Field(REVISION, revision);
}

/** The header of a nested transaction is empty. */
export function writeEmptyHeader(writer: ProtobufWriter): void {
  writer.messageHead(HEADER, 0);
}

/** The tag takes one byte. A field that is 0 is left out. */
function fieldSize(value: number): number {
  return value === 0 ? 0 : 1 + varintSize(value);
}
