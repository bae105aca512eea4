/** etcdserverpb.Lease: LeaseGrant, LeaseRevoke, LeaseTimeToLive and LeaseLeases. The keep-alive stream has its own file. */

import type { ProtobufWriter } from '@synod/client/protobuf/writer.ts';
import { RPC } from '@synod/client/rpc.ts';
import { type Caller, type Failure, type LeaseId, NO_LEASE } from '@synod/coordination';
import { grantLease, shortestTtlSeconds } from '@synod/coordination/recipes/lease-grant.ts';
import type {
  KeyList,
  LeaseList,
  LeaseTimeToLive,
  ServiceFailure,
} from '@synod/coordination/service/service-api.ts';
import type { Work } from '../../../base/admission/work.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import { LEASE_PIECE_ITEMS } from '../calls/limits.ts';
import type { ServedMethod, UnaryCall } from '../calls/rpc.ts';
import type { LeaderRequirement } from './leader-requirement.ts';
import { openKeepAlive } from './lease-keep-alive.ts';

export function leaseHandlers(
  context: EtcdContext,
  leaders: LeaderRequirement,
): readonly (readonly [string, ServedMethod])[] {
  return [
    [
      '/etcdserverpb.Lease/LeaseGrant',
      { kind: 'unary', handler: (call, caller) => grant(context, call, caller) },
    ],
    [
      '/etcdserverpb.Lease/LeaseRevoke',
      { kind: 'unary', handler: (call, caller) => revoke(context, call, caller) },
    ],
    [
      '/etcdserverpb.Lease/LeaseTimeToLive',
      { kind: 'unary', handler: (...asked) => timeToLive(context, ...asked) },
    ],
    ['/etcdserverpb.Lease/LeaseLeases', { kind: 'unary', handler: (...asked) => leases(context, ...asked) }],
    [
      '/etcdserverpb.Lease/LeaseKeepAlive',
      { kind: 'stream', open: (call, identity) => openKeepAlive(context, leaders, call, identity) },
    ],
  ];
}

function grant(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.leaseGrant.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const electionTimeoutMs = context.options.electionTimeoutMs * context.service.distanceFactor;
  const ttlSeconds = Math.max(request.TTL, shortestTtlSeconds(electionTimeoutMs));
  grantLease(context.serviceFor(caller), { ttlSeconds, id: request.ID }, (result) => {
    if (result.kind !== 'leaseGranted') {
      context.failWith(call, result);
      return;
    }
    context.writeHeader(result.revision);
    RPC.leaseGrant.response.encode(context.writer, { ID: result.id, TTL: result.ttlSeconds, error: '' });
    call.respond(context.writer.finish());
  });
}

function revoke(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.leaseRevoke.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  // No lease has the id 0, so the log need not be asked.
  if (request.ID === NO_LEASE) {
    context.fail(call, 'leaseNotFound');
    return;
  }
  context.service.submit(
    { module: 'leases', kind: 'revoke', id: request.ID, cause: 'asked' },
    {
      complete(result) {
        if (result.kind === 'leaseRevoked') {
          context.writeHeader(result.revision);
          call.respond(context.writer.finish());
        } else if (result.kind === 'failure' || result.kind === 'serviceFailure')
          context.failWith(call, result);
        else throw new Error(`a lease revocation came to a ${result.kind}`);
      },
    },
    caller,
  );
}

/** etcd answers for a lease that does not exist with this TTL, not with an error. */
const NO_SUCH_LEASE_TTL = -1;

function timeToLive(context: EtcdContext, call: UnaryCall, caller: Caller | undefined, work: Work): void {
  const request = context.decode(call, RPC.leaseTimeToLive.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const respond = (TTL: number, grantedTTL: number, keys: KeyList): void => {
    const { service, writer } = context;
    const answer = { ID: request.ID, TTL, grantedTTL };
    if (keys.length > LEASE_PIECE_ITEMS) {
      context.respondInSteps(call, work, service.revision, timeToLiveParts(writer, answer, keys));
      return;
    }
    context.writeHeader(service.revision);
    RPC.leaseTimeToLive.response.encode(writer, { ...answer, keys: [...keys] });
    call.respond(writer.finish());
  };
  context.service.timeToLive(
    request.ID,
    request.keys,
    {
      complete(result: LeaseTimeToLive | Failure | ServiceFailure) {
        if (result.kind === 'leaseTimeToLive')
          respond(result.remainingSeconds, result.grantedSeconds, result.keys);
        else if (result.kind === 'failure' && result.reason.code === 'leaseNotFound')
          respond(NO_SUCH_LEASE_TTL, 0, []);
        else context.failWith(call, result);
      },
    },
    caller,
  );
}

function leases(context: EtcdContext, call: UnaryCall, caller: Caller | undefined, work: Work): void {
  if (!context.isMessage(call) || context.refuses(call, false)) return;
  context.service.leases(
    {
      complete(result: LeaseList | Failure | ServiceFailure) {
        if (result.kind !== 'leaseList') {
          context.failWith(call, result);
          return;
        }
        const { service, writer } = context;
        context.respondInSteps(call, work, service.revision, leaseParts(writer, result.ids));
      },
    },
    caller,
  );
}

function* leaseParts(
  writer: ProtobufWriter,
  ids: readonly LeaseId[],
): Generator<void, readonly Uint8Array[]> {
  const parts: Uint8Array[] = [];
  for (let from = 0; from < ids.length; from += LEASE_PIECE_ITEMS) {
    if (from > 0) yield;
    const leases = ids.slice(from, from + LEASE_PIECE_ITEMS).map((ID) => ({ ID }));
    RPC.leaseLeases.response.encode(writer, { leases });
    parts.push(writer.finish());
  }
  return parts;
}

function* timeToLiveParts(
  writer: ProtobufWriter,
  answer: { readonly ID: LeaseId; readonly TTL: number; readonly grantedTTL: number },
  keys: KeyList,
): Generator<void, readonly Uint8Array[]> {
  RPC.leaseTimeToLive.response.encode(writer, { ...answer, keys: [] });
  const parts: Uint8Array[] = [writer.finish()];
  let piece: string[] = [];
  for (const key of keys) {
    piece.push(key);
    if (piece.length < LEASE_PIECE_ITEMS) continue;
    RPC.leaseTimeToLive.response.encode(writer, { keys: piece });
    parts.push(writer.finish());
    piece = [];
    yield;
  }
  RPC.leaseTimeToLive.response.encode(writer, { keys: piece });
  parts.push(writer.finish());
  return parts;
}
