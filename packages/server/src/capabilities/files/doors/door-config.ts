/** The settings of the file store and its doors. They are cloned into its thread. */
import type { ConnectionLimits } from '@synod/network/sockets/connection-budget.ts';
import type { Passphrases } from '../../../host/member-config.ts';
import type { ClientTls } from '../../../host/port-tls.ts';

export interface FileSettings {
  readonly s3Urls: readonly string[];
  readonly webdavUrls: readonly string[];
  /** The region that clients are told. They may sign for any. */
  readonly region: string;
  /** A request to the host `BUCKET.DOMAIN` is for that bucket. */
  readonly domains: readonly string[];
  /** Serves other machines although the cluster has neither authentication nor access keys. */
  readonly allowsAnonymous: boolean;
  /** The room that blobs leave free on the disk. */
  readonly reserveBytes: number;
  /** `--encrypted-at-rest`. */
  readonly isEncryptedAtRest?: boolean;
}

/** With what the thread needs of the member's configuration. */
export interface DoorConfig extends FileSettings {
  /** `--sqs-account`. */
  readonly account: string;
  readonly tls: ClientTls | undefined;
  readonly isAudited: boolean;
  readonly connections: ConnectionLimits;
  /** The thread's part of the member's memory limit. */
  readonly memoryBytes: number;
  /** Secret. They decrypt access keys. */
  readonly passphrases: Passphrases;
}
