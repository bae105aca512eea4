/** `-w protobuf`: the bytes of the response message. */
import type { PartialMessage } from '@synod/client/protobuf/message-type.ts';
import { ProtobufWriter } from '@synod/client/protobuf/writer.ts';
import { RPC, type Rpc } from '@synod/client/rpc.ts';
import type { Writer } from '../../../terminal/commands/results.ts';

export const protobufWriter: Writer = {
  range: ({ response }) => encoded(RPC.range, response),
  put: (response) => encoded(RPC.put, response),
  deleteRange: (response) => encoded(RPC.deleteRange, response),
  transaction: (response) => encoded(RPC.transaction, response),
  watch: (response) => encoded(RPC.watch, response),
  leaseGrant: (response) => encoded(RPC.leaseGrant, response),
  leaseKeepAlive: (response) => encoded(RPC.leaseKeepAlive, response),
  leaseTimeToLive: ({ response }) => encoded(RPC.leaseTimeToLive, response),
  leases: (response) => encoded(RPC.leaseLeases, response),
  leaseRevoke: ({ response }) => encoded(RPC.leaseRevoke, response),
  memberList: (response) => encoded(RPC.memberList, response),
  memberAdd: ({ response }) => encoded(RPC.memberAdd, response),
  memberChange: ({ response }) => encoded(RPC.memberList, response),
  alarm: (response) => encoded(RPC.alarm, response),
  downgrade: ({ response }) => encoded(RPC.downgrade, response),
  moveLeader: ({ response }) => encoded(RPC.moveLeader, response),
  authStatus: (response) => encoded(RPC.authStatus, response),
  roleGet: ({ response }) => encoded(RPC.roleGet, response),
  roleList: (response) => encoded(RPC.roleList, response),
  userGet: ({ response }) => encoded(RPC.userGet, response),
  userList: (response) => encoded(RPC.userList, response),
  done: ({ response }) => encoded(RPC.compact, response),
};

function encoded<Response>(
  rpc: { readonly response: Rpc<unknown, Response>['response'] },
  response: PartialMessage<Response>,
): string {
  const writer = new ProtobufWriter();
  rpc.response.encode(writer, response);
  return writer.finish().toString('latin1');
}
