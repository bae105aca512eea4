/** The calls behind `synod group`, `synod member drain` and `synod recover`. */

import { ownService } from '@synod/client/own-calls.ts';
import type { RecoveryCoordinator } from '@synod/coordination/control/recovery/coordinator.ts';
import type { NamedMember } from '@synod/coordination/control/recovery/recovery-plan.ts';
import { SURVIVOR_ANSWER_MS } from '@synod/coordination/control/recovery/survivor.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { type OwnCall, OwnCallError, textsIn } from '../../host/own-calls.ts';
import type { groupActions } from './group-calls.ts';

const CHANGE = { access: 'root', quorumRound: 'always' } as const;

export const GROUP_CALLS = ownService<ReturnType<typeof groupActions>>({
  name: 'groups',
  actions: {
    // A list is most needed when there is no leader.
    list: { access: 'user', quorumRound: 'withLeader', audit: 'none' },
    set: { ...CHANGE, needs: { name: 'text' }, audit: ['name', 'copies'] },
    remove: { ...CHANGE, needs: { name: 'text' }, audit: ['name'], isRepeatable: false },
    drain: { ...CHANGE, needs: { member: 'text' }, audit: ['member', 'undo'] },
  },
});

const RECOVERY = { access: 'root', waitMs: 4 * SURVIVOR_ANSWER_MS } as const;

export const RECOVER_CALLS = ownService<ReturnType<typeof recoverActions>>({
  name: 'recover',
  isLocal: true,
  actions: {
    plan: { ...RECOVERY, audit: 'none' },
    carryOut: { ...RECOVERY, audit: ['givenUp'] },
    progress: { ...RECOVERY, audit: 'none' },
  },
});

export function recoverActions(coordinator: RecoveryCoordinator) {
  type Given = { readonly givenUp?: readonly string[] };
  const givenUpIn = ({ givenUp }: Given, call: OwnCall) =>
    givenUp === undefined ? [] : textsIn(call, 'givenUp');
  return {
    plan: (input: Given, call: OwnCall) => coordinator.plan(givenUpIn(input, call)),
    carryOut: (input: Given & { readonly seen: string }, call: OwnCall) =>
      coordinator.carryOut(givenUpIn(input, call), input.seen),
    progress({ survivors = [] }: { readonly survivors?: readonly NamedMember[] }) {
      if (!Array.isArray(survivors) || survivors.some((one) => typeof one?.id !== 'string'))
        throw new OwnCallError(STATUS.invalidArgument, 'the call needs a list of members as `survivors`');
      return coordinator.progress(survivors);
    },
  };
}
