/** `synod group list|set` and `synod member drain`. */

import { CallFailure } from '@synod/client/call-failure.ts';
import { type GroupList, groupStateText, type ListedHost } from '@synod/dashboard/glance/group-list.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import { GROUP_CALLS } from '../../../services/control/declared-calls.ts';
import { type CommandContext, clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, textFlag } from '../../../terminal/commands/flags.ts';
import {
  callService,
  columns,
  firstWord,
  type OwnContext,
  report,
} from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../../terminal/process/exit-codes.ts';
import { printable } from '../../../terminal/process/help-layout.ts';
import { askHealth } from '../ask-health.ts';

const POLL_MS = 500;
/** A group that has no leader for this long lacks a majority. */
const LEADERLESS_MS_MAX = 90_000;
/** A wait outlasts these, because the moves go on while members restart. */
const PASSING: readonly number[] = [STATUS.unavailable, STATUS.deadlineExceeded];
const ROLE_TEXTS = { taker: '', drained: 'drained', removed: 'removed', other: 'takes no copies' } as const;

export const groupList = clientCommand({
  usage: '[options]',
  description: 'Shows the hosts and the leader of each group, why it is there, and what moves next.',
  flags: { wait: booleanFlag('first wait until nothing is left to move, and every group has a leader') },
  examples: ['synod group list', 'synod group list --wait -w json'],
  async run(context) {
    firstWord(context, 'no argument', { min: 0, max: 0 });
    const { wait } = context.flags;
    const list = await listWhen(context, wait ? settling(context) : () => undefined);
    for (const { name, isUp, role } of wait ? list.members : [])
      if (role === 'other' || (!isUp && role === 'taker'))
        context.terminal.error(
          `Warning: ${printable(name)} ${isUp ? 'is a learner' : 'is down'}, so no group has moved there.\n`,
        );
    // A member that has its groups may still fetch files, or build its database. A member without a verdict tells nothing.
    const verdict = wait ? await askHealth(context.client).catch(() => undefined) : undefined;
    const lack = verdict?.findings.find(({ severity }) => severity !== 'warning');
    if (lack !== undefined)
      context.terminal.error(
        `Warning: ${printable(lack.problem)} \`synod health --wait\` waits for that too.\n`,
      );
    return report(context, list, linesOf(context, list));
  },
});

export const groupSet = clientCommand({
  usage: '<group> --copies 3|5|default',
  description: 'By default a group has five copies in a cluster of five or more voters, and otherwise three.',
  flags: { copies: textFlag('how many members have a copy', { choices: ['3', '5', 'default'] }) },
  examples: ['synod group set queues-1 --copies 3'],
  async run(context) {
    const name = firstWord(context, 'the name of a group');
    const { copies } = context.flags;
    if (copies === '') throw badArguments('give --copies 3, 5 or default');
    const list = await callService(context, GROUP_CALLS, 'set', {
      name,
      copies: Number(copies) || 0,
    });
    const group = list.groups.find((one) => one.name === name);
    return report(context, list, [
      `Group ${name} gets ${group?.copies} copies. \`synod group list --wait\` waits for the moves.`,
    ]);
  },
});

export const memberDrain = clientCommand({
  usage: '<member> [options]',
  description:
    '<member> is a name or an ID. It hands over its copies of groups, and all other data and roles that it can. It goes on taking requests, and stays in the groups that are on every member. An interrupted command leaves the drain running.',
  flags: {
    'no-wait': booleanFlag('do not wait until the member is empty'),
    undo: booleanFlag('let the member take copies again'),
  },
  examples: ['synod member drain m4', 'synod member drain m4 --undo'],
  async run(context) {
    const member = firstWord(context, 'the name or ID of a member');
    const { undo, 'no-wait': isQuick } = context.flags;
    const hostIn = ({ members }: GroupList): ListedHost | undefined =>
      members.find(
        ({ id, name, role }) => role !== 'removed' && (name === member || id === member.padStart(16, '0')),
      );
    const begun = await callService(context, GROUP_CALLS, 'drain', { member, undo });
    const { id, name } = hostIn(begun) ?? { id: '', name: member };
    if (undo || isQuick)
      return report(context, begun, [
        printable(
          undo
            ? `${name} takes copies again.`
            : `${name} is being drained. \`synod group list\` shows the moves.`,
        ),
      ]);
    const list = await listWhen(context, (now) => {
      const { role, copies = 0, remains = [] } = now.members.find((one) => one.id === id) ?? {};
      if (role === 'taker') throw new CommandFailure(EXIT_FAILED, `the drain of ${name} was undone`);
      return copies === 0 && remains.length === 0 ? undefined : (movesText(now) ?? 'the next move');
    });
    return report(context, list, [
      printable(`${name} is drained. To take it out of the cluster, run \`synod member remove ${id}\`.`),
    ]);
  },
});

