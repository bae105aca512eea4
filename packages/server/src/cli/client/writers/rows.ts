/** Rows for members, endpoints and backups, which `-w simple` and `-w table` share. */
import type { Member } from '@synod/client/etcd-messages.ts';
import { hexId, NO_HEADER, type Results } from '../../../terminal/commands/results.ts';
import { sizeText } from './go-formats.ts';

export const MEMBER_TITLES = ['ID', 'Status', 'Name', 'Peer Addrs', 'Client Addrs', 'Is Learner'];

export function memberRows(members: readonly Member[]): string[][] {
  return members.map(({ ID, name, peerURLs, clientURLs, isLearner }) => [
    hexId(ID),
    // A member has no name until its first start.
    name === '' ? 'unstarted' : 'started',
    name,
    peerURLs.join(','),
    clientURLs.join(','),
    String(isLearner),
  ]);
}

export const STATUS_TITLES = [
  'Endpoint',
  'ID',
  'Version',
  'Storage Version',
  'DB Size',
  'In Use',
  'Percentage Not In Use',
  'Quota',
  'Is Leader',
  'Is Learner',
  'Raft Term',
  'Raft Index',
  'Raft Applied Index',
  'Errors',
  'Downgrade Target Version',
  'Downgrade Enabled',
];

export function statusRows(rows: Results['endpointStatus']): string[][] {
  return rows.map(({ endpoint, response }) => {
    const id = (response.header ?? NO_HEADER).member_id;
    return [
      endpoint,
      hexId(id),
      response.version,
      response.storageVersion,
      sizeText(response.dbSize),
      sizeText(response.dbSizeInUse),
      unusedShare(response),
      sizeText(response.dbSizeQuota),
      String(response.leader === id),
      String(response.isLearner),
      String(response.raftTerm),
      String(response.raftIndex),
      String(response.raftAppliedIndex),
      response.errors.join(', '),
      response.downgradeInfo?.targetVersion ?? '',
      String(response.downgradeInfo?.enabled ?? false),
    ];
  });
}

/** In percent, rounded up as in etcdctl. Servers of version 3.3 report a size of 0. */
function unusedShare({
  dbSize,
  dbSizeInUse,
}: {
  readonly dbSize: number;
  readonly dbSizeInUse: number;
}): string {
  return `${dbSize === 0 ? 0 : 100 - Math.floor((100 * dbSizeInUse) / dbSize)}%`;
}

export const SNAPSHOT_TITLES = ['Hash', 'Revision', 'Total Keys', 'Total Size', 'Version'];

export function snapshotRow(facts: Results['snapshotStatus']): string[] {
  const { hash, revision, totalKey, totalSize, version } = facts;
  return [hash.toString(16), String(revision), String(totalKey), sizeText(totalSize), version];
}

export const HASH_TITLES = ['Endpoint', 'Hash', 'Hash Revision'];

export function hashRows(rows: Results['endpointHash']): string[][] {
  return rows.map(({ endpoint, response }) => [
    endpoint,
    String(response.hash),
    String(response.hash_revision),
  ]);
}
