/** `synod health`. */

import { addAbortListener } from 'node:events';
import { CallFailure } from '@synod/client/call-failure.ts';
import { leaderReasons, networkFigures } from '@synod/dashboard/glance/network-figures.ts';
import { releaseSentences, wayBackSentences } from '@synod/dashboard/glance/upgrade.ts';
import type { HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { counted, countText, durationText, listText, UNKNOWN } from '@synod/dashboard/text/quantities.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import { type CommandContext, clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, durationFlag, textFlag } from '../../../terminal/commands/flags.ts';
import {
  checkFormat,
  columns,
  firstWord,
  type OwnContext,
  report,
} from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { printable } from '../../../terminal/process/help-layout.ts';
import { askHealth, SLOW_NETWORK_GRACE_MS } from '../ask-health.ts';
import { observerLines } from '../observer-lines.ts';

const PAUSE_MS = 1_000;
/** `--wait` outlasts these, because members restart meanwhile. */
const PASSING: readonly number[] = [STATUS.unavailable, STATUS.deadlineExceeded];

export const health = clientCommand({
  usage: '[options]',
  description:
    'The exit code is 0 if everything is served with all its copies. With --without it is 0 if everything would still be served.',
  flags: {
    without: textFlag('ask whether these members or observers may be stopped or destroyed', { isList: true }),
    wait: booleanFlag('ask again until the exit code is 0'),
    'wait-timeout': durationFlag('give up waiting after this time; 0: never', { default: 0 }),
  },
  examples: ['synod health', 'synod health --without m2 --wait && ssh m2 reboot', 'synod health -w json'],
  graceMs: SLOW_NETWORK_GRACE_MS,
  async run(context) {
    const { flags } = context;
    firstWord(context, 'no argument; name members with --without', { min: 0, max: 0 });
    checkFormat(context);
    if (flags['wait-timeout'] !== 0 && !flags.wait) throw badArguments('--wait-timeout needs --wait');
    const without = flags.without === '' ? [] : flags.without.split(',').map((name) => name.trim());
    const verdict = flags.wait
      ? await awaited(context, without, flags['wait-timeout'] || Number.POSITIVE_INFINITY)
      : await asked(context, without);
    report(context, verdict, linesOf(context, verdict).map(printable));
    return verdict.isOk ? EXIT_OK : EXIT_FAILED;
  },
});

type HealthContext = Pick<CommandContext, 'client' | 'terminal'>;

async function asked(
  { client, terminal }: HealthContext,
  without: readonly string[],
): Promise<HealthVerdict> {
  const { promise: interruption, reject } = Promise.withResolvers<never>();
  // The signal cancels the call, but not the signing in before it.
  const listener = addAbortListener(terminal.interrupted, () =>
    reject(new CommandFailure(EXIT_FAILED, 'interrupted')),
  );
  const verdict = await Promise.race([
    askHealth(client, { without, triesWrites: true }, terminal.interrupted),
    interruption,
  ]).finally(() => listener[Symbol.dispose]());
  if (verdict !== undefined) return verdict;
  throw new CommandFailure(
    EXIT_FAILED,
    'no member that answers runs a release with `synod health`. Until one does, use `synod endpoint health --cluster` and `synod files health`',
  );
}

/** Says on standard error what it waits for, whenever that changes. */
async function awaited(
  context: HealthContext,
  without: readonly string[],
  timeoutMs: number,
): Promise<HealthVerdict> {
  const { terminal } = context;
  let told = '';
  const look = async (waitedMs: () => number) => {
    const isOver = (): boolean => waitedMs() >= timeoutMs || terminal.interrupted.aborted;
    let reason: string;
    try {
      const verdict = await asked(context, without);
      if (verdict.isOk || isOver()) return verdict;
      reason = verdict.findings[0]!.problem;
    } catch (error) {
      // A member of an older release answers while the first one of this release starts.
      const mayPass =
        error instanceof CallFailure ? PASSING.includes(error.status.code) : error instanceof CommandFailure;
      if (!mayPass || isOver()) throw error;
      reason = (error as Error).message;
    }
    if (reason !== told) terminal.error(`Waiting: ${printable(reason)}\n`);
    told = reason;
    return undefined;
  };
  return await pollUntil(look, { everyMs: PAUSE_MS });
}

function linesOf(context: OwnContext, verdict: HealthVerdict): string[] {
  const rows = verdict.groups.map(({ name, leader = 'none', voting, voterCount, lag }) => [
    name,
    leader,
    `${voting.length} of ${voterCount}: ${voting.join(' ')}`,
    countText(Math.max(0, ...Object.values(lag))),
  ]);
  const layOut = (titles: string[], cells: string[][]) =>
    columns(context, titles, cells).flatMap((text) => text.split('\n'));
  return [
    headline(verdict),
    ...(verdict.backupAgeSeconds === undefined
      ? []
      : [`The last backup is ${durationText(verdict.backupAgeSeconds)} old.`]),
    ...(verdict.verifiedBackupAgeSeconds === undefined
      ? []
      : [`The last verified backup is ${durationText(verdict.verifiedBackupAgeSeconds)} old.`]),
    ...(verdict.rehearsal === undefined
      ? []
      : [
          `The last rehearsal was ${durationText(verdict.rehearsal.ageSeconds)} ago. Its restore took ${durationText(verdict.rehearsal.tookSeconds)}.`,
        ]),
    ...verdict.findings.flatMap(({ severity, problem, remedy }) => [
      '',
      `${severity}: ${problem}`,
      `  ${remedy}`,
    ]),
    ...(rows.length === 0 ? [] : ['', ...layOut(['Group', 'Leader', 'Voting', 'Lag'], rows)]),
    ...releaseLines(verdict),
    ...spareLines(verdict),
    ...networkLines(context, verdict),
    ...observerLines(verdict.observers, layOut),
  ];
}

function releaseLines(verdict: HealthVerdict): string[] {
  const lines = [...releaseSentences(verdict), ...wayBackSentences(verdict.upgrade)];
  return lines.length === 0 ? [] : ['', ...lines];
}

function spareLines({ members = [] }: HealthVerdict): string[] {
  const lines = members.flatMap(({ name, spareVotesIn: groups }) =>
    groups === undefined
      ? []
      : `${name} is a spare, and votes in ${groups.length === 0 ? 'no group' : listText(groups)}.`,
  );
  return lines.length === 0 ? [] : ['', ...lines];
}

function networkLines(context: OwnContext, verdict: HealthVerdict): string[] {
  const { members = [] } = verdict;
  if (members.length < 2) return [];
  const figures = networkFigures(members);
  // A table takes only ASCII.
  const rows = members.map((member) => [
    member.name,
    ...figures.map(([, text]) => text(member).replace(UNKNOWN, '-')),
  ]);
  const table = columns(context, ['Member', ...figures.map(([title]) => title)], rows);
  const reasons = leaderReasons(verdict);
  return ['', ...table.flatMap((text) => text.split('\n')), ...(reasons.length > 0 ? ['', ...reasons] : [])];
}

function headline({ isOk, without, findings, spare, caveats = [], fullNamespaces }: HealthVerdict): string {
  if (without.length > 0)
    return isOk
      ? `Yes: everything would still be served without ${listText(without)}.`
      : `No: not everything would be served without ${listText(without)}.`;
  if (!isOk)
    return findings[0]?.severity === 'failure'
      ? 'Failing: not everything is served.'
      : 'Degraded: everything is served, but a copy or a vote is missing.';
  const margin =
    spare > 0 ? `It survives the loss of ${counted(spare, 'member')}.` : 'It stops if a voting member fails.';
  const state = fullNamespaces ? 'has all its copies' : 'serves everything with all its copies';
  return [`Healthy: the cluster ${state}.`, margin, ...caveats].join(' ');
}
