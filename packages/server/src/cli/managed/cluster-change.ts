/** Changes a managed cluster, and waits until the change is in force. */
import type { ManagedStanding } from '@synod/coordination/control/managed/standings.ts';
import { listText } from '@synod/dashboard/text/quantities.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import type { CommandContext } from '../../terminal/commands/client-command.ts';
import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { type OwnContext, report } from '../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../terminal/process/exit-codes.ts';
import { printable } from '../../terminal/process/help-layout.ts';
import { askHealth } from '../client/ask-health.ts';
import { callCluster, POLL_MS } from './cluster-call.ts';

type Context = OwnContext & Pick<CommandContext, 'terminal'>;

/** How long to wait without progress. */
const STANDSTILL_MS_MAX = 90_000;

type ChangeAction = 'set' | 'enable' | 'disable' | 'rotateAuthority' | 'retireAuthority';

interface ChangeInput {
  readonly names?: readonly string[];
  readonly values?: readonly string[];
  readonly deletesData?: boolean;
}

/** What a change waits for. A sentence that was never given before counts as progress. */
interface Lack {
  readonly text: string;
  /** The cluster serves everything without it, so the command succeeds also if it lasts. */
  readonly isMinor?: boolean;
}

/** Makes a change, and waits until the members that run have taken it, and serve all that they should. @returns the exit code */
export async function changeCluster(
  context: Context,
  action: ChangeAction,
  input: ChangeInput,
  done: string,
): Promise<number> {
  const before = await callCluster(context, 'show');
  const known = new Set((await verdictOf(context))?.findings.map(kindOf));
  const { version } = await callCluster(context, action, input);
  const change = new ChangeUnderWay(context, { action, input, version, before, known });
  try {
    await change.untilInForce();
  } finally {
    for (const warning of change.warnings) context.terminal.error(`Warning: ${printable(warning)}\n`);
  }
  return report(context, { version }, [done]);
}

interface StoredChange {
  readonly action: ChangeAction;
  readonly input: ChangeInput;
  /** Of the setup that has it. */
  readonly version: number;
  readonly before: Awaited<ReturnType<typeof callCluster<'show'>>>;
  /** The kinds of the findings before it. */
  readonly known: ReadonlySet<string>;
}

class ChangeUnderWay {
  readonly warnings = new Set<string>();
  private readonly context: Context;
  private readonly change: StoredChange;
  /** The names of the members that have not taken it yet, by id. */
  private readonly waiting = new Map<string, string>();
  /** By kind, as first seen. The figures of a failure, such as the free bytes, change without any progress. */
  private readonly failures = new Map<string, string>();
  private readonly areAllUp: boolean;

  constructor(context: Context, change: StoredChange) {
    this.context = context;
    this.change = change;
    const { members } = change.before;
    for (const { id, name, standing } of members)
      if (standing !== undefined) this.waiting.set(id, name || id);
      else this.warnings.add(`${name || id} does not answer. It takes the change when it is back.`);
    this.areAllUp = this.waiting.size === members.length;
  }

  /** @throws CommandFailure */
  async untilInForce(): Promise<void> {
    const seen = new Set<string>();
    let progressMs = 0;
    const isOver = async (waitedMs: () => number): Promise<boolean> => {
      const awaited = (await this.awaitedMembers()) ?? (await this.awaitedHealth());
      if (awaited === undefined) return true;
      const text = printable(awaited.text);
      if (!seen.has(text)) {
        seen.add(text);
        progressMs = waitedMs();
        this.context.terminal.error(`Waiting: ${text}\n`);
      }
      if (waitedMs() - progressMs < STANDSTILL_MS_MAX) return false;
      if (!awaited.isMinor)
        throw new CommandFailure(
          EXIT_FAILED,
          `the change is stored, but makes no progress. ${text} A member restarts only when the others can do without it. \`synod health\` tells what to do`,
        );
      this.warnings.add(`${awaited.text} \`synod health --wait\` goes on waiting for that.`);
      return true;
    };
    await pollUntil(isOver, { everyMs: POLL_MS });
  }

  private async awaitedMembers(): Promise<Lack | undefined> {
    const { context, waiting } = this;
    const { version } = this.change;
    // The only endpoint may be the member that restarts.
    const shown = await callCluster(context, 'show').catch(() => ({ members: [], version }));
    const started = shown.members.flatMap(({ id, name, standing }) =>
      standing !== undefined && standing.version >= version && !standing.isRestarting
        ? { ...standing, id, name }
        : [],
    );
    // This comes first: after a change was taken back, the other members seem to have taken it.
    const failed = started.find(({ failure }) => failure !== undefined);
    if (failed?.takesBack !== undefined && shown.version === version)
      return { text: `${failed.name} takes the change back.` };
    if (failed !== undefined) await this.giveUp(failed);
    for (const { id, name, isBehind, lost, conflicts } of started) {
      if (isBehind || lost?.length || !waiting.delete(id)) continue;
      context.terminal.error(`${name} has taken the change.\n`);
      for (const conflict of conflicts) this.warnings.add(`${name}: ${conflict}`);
    }
    if (waiting.size === 0) return undefined;
    return { text: `The change is not in force at ${listText([...waiting.values()].sort())}.` };
  }

  private async giveUp({ name, failure, takesBack }: ManagedStanding & { name: string }): Promise<never> {
    const {
      action,
      input: { names = [] },
      before,
    } = this.change;
    // A member of an earlier release leaves that to this command.
    if (takesBack === undefined && action === 'set')
      await callCluster(this.context, 'set', {
        names,
        values: names.map((one) => before.settings[one] ?? ''),
      });
    const state =
      action === 'set'
        ? 'The change is taken back'
        : 'The change waits until you mend and restart that member';
    throw new CommandFailure(
      EXIT_FAILED,
      `${name} cannot start with the new settings. ${state}. The cause: ${failure}`,
    );
  }

  private async awaitedHealth(): Promise<Lack | undefined> {
    const verdict = await verdictOf(this.context);
    if (verdict === undefined) return { text: 'No member gives a verdict on the cluster.' };
    const news = verdict.findings.filter((finding) => !this.change.known.has(kindOf(finding)));
    const failure = news.find(({ severity }) => severity === 'failure');
    if (failure !== undefined) {
      const text = this.failures.get(kindOf(failure)) ?? failure.problem;
      this.failures.set(kindOf(failure), text);
      return { text };
    }
    // An absent member lacks its copy of all that is new.
    const lack = news.find(({ severity }) => severity === 'degraded' && this.areAllUp);
    if (lack !== undefined) return { text: lack.problem, isMinor: true };
    for (const { problem, remedy } of news) this.warnings.add(`${problem} ${remedy}`);
    if (verdict.observers !== undefined)
      this.warnings.add(
        'This command does not wait for observers. They take the change within three minutes.',
      );
    return undefined;
  }
}

function verdictOf({ client }: Context) {
  // The only endpoint may be the member that restarts.
  return askHealth(client).catch(() => undefined);
}

/** A finding stays the same while its figures change. The digits in a member's name are no figure. */
function kindOf({ problem }: { readonly problem: string }): string {
  return problem.replace(/(?<![\w-])\d[\d.,]*/g, '');
}
