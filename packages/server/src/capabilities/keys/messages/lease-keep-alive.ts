/** LeaseKeepAliveRequest and LeaseKeepAliveResponse, written by hand because keep-alives are frequent. */
import type { ProtobufReader } from '@synod/client/protobuf/reader.ts';
import { tag, VARINT } from '@synod/client/protobuf/wire-type.ts';
import type { ProtobufWriter } from '@synod/client/protobuf/writer.ts';
import { type LeaseId, NO_LEASE } from '@synod/coordination';

const ID = tag(1, VARINT);

export function decodeLeaseKeepAliveRequest(reader: ProtobufReader): LeaseId {
  let id: LeaseId = NO_LEASE;
  for (let next = reader.tag(); next !== 0; next = reader.tag()) {
    if (next === ID) id = reader.leaseId();
    else reader.skip(next);
  }
  return id;
}

/** Writes everything after the header. A TTL of 0 tells the client that the lease does not exist. */
export function writeLeaseKeepAliveBody(writer: ProtobufWriter, id: LeaseId, ttlSeconds: number): void {
  writer.idField(2, id);
  writer.int64Field(3, ttlSeconds);
}
