/** What a handler throws to refuse a request: the status and the text that Consul sends. Clients recognize some of the texts. */
import type { ServiceErrorCode } from '@synod/coordination/service/service-api.ts';
import { StacklessError } from '../../../base/runtime/stackless-error.ts';

export class ConsulError extends StacklessError {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, text: string, headers: Readonly<Record<string, string>> = {}) {
    super(text);
    this.status = status;
    this.headers = headers;
  }
}

export function badRequest(text: string): ConsulError {
  return new ConsulError(400, text);
}

export function permissionDenied(detail: string): ConsulError {
  return new ConsulError(403, `Permission denied: ${detail}`);
}

const SERVICE_ERRORS: Readonly<Record<ServiceErrorCode, ConsulError>> = {
  noLeader: new ConsulError(500, 'No cluster leader'),
  notLeader: new ConsulError(500, 'No cluster leader'),
  leaderChanged: new ConsulError(
    500,
    'rpc error making call: the leader changed; the request may or may not have taken effect',
  ),
  stopped: new ConsulError(500, 'rpc error making call: this member is stopping'),
  timeout: outcomeUnknown('no answer in time'),
  timeoutLeaderFailed: outcomeUnknown('the leader failed'),
  timeoutConnectionLost: outcomeUnknown('this member has lost its connection to the cluster'),
  timeoutWaitingForApply: outcomeUnknown('this member lags behind the cluster'),
  badLeaderTransferee: new ConsulError(500, 'this member is no voter'),
  transfereeOfRankZero: new ConsulError(
    500,
    'the member has --leader-rank 0 (as a witness has), so it does not keep leadership: choose another member',
  ),
  leaderTransferFailed: new ConsulError(500, 'the transfer of leadership did not succeed in time'),
  tooManyRequests: new ConsulError(429, 'rate limit exceeded, try again later'),
  requestTooLarge: new ConsulError(
    413,
    'the request is too large for one entry of the log: raise --max-request-bytes on all members',
  ),
  learner: new ConsulError(500, 'this member is a learner, which does not serve such requests: ask another'),
  notEnoughStarted: new ConsulError(500, 'a quorum would need members that never started'),
  unhealthy: new ConsulError(500, 'a quorum would need members that are not connected'),
  learnerNotReady: new ConsulError(500, 'the learner is not in sync with the leader'),
  noSpace: new ConsulError(
    500,
    'the store is full, so writes are refused. An operator finds the cause and the remedy with `synod health`',
  ),
  corrupt: new ConsulError(
    500,
    'the alarm CORRUPT is active: no member changes keys, and the one that it names answers nothing. See `synod alarm list`',
  ),
};

function outcomeUnknown(cause: string): ConsulError {
  return new ConsulError(500, `rpc error making call: ${cause}; a write may or may not have taken effect`);
}

export function serviceError(code: ServiceErrorCode, detail?: string): ConsulError {
  return detail !== undefined ? new ConsulError(500, detail) : SERVICE_ERRORS[code];
}

export function unknownId(kind: 'service' | 'check', id: string): ConsulError {
  return new ConsulError(
    404,
    `Unknown ${kind} ID ${JSON.stringify(id)}. Ensure that the ${kind} ID is passed, not the ${kind} name.`,
  );
}
