/** The audit log of etcd's calls and Synod's own, for gRPC and the JSON gateway. No stream changes anything but the time of a lease. */
import { OWN_CALL } from '@synod/client/own-calls.ts';
import { ProtobufReader } from '@synod/client/protobuf/reader.ts';
import { CALLS, RPC, type Rpc } from '@synod/client/rpc.ts';
import { escaped } from '@synod/dashboard/text/byte-text.ts';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import {
  type Audit,
  type AuditEntry,
  type AuditOutcome,
  namesIn,
  SIGN_IN,
} from '../../base/log/audit-entry.ts';
import { AUDIT_NAME_LENGTH_MAX } from '../../base/log/limits.ts';
import { parseJsonInput } from '../../host/json-input.ts';
import type { OwnCalls } from '../../host/own-calls.ts';
import { ETCD_ERRORS } from './calls/error-table.ts';
import { tryDecodeWith } from './calls/etcd-context.ts';
import type { RpcTable, UnaryCall } from './calls/rpc.ts';
import { decodeTransactionRequest, type OperationRequest } from './messages/transaction.ts';

interface AskedChange extends Pick<AuditEntry, 'protocol' | 'action' | 'target'> {
  /** What a response adds to the line. Undefined: nothing has changed, and there is no line. */
  readonly answered?: (response: Uint8Array) => Partial<AuditEntry> | undefined;
}

type RequestFields = Readonly<Record<string, unknown>>;

/** Every other call gets a line, also a new one. */
const READS = /\/(Range|LeaseTimeToLive|LeaseLeases|Leader|Hash|HashKV|(Auth)?Status|\w*List|\w*Get)$/;
const FIELDS = /^(name|user|role|revision|ID|memberID|targetID|peerURLs|action|alarm|version)$/;
/** By their texts, because some have the status of an invalid argument, and those of locks have none. */
const DENIALS: ReadonlySet<string> = new Set(
  (
    [
      'userEmpty',
      'userHasNoPassword',
      'authenticationFailed',
      'invalidAuthToken',
      'permissionDenied',
      'authRevisionOld',
    ] as const
  ).map((name) => ETCD_ERRORS[name].text),
);
const UNCERTAIN: readonly StatusCode[] = [
  STATUS.unavailable,
  STATUS.deadlineExceeded,
  STATUS.cancelled,
  STATUS.internal,
  STATUS.unknown,
];
const reader = new ProtobufReader();

export function audited(methods: RpcTable, audit: Audit, ownCalls: OwnCalls): RpcTable {
  const table = new Map(methods);
  for (const rpc of [...CALLS, OWN_CALL] as Rpc[]) {
    const method = methods.get(rpc.path);
    if (method?.kind !== 'unary' || READS.test(rpc.path)) continue;
    table.set(rpc.path, {
      kind: 'unary',
      handler(call) {
        const change = rpc === OWN_CALL ? ownChange(call.message, ownCalls) : changeOf(rpc, call.message);
        method.handler(change === undefined ? call : auditedCall(call, change, audit));
      },
    });
  }
  return table;
}

function auditedCall(
  call: UnaryCall,
  { protocol, action, target, answered }: AskedChange,
  audit: Audit,
): UnaryCall {
  const { message, peerCommonName, peerAddress: address } = call;
  let user: string | undefined;
  let isOver = false;
  const end = (facts: Partial<AuditEntry> | undefined): void => {
    if (!isOver && facts !== undefined)
      audit({ user, address, protocol, action, target, outcome: 'ok', ...facts });
    isOver = true;
  };
  const observed: UnaryCall = {
    message,
    peerCommonName,
    peerAddress: address,
    tlsVersion: call.tlsVersion,
    onCancel: undefined,
    atEnd: (listener) => call.atEnd(listener),
    slowDown: () => call.slowDown?.(),
    metadata: (name) => call.metadata(name),
    postpone: (answer) => call.postpone?.(answer) ?? false,
    identified(identity) {
      const caller = identity.caller();
      if (caller !== 'invalidAuthToken' && caller?.kind === 'user') user = caller.name;
    },
    respond(response) {
      end(answered ? answered(response) : {});
      call.respond(response);
    },
    respondInParts(long, work) {
      end(answered ? answered(Buffer.concat(long.parts)) : {});
      call.respondInParts(long, work);
    },
    fail(code, text) {
      end({ outcome: outcomeOf(code, text), code });
      call.fail(code, text);
    },
  };
  call.onCancel = (reason) => {
    end({ outcome: 'unknown', code: STATUS.cancelled });
    observed.onCancel?.(reason);
  };
  return observed;
}

