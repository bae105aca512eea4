/** Calls of a managed cluster, and the wait until its members have taken a change. */

import { CallFailure } from '@synod/client/call-failure.ts';
import type { ActionInput, ActionOutput } from '@synod/client/own-calls.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import type { clusterActions } from '../../member/managed/cluster-calls.ts';
import { CLUSTER_CALLS } from '../../member/managed/declared-calls.ts';
import type { CommandContext } from '../../terminal/commands/client-command.ts';
import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { callService, type OwnContext, report } from '../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../terminal/process/exit-codes.ts';

type Actions = ReturnType<typeof clusterActions>;
type Context = OwnContext & Pick<CommandContext, 'terminal'>;

export const POLL_MS = 300;
/** How long to wait for the next member. */
export const STANDSTILL_MS_MAX = 90_000;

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

/** Makes a change, and waits until the members that run have taken it. @returns the exit code */
export async function changeCluster(
  context: Context,
  action: 'set' | 'enable' | 'disable' | 'rotateAuthority' | 'retireAuthority',
  input: {
    readonly names?: readonly string[];
    readonly values?: readonly string[];
    readonly deletesData?: boolean;
  },
  done: string,
): Promise<number> {
  const { terminal } = context;
  const { members: before, settings } = await callCluster(context, 'show');
  const { version } = await callCluster(context, action, input);
  const waiting = new Map(
    before.filter(({ standing }) => standing !== undefined).map(({ id, name }) => [id, name || id]),
  );
  for (const { id, name } of before)
    if (!waiting.has(id))
      terminal.error(`Warning: ${name || id} does not answer. It takes the change when it is back.\n`);
  for (let progressMs = performance.now(); waiting.size > 0; ) {
    if (performance.now() - progressMs > STANDSTILL_MS_MAX)
      throw new CommandFailure(
        EXIT_FAILED,
        `the change is stored, but is not in force at ${[...waiting.values()].join(', ')}. A member restarts only when the others can do without it, and the last one serves everything again: see \`synod health\``,
      );
    await sleep(POLL_MS);
    // The only endpoint may be the member that restarts.
    const shown = await callCluster(context, 'show').catch(() => ({ members: [], version }));
    // After a change was taken back, the other members seem to have taken it.
    const hasFailed = ({ standing }: (typeof before)[number]): number =>
      Number(standing?.failure !== undefined);
    for (const { id, name, standing } of shown.members.toSorted((a, b) => hasFailed(b) - hasFailed(a))) {
      if (standing === undefined || standing.version < version || standing.isRestarting) continue;
      if (standing.failure !== undefined) {
        const { names = [] } = input;
        if (standing.takesBack !== undefined && shown.version === version) break;
        // A member of an earlier release leaves that to this command.
        if (standing.takesBack === undefined && action === 'set')
          await callCluster(context, 'set', { names, values: names.map((one) => settings[one] ?? '') });
        const state =
          action === 'set'
            ? 'The change is taken back'
            : 'The change waits until you mend and restart that member';
        throw new CommandFailure(
          EXIT_FAILED,
          `${name} cannot start with the new settings. ${state}. The cause: ${standing.failure}`,
        );
      }
      if (standing.isBehind || standing.lost?.length || !waiting.delete(id)) continue;
      progressMs = performance.now();
      terminal.error(`${name} has taken the change.\n`);
      for (const conflict of standing.conflicts) terminal.error(`Warning: ${name}: ${conflict}\n`);
    }
  }
  return report(context, { version }, [done]);
}
