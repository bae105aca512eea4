/** `synod recover`: goes on without members that are lost for good (docs/operate/recovery.md). */

import { CallFailure } from '@synod/client/call-failure.ts';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import { callOwn } from '@synod/client/own-calls.ts';
import { RPC } from '@synod/client/rpc.ts';
import type { RecoveryProgress } from '@synod/coordination/control/recovery/coordinator.ts';
import {
  type GroupCopy,
  type GroupPlan,
  groupTitle,
  isForced,
  type NamedMember,
  type RecoveryPlan,
  summaryOf,
} from '@synod/coordination/control/recovery/recovery-plan.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { RECOVER_CALLS } from '../../../services/control/declared-calls.ts';
import { type CommandContext, clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, textFlag } from '../../../terminal/commands/flags.ts';
import { checkFormat, columns, report } from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { confirm } from '../confirm.ts';
import { askEach } from '../every-endpoint.ts';

const POLL_MS = 250;
/** How long a member that seems lost gets to answer. */
const PROBE_MS = 5_000;
/** For restarts, which read and apply whole journals. */
const RECOVERY_MS = 600_000;
/** A member that serves opens its groups at once, unless their flags are off. */
const OPENING_MS = 15_000;

type Context = Omit<CommandContext, 'flags'>;

export const recover = clientCommand({
  usage: '[options]',
  description: `For a cluster, or one of its groups, whose majority is lost for good. Start all survivors first, and name every member in --endpoints. The command shows what each survivor has, and asks. Then every group without a quorum goes on from its best copy, and all members that do not answer are removed.`,
  flags: {
    'dry-run': booleanFlag('show the plan, and change nothing'),
    yes: booleanFlag('do not ask'),
    'give-up-groups': textFlag(
      'groups that may begin empty if no survivor has their data, separated by commas',
    ),
  },
  examples: [
    'synod recover --dry-run',
    'synod --endpoints 10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379 recover',
  ],
  async run(context) {
    const { flags, words } = context;
    if (words.length > 0) throw badArguments('recover takes no arguments');
    checkFormat(context);
    const givenUp = flags['give-up-groups'].split(',').filter((name) => name !== '');
    const plan = await callOwn(context.client, RECOVER_CALLS, 'plan', { givenUp });
    const hasWork = plan.groups.some(isForced);
    const obstacles = [...plan.obstacles, ...(hasWork ? await runningElsewhere(context, plan) : [])];
    report(context, { ...plan, obstacles }, describe(context, plan));
    if (obstacles.length > 0)
      throw new CommandFailure(EXIT_FAILED, `nothing was changed. ${obstacles.join('\n')}`);
    if (flags['dry-run']) return EXIT_OK;
    if (hasWork) {
      if (!flags.yes) await confirm(context.terminal, 'Recover?');
      await callOwn(context.client, RECOVER_CALLS, 'carryOut', { givenUp, seen: summaryOf(plan) }).catch(
        (error) => {
          if (!(error instanceof CallFailure && error.status.code === STATUS.unavailable)) throw error;
          throw new CommandFailure(
            EXIT_FAILED,
            `${error.message}. Start all survivors, and run the command again`,
          );
        },
      );
    }
    await untilServed(context, plan.survivors);
    if (hasWork && context.globals['write-out'] !== 'json')
      context.say('Recovered. Take a backup, and add new members with `synod join` or `synod member add`.\n');
    return EXIT_OK;
  },
});

/** The survivors may only be cut off. Asks no address but those that the operator has given. */
async function runningElsewhere({ client }: Context, { survivors }: RecoveryPlan): Promise<string[]> {
  const prober = new EtcdClient({ ...client.options, commandTimeoutMs: PROBE_MS });
  const asked = await askEach(prober, client.options.endpoints, (only) =>
    only.call(RPC.status).then(
      ({ header }) => header?.member_id,
      (error: CallFailure) => {
        // A member that refuses the survivors' password runs too.
        if (error.kind !== 'unauthenticated' || error.status.code !== STATUS.invalidArgument) throw error;
      },
    ),
  );
  return asked.flatMap((one) =>
    one.kind === 'answer' && !survivors.some(({ id }) => id === one.answer)
      ? `The member at ${one.endpoint.text} runs, but the survivors do not reach it. Mend the network, or stop that member.`
      : [],
  );
}

