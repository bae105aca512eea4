/** `synod upgrade status` and `synod upgrade finish`. */
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import {
  awaitedText,
  releaseOfVersion,
  releaseSentences,
  versionOfRelease,
  wayBackSentences,
} from '@synod/dashboard/glance/upgrade.ts';
import type { HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { listText } from '@synod/dashboard/text/quantities.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import { releaseVersion } from '../../base/release/release-version.ts';
import { UPGRADE_CALLS } from '../../services/control/upgrade-calls.ts';
import { clientCommand } from '../../terminal/commands/client-command.ts';
import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { callService, checkFormat, firstWord, report } from '../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../terminal/process/exit-codes.ts';
import { printable } from '../../terminal/process/help-layout.ts';
import { SLOW_NETWORK_GRACE_MS, seesLeader } from '../client/ask-health.ts';
import { needHealth } from './upgraded-member.ts';

const NO_WORDS = { min: 0, max: 0 };
const POLL_MS = 300;
/** A new leader first waits for the observers' reports. */
const RISE_MS_MAX = 60_000;
const NOT_BEGUN = `No member runs release ${releaseVersion()}. Run \`synod upgrade apply\` on each machine`;

export const upgradeStatus = clientCommand({
  usage: '',
  description: 'It also says whether there is a way back, and what waits for `synod upgrade finish`.',
  flags: {},
  examples: ['synod upgrade status', 'synod upgrade status -w json'],
  graceMs: SLOW_NETWORK_GRACE_MS,
  async run(context) {
    firstWord(context, 'no argument', NO_WORDS);
    checkFormat(context);
    const verdict = await askUpgrade(context.client);
    const members = verdict.members?.map(({ name, release }) => ({ name, release })) ?? [];
    const silent = members.flatMap(({ name, release }) => (release === undefined ? name : []));
    const lines = [
      ...releaseSentences(verdict),
      ...(silent.length > 0
        ? [`The release of ${listText(silent)} is not known: see \`synod health\`.`]
        : []),
      ...stateSentences(verdict),
    ];
    return report(context, { ...verdict.upgrade, members }, lines.map(printable));
  },
});

export const upgradeFinish = clientCommand({
  usage: '',
  description:
    'Raises the cluster version. Afterwards the earlier release cannot use the data or new backups. All members must run.',
  flags: {},
  examples: ['synod upgrade finish'],
  graceMs: SLOW_NETWORK_GRACE_MS,
  async run(context) {
    firstWord(context, 'no argument', NO_WORDS);
    checkFormat(context);
    const finish = async () => {
      const verdict = await askUpgrade(context.client);
      const { upgrade } = verdict;
      if (upgrade === undefined) throw new CommandFailure(EXIT_FAILED, NOT_BEGUN);
      if (!upgrade.hasWayBack) return report(context, upgrade, stateSentences(verdict));
      if (upgrade.awaited.length > 0)
        throw new CommandFailure(
          EXIT_FAILED,
          `the upgrade can finish when ${printable(awaitedText(upgrade))}. Start what is down, run \`synod upgrade apply\` there, or remove a lost member`,
        );
      await callService(context, UPGRADE_CALLS, 'finish', {});
      return undefined;
    };
    const code = await pollUntil(finish, { everyMs: POLL_MS, timeoutMs: RISE_MS_MAX });
    if (code !== undefined) return code;
    throw new CommandFailure(EXIT_FAILED, 'the cluster version has not risen: see `synod health`');
  },
});

/** Prefers the answer of a member that knows of trials. */
function askUpgrade(client: EtcdClient): Promise<HealthVerdict> {
  return needHealth(client, [], (verdict) => seesLeader(verdict) && verdict?.upgrade !== undefined);
}

export function stateSentences({ upgrade }: HealthVerdict): string[] {
  if (upgrade === undefined) return [`${NOT_BEGUN}.`];
  if (upgrade.hasWayBack) return wayBackSentences(upgrade);
  const { clusterVersion } = upgrade;
  return [
    `The cluster version is ${clusterVersion}. There is no way back to a release before ${releaseOfVersion(clusterVersion)}.`,
    ...(clusterVersion < versionOfRelease(releaseVersion()) ? [`${NOT_BEGUN}.`] : []),
  ];
}
