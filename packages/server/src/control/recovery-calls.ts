/** The own call `recover`, between `synod recover` and the member that coordinates. */
import type {
  RecoveryCoordinator,
  RecoveryProgress,
} from '@synod/coordination/control/recovery/coordinator.ts';
import type { NamedMember, RecoveryPlan } from '@synod/coordination/control/recovery/recovery-plan.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { Host } from '../host/host.ts';
import { OwnCallError } from '../host/own-calls.ts';

export const RECOVER_SERVICE = 'recover';

export interface RecoverActions {
  plan(input: { readonly givenUp: readonly string[] }): RecoveryPlan;
  carryOut(input: { readonly givenUp: readonly string[]; readonly seen: string }): RecoveryPlan;
  progress(input: { readonly survivors: readonly NamedMember[] }): RecoveryProgress;
}

export function serveRecovery({ calls, service }: Host, coordinator: RecoveryCoordinator): void {
  calls.auditAs(RECOVER_SERVICE, { reads: /^(plan|progress)$/, fields: /^(givenUp|survivors|name)$/ });
  calls.serve(RECOVER_SERVICE, async ({ action, input, caller }) => {
    if (service.accessRefusal(caller, 'root') !== undefined)
      throw new OwnCallError(STATUS.permissionDenied, 'this needs a user with the role root');
    const {
      givenUp = [],
      survivors = [],
      seen = '',
    } = input as { givenUp?: string[]; survivors?: NamedMember[]; seen?: string };
    const isValid =
      Array.isArray(givenUp) &&
      Array.isArray(survivors) &&
      survivors.every((one) => typeof one?.id === 'string');
    switch (isValid && action) {
      case 'plan':
        return coordinator.plan(givenUp);
      case 'carryOut':
        return coordinator.carryOut(givenUp, seen);
      case 'progress':
        return coordinator.progress(survivors);
      default:
        throw new OwnCallError(STATUS.invalidArgument, `recover has no action ${action} with this input`);
    }
  });
}
