/** `synod init --restore`: fills the data directory from a backup, and finds the setup and the protocol that the new cluster goes on with. */

import type { ProtocolName } from '@synod/consensus';
import { type ClusterSettings, type ClusterSetup, setupIn } from '@synod/coordination/setup/setup-module.ts';
import { passphrasesIn } from '../../base/flags/passphrase-file.ts';
import { CAPABILITIES } from '../../capabilities/list.ts';
import type { MemberConfig } from '../../host/member-config.ts';
import { Values } from '../../member/config/values.ts';
import { canOpen } from '../../member/managed/authority.ts';
import { switched } from '../../member/managed/cluster-settings.ts';
import type { MemberHome } from '../../member/managed/member-home.ts';
import { restoreCluster } from '../../member/restore-cluster.ts';
import { openBackend } from '../../member/storage.ts';
import { BackupProblem } from '../../services/backup/backup-problem.ts';
import { BackupRepository } from '../../services/backup/repository/repository.ts';
import { openTarget } from '../../services/backup/targets/open-target.ts';
import { noteOrigin } from '../../services/undo/backup-places.ts';
import { backupToRestore, progressOn, warnOfGaps } from '../client/backup/backup-command.ts';
import { AS_COPY } from './managed-help.ts';
import type { ManagedLine } from './managed-line.ts';

/** Clients may have seen revisions from after the backup. None of those is used again. */
const REVISION_CHANGE = { bump: 1_000_000_000, marksCompacted: true };

const COPY_NOTE =
  'This copy has its own CA, keys and passwords. Its users keep their roles, and need new credentials. It is isolated: it takes no scheduled backups, and runs no health checks and no cron jobs.';
const SHARED_NOTE =
  'This cluster shares the original’s secrets, so its credentials also open the original. If that still runs, delete this cluster and restore with --as-copy. If the original’s disks were in other hands, run `synod secrets rotate --now`.';
const LOST_KEY_NOTE =
  'Warning: without the lost cluster’s key in --cluster-key, its authorities and access keys cannot be used. All applications and agents need new credentials.';
const SHARED_PASSWORDS_NOTE =
  'This cluster shares the original’s passwords and tokens. If the original still runs, delete this cluster and restore with --as-copy.';
const CERTIFICATE_NOTE =
  'No backup has your own certificate. If the original served one, start this member again with --cert-file and --key-file.';

/**
 * @param home the founder's. Its setup stands in for what the backup lacks, or its key cannot open.
 * @param given the lines of `--cluster-key`
 * @throws BackupProblem, ConfigFailure, StartFailure
 */
export async function restoreSetup(
  { options, flags, sources, isOfSet }: ManagedLine,
  { dataDirectory, journalDirectory, protocol: ofFlags, clusterId, founders }: MemberConfig,
  { record: { setup: fresh }, passphrases }: MemberHome,
  given: readonly string[],
): Promise<{ setup: ClusterSetup; consensus: ProtocolName }> {
  const terminal = {
    error: (text: string) => void process.stderr.write(text),
    progress: (text: string) => void process.stderr.write(`${text}\r`),
  };
  const keyFile = new Values(flags).of('backup-key-file');
  const isClusterKey = keyFile.text === 'cluster.key' && given.length > 0;
  const keyFiles = [
    { text: options['restore-key'] ?? '', origin: '--restore-key' },
    ...(isClusterKey ? [] : [keyFile]),
  ];
  const isCopy = AS_COPY in options;
  // A copy in a set keeps its --cluster-key, so that key must not open the original's backups.
  const hasOwnKey = isCopy && isOfSet;
  const keys = [...(hasOwnKey ? [] : given), ...keyFiles.flatMap((file) => passphrasesIn(file, sources))];
  const repository = await BackupRepository.open(openTarget(options['restore']!, sources.environment), keys, {
    mayBePlain: true,
    keyFlag: hasOwnKey ? '--restore-key' : '--cluster-key',
  });
  const manifest = await backupToRestore(repository, options['backup'] ?? '', terminal);
  const protocol = flags.has('consensus') ? ofFlags : (manifest.consensus ?? ofFlags);
  const interruption = new AbortController();
  const interrupt = (): void => interruption.abort();
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  let original: ClusterSetup | undefined;
  const sawSetup = (setup: ClusterSetup): void => {
    original = setup;
    if (canOpen(setup.clients, passphrases))
      throw new BackupProblem(
        'a copy needs a key of its own, and this set has the original’s cluster.key. Give it a new one, made by `openssl rand -hex 32`. In the chart, remove existingSecret or delete the Secret NAME-key',
      );
  };
  const { parts, leftOut, notes } = await restoreCluster({
    capabilities: CAPABILITIES,
    ...{ dataDirectory, journalDirectory, protocol, repository, manifest },
    cluster: { clusterId, founders, self: founders[0]! },
    choice: options,
    copy: isCopy ? { sawSetup } : undefined,
    change: REVISION_CHANGE,
    progress: progressOn(terminal),
    interrupted: interruption.signal,
  });
  process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  warnOfGaps(terminal, manifest);
  terminal.error(`Restored backup ${manifest.id}. The cluster runs ${protocol}.\n`);
  if (leftOut.length > 0) terminal.error(`Left out: ${leftOut.join(', ')}.\n`);
  // Nothing in a copy leads to the original's backups.
  if (!isCopy) noteOrigin(dataDirectory, repository, manifest, options['restore-key'] ?? keyFile.text);
  const backend = openBackend({ directory: dataDirectory }, () => {});
  const stored = setupIn(backend);
  await backend.close();
  const isOpened = stored !== undefined && canOpen(stored.clients, passphrases);
  const ofSecrets = isCopy ? [COPY_NOTE] : isOpened ? [SHARED_NOTE] : [SHARED_PASSWORDS_NOTE];
  if (stored !== undefined && !isOpened) ofSecrets.push(LOST_KEY_NOTE);
  // A copy serves no public name, and a set keeps its flags.
  if (stored !== undefined && !isCopy && !isOfSet && !flags.has('cert-file'))
    ofSecrets.push(CERTIFICATE_NOTE);
  for (const note of [...notes, ...ofSecrets]) terminal.error(`${note}\n`);
  const withData = CAPABILITIES.map(({ name }) => name).filter((name) =>
    parts.some(({ capability }) => capability === name),
  );
  // A restore for practice must not put the newest backups into the target of a cluster that still runs.
  const { 'backup-target': _, ...settings } =
    (stored ?? original)?.settings ?? switched(CAPABILITIES, fresh.settings, withData, true);
  const version = (stored?.version ?? 0) + 1;
  const setup = { ...(isOpened ? stored : fresh), version, settings: isCopy ? ofCopy(settings) : settings };
  return { setup, consensus: protocol };
}

/** Without the original's files, which may be on this machine. */
function ofCopy({
  'backup-key-file': _key,
  'audit-log': _log,
  ...settings
}: ClusterSettings): ClusterSettings {
  return { ...settings, isolated: 'true' };
}
