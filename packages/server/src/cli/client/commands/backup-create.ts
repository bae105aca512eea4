/** `synod backup create`: takes a backup of everything from a running member. */

import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { CallFailure } from '@synod/client/call-failure.ts';
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import { callOwn } from '@synod/client/own-calls.ts';
import { RPC } from '@synod/client/rpc.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { sizeText } from '../../../base/values/sizes.ts';
import { BackupProblem, OWN_STORE_PROBLEM } from '../../../services/backup/backup-problem.ts';
import { actionsOver, type BackupActions } from '../../../services/backup/repository/backup-feed.ts';
import { createBackup } from '../../../services/backup/repository/create-backup.ts';
import { leadsToOwnStore } from '../../../services/backup/repository/open-repository.ts';
import { pruneAfter } from '../../../services/backup/repository/prune.ts';
import { BACKUP_CALLS } from '../../../services/backup/taking/declared-calls.ts';
import { DirectoryTarget } from '../../../services/backup/targets/directory-target.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag } from '../../../terminal/commands/flags.ts';
import { report } from '../../../terminal/commands/own-commands.ts';
import { KEY_FLAG, warnOfGaps, withRepository } from '../backup/backup-command.ts';
import { KEEP_FLAG, prunedLines, retentionOf } from './backup.ts';

/** A member may wait for its groups, and then ask the other members. */
const WAIT_MS = 180_000;

export const backupCreate = clientCommand({
  usage: '<target> [options]',
  description: `Saves everything that the cluster has, in all of its groups. The target is a directory or s3://BUCKET/PREFIX. Only what the
target lacks is written. A member without a quorum gives what it has.`,
  flags: {
    ...KEY_FLAG,
    ...KEEP_FLAG,
    'allow-incomplete': booleanFlag('save the rest if no running member has some of the data'),
  },
  places: ['file'],
  examples: [
    'synod backup create /mnt/backups',
    'synod backup create s3://backups/synod --backup-key-file backup.key --keep daily=7,weekly=4',
  ],
  run(context) {
    const { flags, terminal } = context;
    const retention = retentionOf(flags.keep);
    if (/^s3:/i.test(context.words[0] ?? '') && leadsToOwnStore(context))
      throw badArguments(OWN_STORE_PROBLEM);
    return withRepository(context, { creates: true }, async (repository, progress) => {
      const client = await bestMember(context.client);
      try {
        const member = actionsAt(client, terminal.interrupted);
        const summary = await createBackup({
          repository,
          member,
          isScheduled: false,
          allowsGaps: flags['allow-incomplete'],
          temporaryDirectory: tmpdir(),
          progress: ({ share, doing, bytes, writtenBytes }) =>
            progress(share, `${doing}, ${sizeText(bytes)} so far, ${sizeText(writtenBytes)} written`),
          warn: (text) => terminal.error(`Warning: ${text}.\n`),
          interrupted: terminal.interrupted,
        });
        const { address } = repository.target;
        const target = repository.target instanceof DirectoryTarget ? resolve(address) : address;
        const warn = (what: string) => (error: Error) =>
          void terminal.error(`Warning: ${what}: ${error.message}\n`);
        await member.record({ summary, target }).catch(warn('the cluster has not heard of the backup'));
        const pruned = await pruneAfter(repository, summary, retention).catch(
          warn('old backups were not removed'),
        );
        warnOfGaps(terminal, summary);
        const { id, bytes, writtenBytes } = summary;
        return report(context, { ...summary, pruned }, [
          `Backup ${id} is in ${address}: ${sizeText(bytes)} of data, ${sizeText(writtenBytes)} written`,
          ...(pruned && (pruned.removed.length > 0 || (retention && pruned.hindrance))
            ? prunedLines(pruned)
            : []),
        ]);
      } catch (error) {
        throw terminal.interrupted.aborted ? new BackupProblem('interrupted') : error;
      } finally {
        client.close();
      }
    });
  },
});

/** A client of one member: the first that knows a leader, or else the first that answers. */
async function bestMember(client: EtcdClient): Promise<EtcdClient> {
  const clients = client.options.endpoints.map((endpoint) => client.only(endpoint));
  let chosen = clients[0]!;
  if (clients.length > 1) {
    const answers = clients.map(async (one) => ({ one, ...(await one.call(RPC.status)) }));
    const led = answers.map(async (answer) => ((await answer).leader ? answer : Promise.reject()));
    // If none answers, the backup fails at the first endpoint, and says why.
    const best = await Promise.any(led).catch(() => Promise.any(answers).catch(() => undefined));
    chosen = best?.one ?? chosen;
  }
  for (const other of clients) if (other !== chosen) other.close();
  return chosen;
}

function actionsAt(client: EtcdClient, interrupted: AbortSignal): BackupActions {
  return actionsOver(async (action, input) => {
    const waits = ['prepare', 'begin', 'next'].includes(action);
    try {
      const options = waits ? { waitMs: WAIT_MS, signal: interrupted } : {};
      return await callOwn(client, BACKUP_CALLS, action, input as never, options);
    } catch (error) {
      if (!(error instanceof CallFailure)) throw error;
      if (error.status.code === STATUS.unimplemented)
        throw new BackupProblem('the member runs a release without backups. Upgrade it, or ask another one');
      throw error.status.code === STATUS.failedPrecondition ? new BackupProblem(error.status.text) : error;
    }
  });
}
