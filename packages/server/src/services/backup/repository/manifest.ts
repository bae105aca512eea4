/** What describes one backup. It is written last, so a backup is whole or not there (docs/internals/spec/backup.md). */

import { randomBytes } from 'node:crypto';
import type { ProtocolName } from '@synod/consensus';
import { SHIPPED_MODULES } from '@synod/coordination';
import type { BackupSpan } from '../../../host/contract/backup.ts';

/** What `synod backup list` shows. */
export interface BackupSummary {
  /** Begins with the time. Labels give the order, because a clock can be wrong. */
  readonly id: string;
  /** Everything that was acknowledged before this time is in the backup, unless a group had no quorum. */
  readonly takenAtMs: number;
  readonly clusterId: string;
  /** The cluster's. Backups of releases before cluster version 7 lack it. */
  readonly consensus?: ProtocolName;
  /** That of the member that gave the data. Backups of releases before 0.12 lack it, and the cluster version. */
  readonly release?: string;
  /** A release that understands it can restore the backup. */
  readonly clusterVersion?: number;
  /** The name of the member that gave the data. */
  readonly member: string;
  readonly revision: number;
  readonly isScheduled: boolean;
  /** The groups that the member gave as it had them. */
  readonly withoutQuorum: readonly string[];
  /** What the operator has allowed the backup to lack. */
  readonly gaps: readonly string[];
  /** Of the data, and of the packs that this backup has added. */
  readonly bytes: number;
  readonly writtenBytes: number;
  /** Object Lock keeps all its packs until this time, or longer. */
  readonly lockedUntilMs?: number | undefined;
}

export interface BackupManifest extends BackupSummary {
  readonly parts: readonly StoredPart[];
  /** By name: each pack that the backup needs. */
  readonly packs: Readonly<Record<string, PackUse>>;
}

export interface PackUse {
  bytes: number;
  usedBytes: number;
}

export interface StoredPart {
  /** Empty for group 0. */
  readonly capability: string;
  readonly name: string;
  readonly facts?: unknown;
  readonly span?: BackupSpan | undefined;
  readonly bytes: number;
  /** Each of these chunks is a list of the part's chunks, as JSON. */
  readonly recipe: readonly StoredChunk[];
}

/** `length` is that in the pack, `bytes` that of the content. All chunks of a run with a stamp have it. */
export type StoredChunk = readonly [
  id: string,
  pack: string,
  offset: number,
  length: number,
  bytes: number,
  stamp?: string,
];

/** The name of the first part of every backup. */
export const MAIN_GROUP = 'group 0';

export const BACKUP_ID = /^\d{8}T\d{6}\.\d{3}Z-[\da-f]{12}$/;

export function newBackupId(takenAtMs: number): string {
  return `${new Date(takenAtMs).toISOString().replace(/[-:]/g, '')}-${randomBytes(6).toString('hex')}`;
}

/** The `takenAtMs` of a backup, which is thus known without its manifest. */
export function timeMsOfId(id: string): number {
  return Date.parse(id.replace(/^(....)(..)(..T..)(..)(.*Z).*/, '$1-$2-$3:$4:$5'));
}

export function needsLaterRelease({ clusterVersion = 0 }: BackupSummary): boolean {
  return clusterVersion > SHIPPED_MODULES.version;
}

export function summaryOf({ parts, packs, ...summary }: BackupManifest): BackupSummary {
  return summary;
}