function describe(context: Context, { survivors, lost, reinstated, groups }: RecoveryPlan): string[] {
  const names = (members: readonly NamedMember[]): string =>
    members.map(({ id, name }) => name || id).join(', ');
  const rows = groups.map((one) => [
    one.group.name || '0',
    ...one.copies.map(describeCopy),
    describeOutcome(one, survivors),
  ]);
  const lines = [
    `Survivors: ${names(survivors)}`,
    `Not reached: ${names(lost) || 'none'}`,
    '',
    ...columns(context, ['group', ...survivors.map(({ name }) => name), 'plan'], rows),
    '',
    ...groups.flatMap(({ group, copies }) =>
      copies.flatMap(({ problem }, at) =>
        problem === undefined
          ? []
          : `${survivors[at]?.name} cannot use its copy of ${groupTitle(group)}: ${problem}`,
      ),
    ),
  ];
  if (groups.every(({ outcome }) => outcome === 'kept'))
    return [...lines, 'Nothing to recover: the survivors are a quorum of every group.'];
  if (!groups.some(isForced)) return lines;
  return [
    ...lines,
    ...(reinstated === undefined
      ? []
      : [`${reinstated} was being removed. It stays a member, because the recovery needs it.`]),
    'What may be lost:',
    ...groups.flatMap(({ group, copies, outcome }) => {
      const lastIndex = Math.max(...copies.map(({ position }) => position?.lastIndex ?? 0));
      if (outcome === 'givenUp') return `- everything in ${groupTitle(group)}`;
      return outcome === 'forced'
        ? `- acknowledged writes to ${groupTitle(group)} that reached no survivor, such as all after entry ${lastIndex}`
        : [];
    }),
    '- stored data whose only copies are on the members that are not reached',
    ...(lost.length === 0
      ? []
      : [
          `These members will be removed for good: ${names(lost)}. Make sure that they do not run with their old data.`,
        ]),
  ];
}

function describeCopy({ position, problem }: GroupCopy): string {
  if (problem !== undefined) return 'damaged';
  if (position === undefined) return 'no copy';
  return position.lastIndex === 0 ? 'empty' : `entry ${position.lastIndex}, term ${position.lastEpoch}`;
}

function describeOutcome({ outcome, from }: GroupPlan, survivors: readonly NamedMember[]): string {
  const name = survivors[from]?.name;
  return {
    kept: 'has a quorum',
    forced: `go on from ${name}`,
    founded: `never had data: begin at ${name}`,
    givenUp: `give up: begin empty at ${name}`,
    refused: 'cannot be recovered',
  }[outcome];
}

async function untilServed(context: Context, survivors: readonly NamedMember[]): Promise<void> {
  const endMs = performance.now() + RECOVERY_MS;
  let closedSinceMs = performance.now();
  for (;;) {
    const { busy, down } = await callOwn(context.client, RECOVER_CALLS, 'progress', { survivors }).catch(
      (error): RecoveryProgress => {
        // The member that was asked may be restarting.
        const isPassing =
          error instanceof CallFailure &&
          (error.kind === 'unreachable' || error.status.code === STATUS.unavailable);
        if (!isPassing) throw error;
        return { busy: survivors.map(({ name }) => name), down: [] };
      },
    );
    if (busy.length + down.length === 0) return;
    const awaited = [...busy, ...down.map(groupTitle)].join(', ');
    context.terminal.progress(`Waiting for ${awaited}`);
    if (busy.length > 0 || down.some(({ closedAt }) => closedAt.length === 0))
      closedSinceMs = performance.now();
    if (performance.now() > closedSinceMs + OPENING_MS) {
      const closed = down.map((group) => `${groupTitle(group)} is not open at ${group.closedAt.join(', ')}`);
      throw new CommandFailure(
        EXIT_FAILED,
        `${closed.join('; ')}. Restart each of these members with the --listen-…-urls flag of its group. Then run synod recover again`,
      );
    }
    if (performance.now() > endMs)
      throw new CommandFailure(
        EXIT_FAILED,
        `still waiting for ${awaited}. See the survivors' logs, and run synod recover again`,
      );
    await sleep(POLL_MS);
  }
}
