/** Commands and reads of a group as promises that reject with SqsError. A missing leader is always a 503 (Q27). */

import { type Failure, MEMBER_CALLER } from '@synod/coordination';
import type { CoordinationService, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import type { StateCommand, StateModule, StateResult } from '@synod/coordination/state/state-module.ts';
import { FINISH_UPGRADE, versionsModule } from '@synod/coordination/versions/versions-module.ts';
import * as host from '../../../host/service-calls.ts';
import { SqsError } from '../model/sqs-error.ts';

/** Submits on behalf of the member, so check the caller's rights first. */
export async function submit<Command extends StateCommand, Result extends StateResult>(
  service: CoordinationService,
  module: StateModule<Command, Result>,
  command: Command,
): Promise<Result> {
  const result = await host.submit(service, module, command, MEMBER_CALLER);
  if (isFailure(result)) throw errorOf(result);
  return result;
}

/** Resolves when this member has applied all that was committed before. */
export async function catchUp(service: CoordinationService): Promise<void> {
  const failure = await host.read(service, versionsModule, true, () => undefined);
  if (failure !== undefined) throw errorOf(failure);
}

export function leads(service: CoordinationService): boolean {
  return service.status().leader === service.memberId;
}

export function unavailable(cause: string): SqsError {
  return new SqsError(
    'ServiceUnavailable',
    `The cluster cannot answer through this member now (${cause}). Try again, and check that most members run.`,
  );
}

export function isFailure(result: { readonly kind: string }): result is Failure | ServiceFailure {
  return result.kind === 'failure' || result.kind === 'serviceFailure';
}

export function errorOf(failure: Failure | ServiceFailure): SqsError {
  const { code } = failure.kind === 'failure' ? failure.reason : failure;
  switch (code) {
    case 'tooManyRequests':
      return new SqsError('RequestThrottled', 'Too many requests wait at this member. Send more slowly.');
    case 'noSpace':
      return new SqsError(
        'RequestThrottled',
        failure.kind === 'serviceFailure' && failure.detail !== undefined
          ? `Nothing was stored, because ${failure.detail}`
          : 'The store is full. Delete messages, or raise --quota-backend-bytes. `synod health` tells whether the memory is full instead.',
      );
    case 'requestTooLarge':
      return new SqsError(
        'InvalidParameterValue',
        'The request is larger than --max-request-bytes of this member.',
      );
    case 'corrupt':
      return new SqsError(
        'ServiceUnavailable',
        'The alarm CORRUPT names this member. Use another one, and see `synod alarm list`.',
      );
    case 'clusterVersionTooLow':
      return new SqsError('ServiceUnavailable', `This call waits for an upgrade: ${FINISH_UPGRADE}.`);
    default:
      return unavailable(code);
  }
}
