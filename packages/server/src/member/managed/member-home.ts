/** The files that a managed member has in its data directory beside its data. With them it starts without flags and without a quorum. */

import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ProtocolName } from '@synod/consensus';
import type { StartProof } from '@synod/coordination/control/managed/restart-turn.ts';
import type { ClusterSetup } from '@synod/coordination/setup/setup-module.ts';
import { fromLaterRelease } from '@synod/coordination/state/later-release.ts';
import { makeDirectory, writeWhole } from '@synod/network/files/durable-files.ts';
import type { CertificatePaths } from '@synod/network/tls/tls-config.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import { passphrasesIn } from '../../base/flags/passphrase-file.ts';

export interface MemberPlace {
  readonly name: string;
  /** The host name or IP address at which others reach it. */
  readonly address: string;
  readonly basePort: number;
}

export interface HomeRecord extends MemberPlace {
  readonly consensus: ProtocolName;
  /** The last `--zone` that it was given. */
  readonly zone?: string;
  /** The last `--namespace-port-offset` that it was given. */
  readonly namespacePortOffset?: string;
  /** The flags that found or join the cluster. */
  readonly firstStart: Readonly<Record<string, string>>;
  /** Only an observer has it: the newest peer URLs of the members. */
  readonly observes?: readonly string[];
  /** Of the token with which it joined. */
  readonly clusterId?: string;
  /** The founder has never served, so another `synod init` may still correct the settings. */
  readonly isFounding?: boolean;
  /** The `--restore` of its first start. */
  readonly restoredFrom?: string | undefined;
  /** Only in a set. `left`: it ran until the cluster had taken over all its data. */
  readonly removal?: 'left' | 'removed';
  /** Only in a set: a digest of root's password hash, when this member last found the password in `--root-password-file`. */
  readonly filedRootPassword?: string | undefined;
  readonly proof?: StartProof;
  /** Secret. Keys for rotations that may yet begin. */
  readonly offeredKeys?: readonly string[] | undefined;
  /** The authorities are the newest that the member has seen. The settings are the newest with which it could start. */
  readonly setup: ClusterSetup;
}

const VERSION = 1;

export function homeFiles(directory: string) {
  return {
    record: join(directory, 'setup.json'),
    clusterKey: join(directory, 'cluster.key'),
    admin: join(directory, 'admin.env'),
    clients: {
      authority: join(directory, 'authority.pem'),
      own: join(directory, 'tls', 'server.pem'),
      notice: join(directory, 'tls', 'notice.json'),
    },
    /** Of a certificate in `--cert-file`, with its key. */
    ownerCopy: ({ certificateFile }: CertificatePaths) =>
      join(directory, 'tls', `owner-${hash('sha256', certificateFile).slice(0, 16)}.pem`),
    members: {
      authority: join(directory, 'tls', 'peer-authority.pem'),
      own: join(directory, 'tls', 'peer.pem'),
      notice: join(directory, 'tls', 'peer-notice.json'),
    },
  };
}

export class MemberHome {
  /** Absolute. */
  readonly directory: string;
  readonly files: ReturnType<typeof homeFiles>;
  /** Secret: the lines of `cluster.key`. */
  passphrases: readonly string[];
  record: HomeRecord;

  /** Writes nothing. */
  constructor(directory: string, passphrases: readonly string[], record: HomeRecord) {
    this.directory = directory;
    this.files = homeFiles(directory);
    this.passphrases = passphrases;
    this.record = record;
  }

  /** Undefined: the directory is not that of a managed member. @throws ConfigFailure */
  static open(directory: string): MemberHome | undefined {
    const { record, clusterKey } = homeFiles(directory);
    if (!existsSync(record)) return undefined;
    const origin = 'the key of the cluster, of which every member has a copy';
    const sources = { readFile: (path: string) => readFileSync(path), workingDirectory: directory };
    return new MemberHome(directory, passphrasesIn({ text: clusterKey, origin }, sources), recordIn(record));
  }

  /** The record comes last, so a directory that has it has the key. */
  create(): void {
    makeDirectory(this.directory);
    this.keepPassphrases(this.passphrases);
    this.update({});
  }

  keepPassphrases(passphrases: readonly string[]): void {
    writeWhole(this.files.clusterKey, `${passphrases.join('\n')}\n`);
    this.passphrases = passphrases;
  }

  update(change: Partial<HomeRecord>): void {
    const record = { ...this.record, ...change };
    writeIfChanged(this.files.record, `${JSON.stringify({ version: VERSION, ...record }, undefined, 2)}\n`);
    this.record = record;
  }
}

export function writeIfChanged(path: string, text: string): void {
  if (!existsSync(path) || readFileSync(path, 'utf8') !== text) writeWhole(path, text);
}

function recordIn(path: string): HomeRecord {
  let format: number;
  try {
    const { version, ...record } = JSON.parse(readFileSync(path, 'utf8'));
    if (version === VERSION) return record;
    if (!(version > VERSION)) throw new Error('it has no version');
    format = version;
  } catch (error) {
    refuse(
      `${path} cannot be read (${(error as Error).message}). If it is damaged, move the data directory away, and run \`synod join\` with a new token.`,
    );
  }
  refuse(`${path} ${fromLaterRelease({ format })}.`);
}