function outcomeOf(code: StatusCode, text: string): AuditOutcome['outcome'] {
  if (code === STATUS.permissionDenied || code === STATUS.unauthenticated || DENIALS.has(text))
    return 'denied';
  return UNCERTAIN.includes(code) ? 'unknown' : 'failed';
}

function ownChange(message: Uint8Array, ownCalls: OwnCalls): AskedChange | undefined {
  const { service = '', action = '', input = '' } = decoded(message, OWN_CALL.request.decode) ?? {};
  const rules = ownCalls.auditRulesOf(service, action);
  if (rules === undefined) return undefined;
  const { fields, outputFields, wasIdle } = rules;
  const target = namesIn(parseJsonInput(input), fields);
  return {
    protocol: 'synod',
    action: `${service} ${action}`,
    target,
    answered(response) {
      const output = () => JSON.parse(decoded(response, OWN_CALL.response.decode)?.output ?? '{}');
      if (wasIdle?.(action, output)) return undefined;
      return outputFields ? { target: Object.assign({}, target, namesIn(output(), outputFields)) } : {};
    },
  };
}

function changeOf(rpc: Rpc, message: Uint8Array): AskedChange | undefined {
  const protocol = 'etcd';
  const action = rpc.path.slice(rpc.path.lastIndexOf('/') + 1);
  const answerOf = (response: Uint8Array) =>
    decoded(response, rpc.response.decode) as RequestFields | undefined;
  if (action === 'Txn') {
    // The service's decoder limits the depth.
    const { success = [], failure = [] } = decoded(message, decodeTransactionRequest) ?? {};
    const target = { success: success.flatMap(writesOf), failure: failure.flatMap(writesOf) };
    if (target.success.length + target.failure.length === 0) return undefined;
    return {
      protocol,
      action,
      target,
      answered: (response) => ({ code: answerOf(response)?.['succeeded'] ? 'success' : 'failure' }),
    };
  }
  const request = (decoded(message, rpc.request.decode) ?? {}) as RequestFields;
  if (rpc === RPC.alarm && request['action'] === 0) return undefined;
  if (action === 'Authenticate')
    return { protocol, action: SIGN_IN, target: { user: request['name'] }, answered: () => undefined };
  if (action === 'LeaseGrant')
    return { protocol, action, answered: (response) => ({ target: namesIn(answerOf(response), FIELDS) }) };
  return {
    protocol,
    action,
    target:
      action === 'Lock' || action === 'Campaign' ? { name: keyText(request['name']) } : targetOf(request),
  };
}

function targetOf(request: RequestFields): object {
  const { key, range_end, permType } = (request['perm'] ?? request['leader'] ?? request) as RequestFields;
  return Object.assign(namesIn(request, FIELDS) as object, {
    key: keyText(key),
    range_end: keyText(range_end),
    permType,
  });
}

function writesOf(operation: OperationRequest): object[] {
  if (operation.kind === 'put') return [{ put: keyText(operation.request.key) }];
  if (operation.kind === 'deleteRange')
    return [{ delete: keyText(operation.request.key), range_end: keyText(operation.request.rangeEnd) }];
  return operation.kind === 'transaction'
    ? [...operation.request.success, ...operation.request.failure].flatMap(writesOf)
    : [];
}

/** Converts no more of a key than a line can show, at up to four bytes a character. */
function keyText(key: unknown): string | undefined {
  return typeof key === 'string' ? escaped(key.slice(0, 4 * AUDIT_NAME_LENGTH_MAX)) : undefined;
}

function decoded<Message>(
  bytes: Uint8Array,
  decoder: (reader: ProtobufReader) => Message,
): Message | undefined {
  return tryDecodeWith(reader, bytes, decoder);
}
