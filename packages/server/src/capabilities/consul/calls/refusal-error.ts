/** What Consul's clients are told when the state machine refuses a command or a read, whatever it was. */

import type { Failure } from '@synod/coordination';
import { FINISH_UPGRADE } from '@synod/coordination/versions/versions-module.ts';
import { ConsulError, permissionDenied, serviceError } from './consul-error.ts';

/** Users or roles have changed since the caller was identified. The listener identifies the caller again and repeats the request. */
export class CallerOutdated extends ConsulError {
  constructor() {
    super(500, 'users and roles have changed during the request: try again');
  }
}

export function refusalError(code: Failure['reason']['code']): ConsulError {
  switch (code) {
    case 'authRevisionOld':
      return new CallerOutdated();
    case 'userEmpty':
      return permissionDenied('the request has no token');
    case 'permissionDenied':
    case 'userNotFound':
      return permissionDenied("this token's user has no role that permits it");
    case 'noSpace':
    case 'corrupt':
      return serviceError(code);
    case 'clusterVersionTooLow':
      return new ConsulError(500, `this request waits for an upgrade: ${FINISH_UPGRADE}`);
    default:
      return new ConsulError(500, `the request failed: ${code}`);
  }
}
