/** etcdserverpb.Cluster: lists and changes the members. */

import { RPC } from '@synod/client/rpc.ts';
import type { Caller, Failure, MemberFacts } from '@synod/coordination';
import type { MemberList, MembersChanged, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { wireErrorOf } from '../calls/error-table.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { ServedMethod, UnaryCall } from '../calls/rpc.ts';

/** In etcd, the headers of these responses have no revision, because members are not part of the keyspace. */
const NO_REVISION = 0;

type Handler = (context: EtcdContext, call: UnaryCall, caller: Caller | undefined) => void;

export function clusterHandlers(context: EtcdContext): readonly (readonly [string, ServedMethod])[] {
  const unary = (name: string, handler: Handler): readonly [string, ServedMethod] => [
    `/etcdserverpb.Cluster/${name}`,
    { kind: 'unary', handler: (call, caller) => handler(context, call, caller) },
  ];
  const change = (name: string, handler: Handler): readonly [string, ServedMethod] =>
    unary(name, context.options.namespace === undefined ? handler : refuseInNamespace);
  return [
    unary('MemberList', memberList),
    change('MemberAdd', memberAdd),
    change('MemberRemove', memberRemove),
    change('MemberUpdate', memberUpdate),
    change('MemberPromote', memberPromote),
  ];
}

function refuseInNamespace({ options }: EtcdContext, call: UnaryCall): void {
  call.fail(
    STATUS.failedPrecondition,
    `etcdserver: this is the namespace ${options.namespace}, whose members the cluster chooses. Its operator can use \`synod namespace set --copies\` and \`synod member\` at the cluster's own port`,
  );
}

function memberList(context: EtcdContext, call: UnaryCall): void {
  const request = context.decode(call, RPC.memberList.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  context.service.members(request.linearizable, {
    complete(result: MemberList | ServiceFailure) {
      if (result.kind === 'serviceFailure') context.failWith(call, result);
      else respondWithList(context, call, result.members);
    },
  });
}

function memberAdd(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.memberAdd.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const peerUrls = context.options.readPeerUrls(request.peerURLs);
  if (peerUrls === undefined) {
    context.fail(call, 'badMemberUrls');
    return;
  }
  const id = newId(context.options.randomBytes());
  const complete = (result: MembersChanged | Failure | ServiceFailure): void => {
    if (result.kind !== 'membersChanged') {
      context.failWith(call, result);
      return;
    }
    const members = result.members.map(wireMember);
    context.writeHeader(NO_REVISION);
    RPC.memberAdd.response.encode(context.writer, { member: members.find(({ ID }) => ID === id), members });
    call.respond(context.writer.finish());
  };
  context.service.addMember({ id, peerUrls, isLearner: request.isLearner }, { complete }, caller);
}

function memberRemove(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.memberRemove.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  context.service.removeMember(request.ID, respondingWithList(context, call), caller);
}

function memberUpdate(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.memberUpdate.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const peerUrls = context.options.readPeerUrls(request.peerURLs);
  if (peerUrls === undefined) refuseUrls(context, call, request.ID);
  else context.service.updateMember(request.ID, peerUrls, respondingWithList(context, call), caller);
}

/** As in etcd, an unknown member is reported before a bad address. */
function refuseUrls(context: EtcdContext, call: UnaryCall, id: string): void {
  context.service.members(false, {
    complete(result: MemberList | ServiceFailure) {
      const isKnown = result.kind === 'memberList' && result.members.some((member) => member.id === id);
      context.fail(call, isKnown ? 'badMemberUrls' : 'memberNotFound');
    },
  });
}

function memberPromote(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.memberPromote.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const { complete } = respondingWithList(context, call);
  context.service.promoteMember(
    request.ID,
    {
      complete(result) {
        if (result.kind === 'membersChanged') context.observer.learnerPromoted();
        else context.observer.learnerNotPromoted(wireErrorOf(result).text);
        complete(result);
      },
    },
    caller,
  );
}

function respondingWithList(context: EtcdContext, call: UnaryCall) {
  return {
    complete(result: MembersChanged | Failure | ServiceFailure) {
      if (result.kind === 'membersChanged') respondWithList(context, call, result.members);
      else context.failWith(call, result);
    },
  };
}

function respondWithList(context: EtcdContext, call: UnaryCall, members: readonly MemberFacts[]): void {
  context.writeHeader(NO_REVISION);
  RPC.memberList.response.encode(context.writer, { members: members.map(wireMember) });
  call.respond(context.writer.finish());
}

/** Never 0, which clients take for no member. */
function newId(bytes: Uint8Array): string {
  const id = Buffer.from(bytes).toString('hex');
  return /^0+$/.test(id) ? '0000000000000001' : id;
}

function wireMember(member: MemberFacts) {
  return {
    ID: member.id,
    name: member.name,
    peerURLs: member.peerUrls,
    clientURLs: member.clientUrls,
    isLearner: member.isLearner,
  };
}
