/** Submits a command that needs a later cluster version. A new cluster agrees on its version a moment after it begins to serve. */
import type { Caller, Failure } from '@synod/coordination';
import type { CoordinationService, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import type { StateCommand, StateModule, StateResult } from '@synod/coordination/state/state-module.ts';

const RETRY_MS = 100;
const ATTEMPTS_MAX = 40;

export function submitPatiently<Command extends StateCommand, Result extends StateResult>(
  service: CoordinationService,
  module: StateModule<Command, Result>,
  command: Command,
  caller: Caller | undefined,
): Promise<Result | Failure | ServiceFailure> {
  return new Promise((resolve) => {
    let attempts = 0;
    const complete = (result: Result | Failure | ServiceFailure): void => {
      const isEarly = result.kind === 'failure' && (result as Failure).reason.code === 'clusterVersionTooLow';
      if (isEarly && ++attempts < ATTEMPTS_MAX) setTimeout(attempt, RETRY_MS);
      else resolve(result);
    };
    const attempt = (): void => service.submitTo(module, command, { complete }, caller);
    attempt();
  });
}
