/** RangeRequest, from its bytes to a checked query, and RangeResponse. */
import type { ProtobufReader } from '@synod/client/protobuf/reader.ts';
import { LENGTH_DELIMITED, tag, VARINT } from '@synod/client/protobuf/wire-type.ts';
import type { ProtobufWriter } from '@synod/client/protobuf/writer.ts';
import type { RangeQuery, RangeResult, SortTarget } from '@synod/coordination';
import { type KeyRequestError, spanOf } from './key-request.ts';
import { writeKeyValue } from './key-value.ts';

/** As decoded: neither checked nor translated. */
export interface DecodedRange {
  key: string;
  rangeEnd: string;
  limit: number;
  revision: number;
  sortOrder: number;
  sortTarget: number;
  serializable: boolean;
  keysOnly: boolean;
  countOnly: boolean;
  minModRevision: number;
  maxModRevision: number;
  minCreateRevision: number;
  maxCreateRevision: number;
}

const KEY = tag(1, LENGTH_DELIMITED);
const RANGE_END = tag(2, LENGTH_DELIMITED);
const LIMIT = tag(3, VARINT);
const REVISION = tag(4, VARINT);
const SORT_ORDER = tag(5, VARINT);
const SORT_TARGET = tag(6, VARINT);
const SERIALIZABLE = tag(7, VARINT);
const KEYS_ONLY = tag(8, VARINT);
const COUNT_ONLY = tag(9, VARINT);
const MIN_MOD_REVISION = tag(10, VARINT);
const MAX_MOD_REVISION = tag(11, VARINT);
const MIN_CREATE_REVISION = tag(12, VARINT);
const MAX_CREATE_REVISION = tag(13, VARINT);

export function decodeRangeRequest(reader: ProtobufReader): DecodedRange {
  const request: DecodedRange = {
    key: '',
    rangeEnd: '',
    limit: 0,
    revision: 0,
    sortOrder: 0,
    sortTarget: 0,
    serializable: false,
    keysOnly: false,
    countOnly: false,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  };
  for (let next = reader.tag(); next !== 0; next = reader.tag()) {
    switch (next) {
      case KEY:
        request.key = reader.latin1();
        break;
      case RANGE_END:
        request.rangeEnd = reader.latin1();
        break;
      case LIMIT:
        request.limit = reader.int64();
        break;
      case REVISION:
        request.revision = reader.int64();
        break;
      case SORT_ORDER:
        request.sortOrder = reader.enum();
        break;
      case SORT_TARGET:
        request.sortTarget = reader.enum();
        break;
      case SERIALIZABLE:
        request.serializable = reader.bool();
        break;
      case KEYS_ONLY:
        request.keysOnly = reader.bool();
        break;
      case COUNT_ONLY:
        request.countOnly = reader.bool();
        break;
      case MIN_MOD_REVISION:
        request.minModRevision = reader.int64();
        break;
      case MAX_MOD_REVISION:
        request.maxModRevision = reader.int64();
        break;
      case MIN_CREATE_REVISION:
        request.minCreateRevision = reader.int64();
        break;
      case MAX_CREATE_REVISION:
        request.maxCreateRevision = reader.int64();
        break;
      default:
        reader.skip(next);
    }
  }
  return request;
}

const SORT_ASCENDING = 1;
const SORT_DESCENDING = 2;
/** By their numbers. */
const SORT_TARGETS: readonly SortTarget[] = ['key', 'version', 'createRevision', 'modRevision', 'value'];

/** Checks in etcd's order: the first problem decides the error. */
export function checkRange(request: DecodedRange): KeyRequestError | undefined {
  if (request.key === '') return 'emptyKey';
  if (request.sortOrder < 0 || request.sortOrder > SORT_DESCENDING) return 'invalidSortOption';
  if (request.sortTarget < 0 || request.sortTarget >= SORT_TARGETS.length) return 'invalidSortOption';
  return undefined;
}

/** @param request has passed `checkRange` */
export function rangeQueryOf(request: DecodedRange): RangeQuery {
  return {
    span: spanOf(request.key, request.rangeEnd),
    // A negative value means the same as 0: no bound.
    revision: Math.max(0, request.revision),
    limit: Math.max(0, request.limit),
    sort: request.sortOrder === 0 && request.sortTarget === 0 ? undefined : sortOf(request),
    keysOnly: request.keysOnly,
    countOnly: request.countOnly,
    minModRevision: Math.max(0, request.minModRevision),
    maxModRevision: request.maxModRevision < 0 ? BELOW_ALL : request.maxModRevision,
    minCreateRevision: Math.max(0, request.minCreateRevision),
    maxCreateRevision: request.maxCreateRevision < 0 ? BELOW_ALL : request.maxCreateRevision,
  };
}

/** A negative upper bound excludes every key. So does this one, because the first change makes revision 2. */
const BELOW_ALL = 1;

/** Keys come in ascending order without a sort. Another target without an order is sorted ascending. */
function sortOf(request: DecodedRange): RangeQuery['sort'] {
  if (request.sortTarget === 0 && request.sortOrder === SORT_ASCENDING) return undefined;
  return {
    target: SORT_TARGETS[request.sortTarget]!,
    order: request.sortOrder === SORT_DESCENDING ? 'descending' : 'ascending',
  };
}

/** Whether the answer comes in the order of the keys. */
export function isInKeyOrder({ sortOrder, sortTarget }: DecodedRange): boolean {
  return sortTarget === 0 && sortOrder !== SORT_DESCENDING;
}

export const RESPONSE_RECORDS = 2;
const RESPONSE_MORE = 3;
const RESPONSE_COUNT = 4;

/** Writes everything after the header. */
export function writeRangeBody(writer: ProtobufWriter, result: RangeResult): void {
  const records = result.records;
  for (let i = 0; i < records.length; i++) writeKeyValue(writer, RESPONSE_RECORDS, records[i]!);
  writer.boolField(RESPONSE_MORE, result.more);
  writer.int64Field(RESPONSE_COUNT, result.count);
}
