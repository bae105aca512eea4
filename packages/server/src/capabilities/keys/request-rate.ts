/** `--max-requests-per-second` for connections over HTTP/1.1. It limits calls through the JSON gateway as it limits gRPC's. */
import type { Socket } from 'node:net';
import type { RequestRate } from '@synod/network/http2/limits.ts';
import { RequestBudget } from '@synod/network/http2/request-budget.ts';
import type { HttpHandler } from '../../host/http/http-routes.ts';
import { ETCD_ERRORS } from './calls/error-table.ts';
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
