/** v3lockpb.Lock: `recipes/lock.ts` as two calls. A lock call that is cancelled while it waits gives its place up. */

import { RPC } from '@synod/client/rpc.ts';
import { type Caller, key } from '@synod/coordination';
import { LockAttempt } from '@synod/coordination/recipes/lock.ts';
import { deleteContender } from '@synod/coordination/recipes/ownership.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { failUnknown } from '../calls/error-table.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { ServedMethod, UnaryCall } from '../calls/rpc.ts';

export function lockHandlers(context: EtcdContext): readonly (readonly [string, ServedMethod])[] {
  return [
    ['/v3lockpb.Lock/Lock', { kind: 'unary', handler: (call, caller) => lock(context, call, caller) }],
    ['/v3lockpb.Lock/Unlock', { kind: 'unary', handler: (call, caller) => unlock(context, call, caller) }],
  ];
}

const SESSION_EXPIRED = 'mutex: session is expired';

function lock(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.lock.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const error = context.sizeError(call.message);
  if (error !== undefined) {
    failUnknown(call, error);
    return;
  }
  const attempt = new LockAttempt(context.serviceFor(caller), request.name, (outcome) => {
    if (outcome.kind === 'leaseEnded') call.fail(STATUS.unknown, SESSION_EXPIRED);
    else if (outcome.kind !== 'locked') failUnknown(call, outcome);
    else {
      context.writeHeader(outcome.revision);
      RPC.lock.response.encode(context.writer, { key: outcome.key });
      call.respond(context.writer.finish());
    }
  });
  call.onCancel = () => attempt.cancel();
  attempt.begin(request.lease);
}

function unlock(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.unlock.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const error = request.key === '' ? 'emptyKey' : context.sizeError(call.message);
  if (error !== undefined) {
    failUnknown(call, error);
    return;
  }
  const command = {
    module: 'keyspace',
    kind: 'transaction',
    compares: [],
    success: [deleteContender(key(request.key))],
    failure: [],
  } as const;
  context.serviceFor(caller).transact(command, (result) => {
    if (result.kind !== 'transaction') {
      failUnknown(call, result);
      return;
    }
    context.writeHeader(result.revision);
    call.respond(context.writer.finish());
  });
}
