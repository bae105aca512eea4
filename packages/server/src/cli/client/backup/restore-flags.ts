/** The flags of the commands that restore, which describe a member of the new cluster. */
import { resolve } from 'node:path';
import { urlsOf } from '../../../base/flags/flag-values.ts';
import { FLAGS } from '../../../member/config/flags.ts';
import { foundedCluster } from '../../../member/config/initial-cluster.ts';
import type { RestoredMember } from '../../../member/restore-backup.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, type FlagValues, numberFlag, textFlag } from '../../../terminal/commands/flags.ts';

const PROTOCOLS = ['raft', 'paxos'] as const;

const text = (name: 'name' | 'initial-cluster' | 'initial-cluster-token' | 'initial-advertise-peer-urls') =>
  textFlag(FLAGS[name].help, { default: FLAGS[name].default });

export const RESTORE_FLAGS = {
  'data-dir': textFlag('data directory to create; empty: NAME.etcd'),
  'wal-dir': textFlag('journal directory to create; empty: inside the data directory'),
  name: text('name'),
  'initial-cluster': text('initial-cluster'),
  'initial-cluster-token': text('initial-cluster-token'),
  'initial-advertise-peer-urls': text('initial-advertise-peer-urls'),
  consensus: textFlag('consensus protocol; the same for all members', {
    default: 'raft',
    choices: PROTOCOLS,
  }),
  'bump-revision': numberFlag('add this to the revision, so that clients never see it decrease'),
  'mark-compacted': booleanFlag('mark all history as compacted, so that watches report the gap'),
};

/** @throws CommandFailure, ConfigFailure */
export function restoredMemberOf(
  flags: FlagValues<typeof RESTORE_FLAGS>,
): Omit<RestoredMember, 'progress' | 'interrupted'> {
  const change = revisionChangeOf(flags);
  const protocol = PROTOCOLS.find((name) => name === flags.consensus);
  if (protocol === undefined)
    throw badArguments(`--consensus is ${PROTOCOLS.join(' or ')} (it is ${JSON.stringify(flags.consensus)})`);
  const dataDirectory = resolve(flags['data-dir'] === '' ? `${flags.name}.etcd` : flags['data-dir']);
  const journalDirectory = flags['wal-dir'] === '' ? undefined : resolve(flags['wal-dir']);
  if (journalDirectory === dataDirectory)
    throw badArguments('--wal-dir must be another directory than --data-dir');
  const given = (name: 'initial-cluster' | 'initial-advertise-peer-urls') => ({
    text: flags[name],
    origin: `--${name}`,
  });
  const cluster = foundedCluster({
    name: flags.name,
    token: flags['initial-cluster-token'],
    initialCluster: given('initial-cluster'),
    advertisePeerUrls: urlsOf(given('initial-advertise-peer-urls')),
  });
  return { dataDirectory, journalDirectory, protocol, cluster, change };
}

/** @throws CommandFailure */
export function revisionChangeOf(
  flags: Pick<FlagValues<typeof RESTORE_FLAGS>, 'bump-revision' | 'mark-compacted'>,
): RestoredMember['change'] {
  const bump = flags['bump-revision'];
  const marksCompacted = flags['mark-compacted'];
  if (bump < 0) throw badArguments(`--bump-revision must not be negative (it is ${bump})`);
  if (bump > 0 !== marksCompacted)
    throw badArguments('--bump-revision and --mark-compacted go together: give both, or neither');
  return { bump, marksCompacted };
}