function movesText({ groups, next }: GroupList): string | undefined {
  const moving = groups.find(({ move }) => move !== undefined);
  return moving === undefined ? next : `${moving.name} ${groupStateText(moving)}`;
}

/** For `listWhen`: waits for the moves, and then for the leaders. */
function settling(context: OwnContext): (list: GroupList) => Promise<string | undefined> {
  let lastLedMs = performance.now();
  return async (list) => {
    const moves = movesText(list);
    const leaderless = moves === undefined ? await leaderlessGroup(context, list) : undefined;
    if (leaderless === undefined) {
      lastLedMs = performance.now();
      return moves;
    }
    const text = `group ${leaderless} has no leader`;
    if (performance.now() - lastLedMs < LEADERLESS_MS_MAX) return text;
    throw new CommandFailure(EXIT_FAILED, `${printable(text)}. \`synod health\` tells what to do`);
  };
}

/** A group whose capability is off everywhere gets no leader. The verdict leaves such a group out. */
async function leaderlessGroup({ client }: OwnContext, { groups }: GroupList): Promise<string | undefined> {
  const leaderless = groups.filter(({ leader }) => leader === undefined);
  if (leaderless.length === 0) return undefined;
  const used = (await askHealth(client))?.groups ?? [];
  return leaderless.find(({ name }) => used.some((one) => one.name === name))?.name;
}

/** Says on standard error what it waits for, whenever that changes. @param awaitedIn gives undefined at the end */
async function listWhen(
  context: OwnContext & Pick<CommandContext, 'terminal'>,
  awaitedIn: (list: GroupList) => string | undefined | Promise<string | undefined>,
): Promise<GroupList> {
  const { terminal } = context;
  let told: string | undefined;
  const look = async () => {
    let reason: string | undefined;
    try {
      const list = await callService(context, GROUP_CALLS, 'list', {});
      reason = await awaitedIn(list);
      if (reason === undefined) return list;
    } catch (error) {
      if (told === undefined || !(error instanceof CallFailure && PASSING.includes(error.status.code)))
        throw error;
      reason = error.message;
    }
    if (reason !== told) terminal.error(`Waiting: ${printable(reason)}\n`);
    told = reason;
    return undefined;
  };
  const list = await pollUntil(look, { everyMs: POLL_MS, signal: terminal.interrupted });
  if (list !== undefined) return list;
  throw new CommandFailure(EXIT_FAILED, 'interrupted. The moves go on: see `synod group list`');
}

function linesOf(context: OwnContext, { groups, members, next }: GroupList): string[] {
  const table = (titles: string[], rows: string[][]) =>
    columns(
      context,
      titles,
      rows.map((row) => row.map(printable)),
    );
  const stateOf = ({ isUp, role }: ListedHost) =>
    [isUp ? '' : 'down', ROLE_TEXTS[role]].filter(Boolean).join(', ');
  return [
    ...table(
      ['Group', 'Copies', 'Hosts', 'Leader', 'Why'],
      groups.map((group) => [
        group.name,
        `${group.copies ?? 'all'}`,
        group.hosts.join(' '),
        group.leader ?? 'none',
        groupStateText(group),
      ]),
    ),
    '',
    ...table(
      ['Member', 'Zone', 'Copies', 'Leads', 'State'],
      members.map((one) => [one.name, one.zone ?? '-', `${one.copies}`, `${one.leads}`, stateOf(one)]),
    ),
    ...(next === undefined ? [] : ['', printable(`Next: ${next}`)]),
  ];
}
