/** What a member knows of the places of its cluster's backups. It tells the paths of key files, and never a key. */
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { writeWhole } from '@synod/network/files/durable-files.ts';
import type { MemberConfig } from '../../host/member-config.ts';
import type { BackupManifest } from '../backup/repository/manifest.ts';
import type { BackupRepository } from '../backup/repository/repository.ts';
import { s3Place } from '../backup/targets/s3-place.ts';

export interface BackupPlaces {
  /** Of the schedule. */
  readonly target: string | undefined;
  /** Absolute, on the member's machine. */
  readonly keyFiles: readonly string[];
  readonly origin: ClusterOrigin | undefined;
  /** A copy of a backup on the member's machine must leave it this much free space. */
  readonly floorBytes?: number | undefined;
}

/** The backup from which a cluster was restored. */
export interface ClusterOrigin extends Pick<BackupManifest, 'clusterId' | 'takenAtMs'> {
  readonly target: string;
  readonly restoredAtMs: number;
}

const FILE = 'origin.json';
const VERSION = 1;

/** Lets an undo in a restored cluster find the backups of the earlier one. @param keyFile empty: none was given */
export function noteOrigin(
  dataDirectory: string,
  { target: { address } }: BackupRepository,
  { clusterId, takenAtMs }: BackupManifest,
  keyFile: string,
): void {
  const target = s3Place(address) === undefined ? resolve(address) : address;
  const origin: ClusterOrigin = { target, clusterId, takenAtMs, restoredAtMs: Date.now() };
  const note = { version: VERSION, origin, keyFile: keyFile && resolve(keyFile) };
  writeWhole(join(dataDirectory, FILE), `${JSON.stringify(note)}\n`);
}

export function backupPlacesOf({
  dataDirectory,
  backups: { schedule },
  isManaged,
  diskFloorBytes,
}: MemberConfig): BackupPlaces {
  const path = join(dataDirectory, FILE);
  const note = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : {};
  const { origin, keyFile } = note.version === VERSION ? note : { origin: undefined, keyFile: '' };
  const keyFiles = [schedule?.keyFile, keyFile, isManaged && join(dataDirectory, 'cluster.key')];
  return { target: schedule?.target, keyFiles: keyFiles.filter(Boolean), origin, floorBytes: diskFloorBytes };
}
