/** Limits on the rate of calls: `--max-requests-per-second` for the JSON gateway, as gRPC has it, and the rate of a namespace. */

import type { Socket } from 'node:net';
import type { RequestRate } from '@synod/network/http2/limits.ts';
import { RequestBudget } from '@synod/network/http2/request-budget.ts';
import type { HttpHandler } from '../../host/http/http-routes.ts';
import type { SharedRate } from '../../host/shared-rate.ts';
import { ETCD_ERRORS } from './calls/error-table.ts';
import type { FailingCall, RpcMethod, RpcTable, StreamListener } from './calls/rpc.ts';
import { errorJson, httpStatusOf } from './gateway/http-status.ts';

/** A burst may have as many requests as a second. Returns undefined if there is no limit. */
export function rateOf(requestsPerSecondMax: number): RequestRate | undefined {
  if (!Number.isFinite(requestsPerSecondMax)) return undefined;
  return { burst: requestsPerSecondMax, perSecond: requestsPerSecondMax };
}

/** Limits POST requests only: health checks and metrics must be answered under load too. */
export function withRequestRate(handler: HttpHandler, rate: RequestRate | undefined): HttpHandler {
  if (rate === undefined) return handler;
  const budgets = new WeakMap<Socket, RequestBudget>();
  const clock = (): number => performance.now();
  return (request, response) => {
    const { socket } = request;
    const budget = budgets.get(socket) ?? new RequestBudget(rate, clock());
    budgets.set(socket, budget);
    if (request.method !== 'POST' || budget.take(clock)) {
      handler(request, response);
      return;
    }
    const { grpcCode, text } = ETCD_ERRORS.tooManyRequests;
    response.writeHead(httpStatusOf(grpcCode), { 'content-type': 'application/json' });
    response.end(errorJson(grpcCode, text));
    // Discards the rest of the request.
    request.resume();
  };
}

/** A lease must not end because other calls have used the rate up, and health checks must be answered. */
const NEVER_LIMITED =
  /^\/(grpc\.health\.v1\.Health\/|etcdserverpb\.(Lease\/LeaseKeepAlive|Maintenance\/Status)$)/;

const DEAF: StreamListener = { onMessage() {}, onHalfClose() {}, onDrain() {}, onCancel() {} };

/** A stream counts as one call. */
export function withSharedRate(methods: RpcTable, rate: SharedRate | undefined): RpcTable {
  if (rate === undefined) return methods;
  const admits = (call: FailingCall): boolean => {
    if (rate.take()) return true;
    call.fail(ETCD_ERRORS.tooManyRequests.grpcCode, ETCD_ERRORS.tooManyRequests.text);
    return false;
  };
  const limited = (method: RpcMethod): RpcMethod =>
    method.kind === 'unary'
      ? { kind: 'unary', handler: (call) => void (admits(call) && method.handler(call)) }
      : { kind: 'stream', open: (call) => (admits(call) ? method.open(call) : DEAF) };
  return new Map(
    [...methods].map(([path, method]) => [path, NEVER_LIMITED.test(path) ? method : limited(method)]),
  );
}
