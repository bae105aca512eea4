/** etcdserverpb.Lease/LeaseKeepAlive: a stream of renewals. Each is answered when it completes. */

import type { ProtobufReader } from '@synod/client/protobuf/reader.ts';
import { tag, VARINT } from '@synod/client/protobuf/wire-type.ts';
import type { ProtobufWriter } from '@synod/client/protobuf/writer.ts';
import { type Failure, type LeaseId, NO_LEASE } from '@synod/coordination';
import type { Completion, LeaseRenewed, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import type { StatusCode } from '@synod/network/grpc/status.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { Identity } from '../calls/identity.ts';
import { KEEP_ALIVES_WAITING_MAX } from '../calls/limits.ts';
import type { StreamCall, StreamListener } from '../calls/rpc.ts';
import type { LeaderBoundStream, LeaderRequirement } from './leader-requirement.ts';

const ID_TAG = tag(1, VARINT);

export function openKeepAlive(
  context: EtcdContext,
  leaders: LeaderRequirement,
  call: StreamCall,
  identity: Identity,
): StreamListener {
  const stream = new KeepAliveStream(context, leaders, call, identity);
  if (context.refuses(call, false)) stream.isOver = true;
  else leaders.opened(stream);
  return stream;
}

class KeepAliveStream implements StreamListener, LeaderBoundStream {
  readonly context: EtcdContext;
  readonly call: StreamCall;
  private readonly leaders: LeaderRequirement;
  private readonly identity: Identity;
  /** Unanswered renewals. */
  waiting = 0;
  /** The client sends no more: the stream ends after the last answer. */
  private isHalfClosed = false;
  /** Nothing may be sent any more. Monotonic. */
  isOver = false;

  constructor(context: EtcdContext, leaders: LeaderRequirement, call: StreamCall, identity: Identity) {
    this.identity = identity;
    this.context = context;
    this.leaders = leaders;
    this.call = call;
  }

  onMessage(bytes: Uint8Array): void {
    if (this.isOver) return;
    if (this.waiting >= KEEP_ALIVES_WAITING_MAX) {
      this.finish();
      this.context.fail(this.call, 'tooManyRequests');
      return;
    }
    const id = this.context.decodeStreamed(this, bytes, decodeLeaseKeepAliveRequest);
    if (id === undefined) return;
    const caller = this.identity.caller();
    if (caller === 'invalidAuthToken') {
      this.finish();
      this.context.fail(this.call, caller);
      return;
    }
    this.waiting++;
    this.context.service.keepAlive(id, new Renewal(this, id), caller);
  }

  /** Called when a message cannot be decoded. */
  fail(code: StatusCode, text: string): void {
    this.finish();
    this.call.fail(code, text);
  }

  /** One renewal completed. */
  settled(): void {
    this.waiting--;
    if (this.isHalfClosed && this.waiting === 0 && !this.isOver) {
      this.finish();
      this.call.finish();
    }
  }

  finish(): void {
    this.isOver = true;
    this.leaders.closed(this);
  }

  onHalfClose(): void {
    this.isHalfClosed = true;
    if (this.waiting > 0 || this.isOver) return;
    this.finish();
    this.call.finish();
  }

  /** Answers need not wait for a slow client: they are small, and KEEP_ALIVES_WAITING_MAX limits their number. */
  onDrain(): void {}

  onCancel(): void {
    this.finish();
  }

  leaderLost(): void {
    this.isOver = true;
  }
}

/** Tells the client that its lease does not exist any more. */
const GONE_TTL = 0;

class Renewal implements Completion<LeaseRenewed | Failure | ServiceFailure> {
  private readonly stream: KeepAliveStream;
  private readonly id: LeaseId;
  /**
   * Of the header: the revision before the renewal was requested. With a later one, a client could see its lease alive at a revision
   * at which it was already revoked.
   */
  private readonly revision: number;

  constructor(stream: KeepAliveStream, id: LeaseId) {
    this.stream = stream;
    this.id = id;
    this.revision = stream.context.service.revision;
  }

  complete(result: LeaseRenewed | Failure | ServiceFailure): void {
    const { stream } = this;
    if (!stream.isOver) {
      if (result.kind === 'leaseRenewed') this.answer(result.ttlSeconds);
      else if (result.kind === 'failure' && result.reason.code === 'leaseNotFound') this.answer(GONE_TTL);
      else {
        stream.finish();
        stream.context.failWith(stream.call, result);
      }
    }
    stream.settled();
  }

  private answer(ttlSeconds: number): void {
    const { context, call } = this.stream;
    context.writeHeader(this.revision);
    writeLeaseKeepAliveBody(context.writer, this.id, ttlSeconds);
    call.send(context.writer.finish());
  }
}

/** The request and the response are coded by hand, because keep-alives are frequent. */
export function decodeLeaseKeepAliveRequest(reader: ProtobufReader): LeaseId {
  let id: LeaseId = NO_LEASE;
  for (let next = reader.tag(); next !== 0; next = reader.tag()) {
    if (next === ID_TAG) id = reader.leaseId();
    else reader.skip(next);
  }
  return id;
}

/** Writes everything after the header. A TTL of 0 tells the client that the lease does not exist. */
export function writeLeaseKeepAliveBody(writer: ProtobufWriter, id: LeaseId, ttlSeconds: number): void {
  writer.idField(2, id);
  writer.int64Field(3, ttlSeconds);
}
