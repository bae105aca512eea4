/** DeleteRangeRequest, from its bytes to a checked command, and DeleteRangeResponse. */
import type { ProtobufReader } from '@synod/client/protobuf/reader.ts';
import { LENGTH_DELIMITED, tag, VARINT } from '@synod/client/protobuf/wire-type.ts';
import type { ProtobufWriter } from '@synod/client/protobuf/writer.ts';
import type { DeleteRangeCommand, DeleteRangeResult } from '@synod/coordination';
import { type KeyRequestError, spanOf } from './key-request.ts';
import { writeKeyValue } from './key-value.ts';

/** As decoded: neither checked nor translated. */
export interface DecodedDeleteRange {
  key: string;
  rangeEnd: string;
  previous: boolean;
}

const KEY = tag(1, LENGTH_DELIMITED);
const RANGE_END = tag(2, LENGTH_DELIMITED);
const PREVIOUS = tag(3, VARINT);

export function decodeDeleteRangeRequest(reader: ProtobufReader): DecodedDeleteRange {
  const request: DecodedDeleteRange = { key: '', rangeEnd: '', previous: false };
  for (let next = reader.tag(); next !== 0; next = reader.tag()) {
    switch (next) {
      case KEY:
        request.key = reader.latin1();
        break;
      case RANGE_END:
        request.rangeEnd = reader.latin1();
        break;
      case PREVIOUS:
        request.previous = reader.bool();
        break;
      default:
        reader.skip(next);
    }
  }
  return request;
}

export function checkDeleteRange(request: DecodedDeleteRange): KeyRequestError | undefined {
  return request.key === '' ? 'emptyKey' : undefined;
}

export function deleteRangeCommandOf(request: DecodedDeleteRange): DeleteRangeCommand {
  return {
    module: 'keyspace',
    kind: 'deleteRange',
    span: spanOf(request.key, request.rangeEnd),
    previous: request.previous,
  };
}

export const RESPONSE_DELETED = 2;
export const RESPONSE_PREVIOUS = 3;

/** Writes everything after the header. */
export function writeDeleteRangeBody(writer: ProtobufWriter, result: DeleteRangeResult): void {
  writer.int64Field(RESPONSE_DELETED, result.deleted);
  for (const record of result.previous) writeKeyValue(writer, RESPONSE_PREVIOUS, record);
}
