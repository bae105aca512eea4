/** Why a call is refused: an HTTP status, and a sentence that the page shows. */
import type { Failure } from '@synod/coordination';
import type { Completion, ServiceFailure } from '@synod/coordination/service/service-api.ts';

export class PageRefusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

type Code = ServiceFailure['code'] | Failure['reason']['code'];
type Explanation = readonly [status: number, message: string];

const UNCERTAIN: Explanation = [
  503,
  'The cluster did not answer in time. If you changed something, check whether it took effect.',
];

const EXPLANATIONS: Partial<Record<Code, Explanation>> = {
  noLeader: [503, 'This member has no leader, so its data may be out of date. The overview says why.'],
  leaderChanged: UNCERTAIN,
  timeout: UNCERTAIN,
  timeoutLeaderFailed: UNCERTAIN,
  timeoutConnectionLost: UNCERTAIN,
  timeoutWaitingForApply: UNCERTAIN,
  stopped: [503, 'This member is stopping. Open the dashboard of another one.'],
  learner: [503, 'This member is a learner. Open the dashboard of a voter.'],
  corrupt: [503, 'The alarm CORRUPT is active. The overview of a healthy member says what to do.'],
  noSpace: [507, 'The store or a disk is full. The overview says what to do.'],
  tooManyRequests: [429, 'The member is too busy. Try again in a moment.'],
  requestTooLarge: [
    413,
    'The request is too large. --max-request-bytes sets the limit for a key with its value.',
  ],
  userEmpty: [401, 'Sign in to continue.'],
  permissionDenied: [403, 'Your roles do not permit this. “Users and roles” shows what they permit.'],
  authRevisionOld: [503, 'Users or roles changed meanwhile. Try again.'],
  revisionCompacted: [410, 'This revision is compacted. Choose a later one.'],
  revisionInFuture: [400, 'This revision does not exist yet. Choose an earlier one.'],
};

export function refusalFor(code: Code): PageRefusal {
  const [status, message] = EXPLANATIONS[code] ?? [503, `The cluster refused the request (${code}).`];
  return new PageRefusal(status, message);
}

/** The result of a request to the service. @throws PageRefusal (as a rejection) for a failure */
export async function resultOf<Result extends { readonly kind: string }>(
  request: (completion: Completion<Result | Failure | ServiceFailure>) => void,
): Promise<Result> {
  const result = await new Promise<Result | Failure | ServiceFailure>((complete) => request({ complete }));
  if (result.kind === 'serviceFailure') throw refusalFor((result as ServiceFailure).code);
  if (result.kind === 'failure') throw refusalFor((result as Failure).reason.code);
  return result as Result;
}
