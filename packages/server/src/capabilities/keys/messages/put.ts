/** PutRequest, from its bytes to a checked command, and PutResponse. */
import type { ProtobufReader } from '@synod/client/protobuf/reader.ts';
import { LENGTH_DELIMITED, tag, VARINT } from '@synod/client/protobuf/wire-type.ts';
import type { ProtobufWriter } from '@synod/client/protobuf/writer.ts';
import { key, type LeaseId, NO_LEASE, type PutCommand, type PutResult } from '@synod/coordination';
import type { KeyRequestError } from './key-request.ts';
import { writeKeyValue } from './key-value.ts';

/** As decoded: neither checked nor translated. */
export interface DecodedPut {
  key: string;
  value: Uint8Array;
  lease: LeaseId;
  previous: boolean;
  ignoreValue: boolean;
  ignoreLease: boolean;
}

const KEY = tag(1, LENGTH_DELIMITED);
const VALUE = tag(2, LENGTH_DELIMITED);
const LEASE = tag(3, VARINT);
const PREVIOUS = tag(4, VARINT);
const IGNORE_VALUE = tag(5, VARINT);
const IGNORE_LEASE = tag(6, VARINT);

const NO_VALUE = new Uint8Array(0);

export function decodePutRequest(reader: ProtobufReader): DecodedPut {
  const request: DecodedPut = {
    key: '',
    value: NO_VALUE,
    lease: NO_LEASE,
    previous: false,
    ignoreValue: false,
    ignoreLease: false,
  };
  for (let next = reader.tag(); next !== 0; next = reader.tag()) {
    switch (next) {
      case KEY:
        request.key = reader.latin1();
        break;
      case VALUE:
        request.value = reader.bytes();
        break;
      case LEASE:
        request.lease = reader.leaseId();
        break;
      case PREVIOUS:
        request.previous = reader.bool();
        break;
      case IGNORE_VALUE:
        request.ignoreValue = reader.bool();
        break;
      case IGNORE_LEASE:
        request.ignoreLease = reader.bool();
        break;
      default:
        reader.skip(next);
    }
  }
  return request;
}

/** Checks in etcd's order: the first problem decides the error. */
export function checkPut(request: DecodedPut): KeyRequestError | undefined {
  if (request.key === '') return 'emptyKey';
  if (request.ignoreValue && request.value.length !== 0) return 'valueProvided';
  if (request.ignoreLease && request.lease !== NO_LEASE) return 'leaseProvided';
  return undefined;
}

export function putCommandOf(request: DecodedPut): PutCommand {
  return {
    module: 'keyspace',
    kind: 'put',
    key: key(request.key),
    value: request.value,
    lease: request.lease,
    previous: request.previous,
    keepValue: request.ignoreValue,
    keepLease: request.ignoreLease,
  };
}

const RESPONSE_PREVIOUS = 2;

/** Writes everything after the header. */
export function writePutBody(writer: ProtobufWriter, result: PutResult): void {
  if (result.previous !== undefined) writeKeyValue(writer, RESPONSE_PREVIOUS, result.previous);
}
