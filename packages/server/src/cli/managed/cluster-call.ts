/** Calls of a managed cluster. */

import { CallFailure } from '@synod/client/call-failure.ts';
import type { ActionInput, ActionOutput } from '@synod/client/own-calls.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { clusterActions } from '../../member/managed/cluster-calls.ts';
import { CLUSTER_CALLS } from '../../member/managed/declared-calls.ts';
import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { callService, type OwnContext } from '../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../terminal/process/exit-codes.ts';

type Actions = ReturnType<typeof clusterActions>;

export const POLL_MS = 300;

export class NotManaged extends CommandFailure {}

export async function callCluster<Action extends keyof Actions>(
  context: OwnContext,
  action: Action,
  input = {} as ActionInput<Actions[Action]>,
): Promise<ActionOutput<Actions[Action]>> {
  try {
    return await callService(context, CLUSTER_CALLS, action, input);
  } catch (error) {
    if (!(error instanceof CallFailure && error.status.code === STATUS.unimplemented)) throw error;
    throw new NotManaged(
      EXIT_FAILED,
      'this command needs a cluster that `synod init` made. Members of `synod start` take flags instead: see docs/operate/cluster.md',
    );
  }
}
