/** synod.v1.Calls: passes calls on to the parts of the member that etcd does not have. */

import { OWN_CALL } from '@synod/client/own-calls.ts';
import type { Caller } from '@synod/coordination';
import type { Completion } from '@synod/coordination/service/service-api.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { Work } from '../../../base/admission/work.ts';
import { WorkRefusal } from '../../../base/admission/work-refusal.ts';
import { JSON_INPUT_RULE, parseJsonInput } from '../../../host/json-input.ts';
import {
  type OwnCall,
  OwnCallError,
  type OwnCalls,
  StaleCaller,
  WaitingClient,
} from '../../../host/own-calls.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { FailingCall, ServedMethod, UnaryCall } from '../calls/rpc.ts';

export function ownCallHandlers(context: EtcdContext): readonly (readonly [string, ServedMethod])[] {
  const { ownCalls } = context.options;
  if (ownCalls === undefined) return [];
  return [[OWN_CALL.path, { kind: 'unary', handler: (...asked) => answer(context, ownCalls, ...asked) }]];
}

/** Answers a call with the result of work that may reject with OwnCallError or StaleCaller. */
export function answerWith<Result>(
  context: EtcdContext,
  call: FailingCall,
  work: Promise<Result>,
  completion: Completion<Result>,
): void {
  work.then(
    (result) => completion.complete(result),
    (error: Error) => {
      if (error instanceof StaleCaller) context.fail(call, 'authRevisionOld');
      else if (error instanceof WorkRefusal) context.failLong(call, error);
      else call.fail(error instanceof OwnCallError ? error.status : STATUS.internal, error.message);
    },
  );
}

/** Fails a write to a computed key, which would seem to succeed and have no effect. @returns whether it did */
export function refusesComputed({ options }: EtcdContext, call: FailingCall, key: string): boolean {
  const prefix = options.ownCalls?.keys?.prefix;
  if (prefix === undefined || !key.startsWith(prefix)) return false;
  call.fail(
    STATUS.invalidArgument,
    `keys below ${prefix} are not stored: they cannot be put, and are deleted only in a transaction`,
  );
  return true;
}

function answer(
  context: EtcdContext,
  calls: OwnCalls,
  call: UnaryCall,
  caller: Caller | undefined,
  work: Work,
): void {
  const request = context.decode(call, OWN_CALL.request.decode);
  if (request === undefined || context.refuses(call, calls.isLocal(request.service))) return;
  work.identify(caller?.kind === 'user' ? caller.name : undefined, calls.kindOf(request));
  if (work.isBehind) call.slowDown?.();
  work.later(() => serve(context, calls, call, work, { ...request, caller, tlsVersion: call.tlsVersion }));
}

function serve(
  context: EtcdContext,
  calls: OwnCalls,
  call: UnaryCall,
  work: Work,
  request: OwnCall & { readonly input: string },
): void {
  const input = parseJsonInput(request.input);
  if (input === undefined) {
    call.fail(STATUS.invalidArgument, JSON_INPUT_RULE);
    return;
  }
  const client = new WaitingClient();
  client.work = work;
  call.onCancel = () => client.hangUp();
  answerWith(context, call, calls.call({ ...request, input, client }), {
    complete(output) {
      OWN_CALL.response.encode(context.writer, responseOf(output));
      call.respond(context.writer.finish());
    },
  });
}

function responseOf(output: { readonly bytes?: unknown }): { output: string; bytes?: Uint8Array } {
  if (!(output?.bytes instanceof Uint8Array)) return { output: JSON.stringify(output) };
  return { output: JSON.stringify({ ...output, bytes: undefined }), bytes: output.bytes };
}
