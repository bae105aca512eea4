/**
 * v3electionpb.Election: Campaign, Proclaim, Leader and Resign, over `recipes/campaign.ts`. A candidate's key holds what it
 * proclaims, and the candidate with the oldest key leads. Observe has its own file.
 */

import { RPC } from '@synod/client/rpc.ts';
import { type Caller, key, type Revision } from '@synod/coordination';
import { Campaign } from '@synod/coordination/recipes/campaign.ts';
import { withLease } from '@synod/coordination/recipes/lease-grant.ts';
import {
  deleteContender,
  ifCreatedAt,
  ownerQuery,
  putContender,
} from '@synod/coordination/recipes/ownership.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { failUnknown } from '../calls/error-table.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { ServedMethod, UnaryCall } from '../calls/rpc.ts';
import { LEADER_RECORD, writeKeyValue } from '../messages/key-value.ts';
import { openObserve } from './election-observe.ts';
import type { LeaderRequirement } from './leader-requirement.ts';

type Handler = (context: EtcdContext, call: UnaryCall, caller: Caller | undefined) => void;

export function electionHandlers(
  context: EtcdContext,
  leaders: LeaderRequirement,
): readonly (readonly [string, ServedMethod])[] {
  const unary = (name: string, handler: Handler): readonly [string, ServedMethod] => [
    `/v3electionpb.Election/${name}`,
    { kind: 'unary', handler: (call, caller) => handler(context, call, caller) },
  ];
  return [
    unary('Campaign', campaign),
    unary('Proclaim', proclaim),
    unary('Leader', leader),
    unary('Resign', resign),
    [
      '/v3electionpb.Election/Observe',
      { kind: 'stream', open: (call, identity) => openObserve(context, leaders, call, identity) },
    ],
  ];
}

const NOT_LEADER = 'election: not leader';
const NO_LEADER = 'election: no leader';
const LEADER_NOT_GIVEN = '"leader" field must be provided';

function campaign(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.campaign.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const error = context.sizeError(call.message);
  if (error !== undefined) {
    failUnknown(call, error);
    return;
  }
  const { name } = request;
  const candidacy = { name, value: Buffer.from(request.value, 'latin1') };
  const running = new Campaign(context.serviceFor(caller), candidacy, (outcome) => {
    if (outcome.kind === 'notLeader') call.fail(STATUS.unknown, NOT_LEADER);
    else if (outcome.kind !== 'elected') failUnknown(call, outcome);
    else {
      context.writeHeader(outcome.enqueuedAt);
      RPC.campaign.response.encode(context.writer, {
        leader: { name, key: outcome.key, rev: outcome.createRevision, lease: outcome.lease },
      });
      call.respond(context.writer.finish());
    }
  });
  call.onCancel = () => running.cancel();
  running.begin(request.lease);
}

/** Returns the leader key that the client sent. If it is missing or invalid, fails the call and returns undefined. */
function claimedLeader<Claim extends { readonly key: string }>(
  context: EtcdContext,
  call: UnaryCall,
  claimed: Claim | undefined,
): Claim | undefined {
  if (claimed === undefined) {
    call.fail(STATUS.unknown, LEADER_NOT_GIVEN);
    return undefined;
  }
  const error = claimed.key === '' ? 'emptyKey' : context.sizeError(call.message);
  if (error === undefined) return claimed;
  failUnknown(call, error);
  return undefined;
}

function proclaim(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.proclaim.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const claimed = claimedLeader(context, call, request.leader);
  if (claimed === undefined) return;
  const service = context.serviceFor(caller);
  withLease(service, claimed.lease, (lease) => {
    if (typeof lease !== 'string') {
      failUnknown(call, lease);
      return;
    }
    const ownKey = key(claimed.key);
    const put = putContender(ownKey, Buffer.from(request.value, 'latin1'), lease);
    service.transact(ifCreatedAt(ownKey, claimed.rev, [put]), (result) => {
      if (result.kind !== 'transaction') failUnknown(call, result);
      else if (!result.succeeded) call.fail(STATUS.unknown, NOT_LEADER);
      else respondWithHeader(context, call, result.revision);
    });
  });
}

/** Resigning without being the leader is no error. */
function resign(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.resign.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const claimed = claimedLeader(context, call, request.leader);
  if (claimed === undefined) return;
  const ownKey = key(claimed.key);
  const command = ifCreatedAt(ownKey, claimed.rev, [deleteContender(ownKey)]);
  context.serviceFor(caller).transact(command, (result) => {
    if (result.kind !== 'transaction') failUnknown(call, result);
    else respondWithHeader(context, call, result.revision);
  });
}

function respondWithHeader(context: EtcdContext, call: UnaryCall, revision: Revision): void {
  context.writeHeader(revision);
  call.respond(context.writer.finish());
}

function leader(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.leader.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  context.serviceFor(caller).read(ownerQuery(request.name), (result) => {
    if (result.kind !== 'range') {
      failUnknown(call, result);
      return;
    }
    const [record] = result.records;
    if (record === undefined) {
      call.fail(STATUS.unknown, NO_LEADER);
      return;
    }
    context.writeHeader(result.revision);
    writeKeyValue(context.writer, LEADER_RECORD, record);
    call.respond(context.writer.finish());
  });
}
