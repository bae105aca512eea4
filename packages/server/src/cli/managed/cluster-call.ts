/** Calls of a managed cluster, and the wait until its members have taken a change. */

import { CallFailure } from '@synod/client/call-failure.ts';
import type { ActionInput, ActionOutput } from '@synod/client/own-calls.ts';
import { listText } from '@synod/dashboard/text/quantities.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import type { clusterActions } from '../../member/managed/cluster-calls.ts';
import { CLUSTER_CALLS } from '../../member/managed/declared-calls.ts';
import type { CommandContext } from '../../terminal/commands/client-command.ts';
import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { callService, type OwnContext, report } from '../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../terminal/process/exit-codes.ts';
import { printable } from '../../terminal/process/help-layout.ts';
import { askHealth } from '../client/ask-health.ts';

type Actions = ReturnType<typeof clusterActions>;
type Context = OwnContext & Pick<CommandContext, 'terminal'>;

export const POLL_MS = 300;
/** How long to wait without progress. */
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

/** Makes a change, and waits until the members that run have taken it, and serve all that they should. @returns the exit code */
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
  // The only endpoint may be the member that restarts.
  const judge = () => askHealth(context.client).catch(() => undefined);
  const known = new Set((await judge())?.findings.map(kindOf));
  const { version } = await callCluster(context, action, input);
  const waiting = new Map(
    before.filter(({ standing }) => standing !== undefined).map(({ id, name }) => [id, name || id]),
  );
  const absent = before.filter(({ id }) => !waiting.has(id));
  const warnings = new Set(
    absent.map(({ id, name }) => `${name || id} does not answer. It takes the change when it is back.`),
  );
  /** By kind, as first seen. The figures of a failure, such as the free bytes, change without any progress. */
  const failures = new Map<string, string>();
  const look = async (): Promise<string | undefined> => {
    const shown = await callCluster(context, 'show').catch(() => ({ members: [], version }));
    // After a change was taken back, the other members seem to have taken it.
    const hasFailed = ({ standing }: (typeof before)[number]): number =>
      Number(standing?.failure !== undefined);
    for (const { id, name, standing } of shown.members.toSorted((a, b) => hasFailed(b) - hasFailed(a))) {
      if (standing === undefined || standing.version < version || standing.isRestarting) continue;
      if (standing.failure !== undefined) {
        const { names = [] } = input;
        if (standing.takesBack !== undefined && shown.version === version)
          return `${name} takes the change back.`;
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
      terminal.error(`${name} has taken the change.\n`);
      for (const conflict of standing.conflicts) warnings.add(`${name}: ${conflict}`);
    }
    if (waiting.size > 0) return `The change is not in force at ${listText([...waiting.values()].sort())}.`;
    const verdict = await judge();
    if (verdict === undefined) return 'No member gives a verdict on the cluster.';
    const news = verdict.findings.filter((finding) => !known.has(kindOf(finding)));
    // An absent member lacks its copy of all that is new.
    const lack = news.find(
      ({ severity }) => severity === 'failure' || (severity === 'degraded' && absent.length === 0),
    );
    if (lack?.severity === 'failure' && !failures.has(kindOf(lack))) failures.set(kindOf(lack), lack.problem);
    if (lack !== undefined) return failures.get(kindOf(lack)) ?? lack.problem;
    for (const { problem, remedy } of news) warnings.add(`${problem} ${remedy}`);
    if (verdict.observers !== undefined)
      warnings.add('This command does not wait for observers. They take the change within three minutes.');
    return undefined;
  };
  try {
    await whileProgressing(context, look);
  } finally {
    for (const warning of warnings) terminal.error(`Warning: ${printable(warning)}\n`);
  }
  return report(context, { version }, [done]);
}

/** A finding stays the same while its figures change. The digits in a member's name are no figure. */
function kindOf({ problem }: { readonly problem: string }): string {
  return problem.replace(/(?<![\w-])\d[\d.,]*/g, '');
}

/** @param look resolves to a sentence on what it waits for. One that it has never given before counts as progress */
async function whileProgressing(
  { terminal }: Context,
  look: () => Promise<string | undefined>,
): Promise<void> {
  const seen = new Set<string>();
  let progressMs = 0;
  const isDone = async (waitedMs: () => number): Promise<boolean> => {
    const reason = await look();
    if (reason === undefined) return true;
    if (!seen.has(reason)) {
      seen.add(reason);
      progressMs = waitedMs();
      terminal.error(`Waiting: ${printable(reason)}\n`);
    }
    if (waitedMs() - progressMs < STANDSTILL_MS_MAX) return false;
    throw new CommandFailure(
      EXIT_FAILED,
      `the change is stored, but makes no progress. ${printable(reason)} A member restarts only when the others can do without it. \`synod health\` tells what to do`,
    );
  };
  await pollUntil(isDone, { everyMs: POLL_MS });
}
