/** `synod init --restore`: fills the data directory from a backup, and finds the setup and the protocol that the new cluster goes on with. */

import type { ProtocolName } from '@synod/consensus';
import { type ClusterSetup, setupIn } from '@synod/coordination/setup/setup-module.ts';
import { passphrasesIn } from '../../base/flags/passphrase-file.ts';
import { CAPABILITIES } from '../../capabilities/list.ts';
import type { MemberConfig } from '../../host/member-config.ts';
import { Values } from '../../member/config/values.ts';
import { canOpen } from '../../member/managed/authority.ts';
import { switched } from '../../member/managed/cluster-settings.ts';
import { restoreCluster } from '../../member/restore-cluster.ts';
import { openBackend } from '../../member/storage.ts';
import { BackupRepository } from '../../services/backup/repository/repository.ts';
import { openTarget } from '../../services/backup/targets/open-target.ts';
import { noteOrigin } from '../../services/undo/backup-places.ts';
import { backupToRestore, progressOn, warnOfGaps } from '../client/backup/backup-command.ts';
import type { ManagedLine } from './managed-line.ts';

/** Clients may have seen revisions from after the backup. None of those is used again. */
const REVISION_CHANGE = { bump: 1_000_000_000, marksCompacted: true };

/** `fresh` stands in for what the backup lacks, or the passphrases cannot open. @throws BackupProblem, ConfigFailure, StartFailure */
export async function restoreSetup(
  { options, flags, sources }: ManagedLine,
  { dataDirectory, journalDirectory, protocol: given, clusterId, founders }: MemberConfig,
  { fresh, passphrases }: { readonly fresh: ClusterSetup; readonly passphrases: readonly string[] },
): Promise<{ setup: ClusterSetup; consensus: ProtocolName }> {
  const terminal = {
    error: (text: string) => void process.stderr.write(text),
    progress: (text: string) => void process.stderr.write(`${text}\r`),
  };
  const keyFile = new Values(flags).of('backup-key-file');
  const isClusterKey = keyFile.text === 'cluster.key' && passphrases.length > 0;
  const keys = [...passphrases, ...(isClusterKey ? [] : passphrasesIn(keyFile, sources))];
  const repository = await BackupRepository.open(openTarget(options['restore']!, sources.environment), keys, {
    mayBePlain: true,
    keyFlag: '--cluster-key',
  });
  const manifest = await backupToRestore(repository, options['backup'] ?? '', terminal);
  const protocol = flags.has('consensus') ? given : (manifest.consensus ?? given);
  const interruption = new AbortController();
  const interrupt = (): void => interruption.abort();
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  const { parts, leftOut } = await restoreCluster({
    capabilities: CAPABILITIES,
    ...{ dataDirectory, journalDirectory, protocol, repository, manifest },
    cluster: { clusterId, founders, self: founders[0]! },
    choice: options,
    change: REVISION_CHANGE,
    progress: progressOn(terminal),
    interrupted: interruption.signal,
  });
  process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  warnOfGaps(terminal, manifest);
  terminal.error(`Restored backup ${manifest.id}. The cluster runs ${protocol}.\n`);
  if (leftOut.length > 0) terminal.error(`Left out: ${leftOut.join(', ')}.\n`);
  // Nothing in a copy leads to the original's backups.
  if (!('as-copy' in options))
    noteOrigin(dataDirectory, repository, manifest, options['restore-key'] ?? keyFile.text);
  const backend = openBackend({ directory: dataDirectory }, () => {});
  const stored = setupIn(backend);
  await backend.close();
  const isOpened = stored !== undefined && canOpen(stored.clients, passphrases);
  if (stored !== undefined && !isOpened)
    terminal.error(
      'Warning: without the lost cluster’s key in --cluster-key, its authorities and access keys cannot be used. All applications and agents need new credentials.\n',
    );
  const withData = CAPABILITIES.map(({ name }) => name).filter((name) =>
    parts.some(({ capability }) => capability === name),
  );
  // A restore for practice must not put the newest backups into the target of a cluster that still runs.
  const { 'backup-target': _, ...settings } =
    stored?.settings ?? switched(CAPABILITIES, fresh.settings, withData, true);
  const version = (stored?.version ?? 0) + 1;
  return { setup: { ...(isOpened ? stored : fresh), version, settings }, consensus: protocol };
}
