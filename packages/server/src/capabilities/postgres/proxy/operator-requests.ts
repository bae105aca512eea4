/** What `synod postgres` asks a member, on a connection that has logged in as a superuser of PostgreSQL. */
import type { PostgresReport } from '../roles/peers.ts';
import type { UpgradeOrder, UpgradeProgress } from '../roles/upgrade-terms.ts';

/** A startup message with this parameter asks for the member itself. The value is the version of the requests. */
export const OPERATOR_PARAMETER = 'synod_operator';
export const OPERATOR_VERSION = '1';

export type OperatorRequest =
  /** Answered by a PostgresStatus. */
  | { readonly kind: 'status' }
  /** Answered by the name of the new primary. */
  | { readonly kind: 'handOver'; readonly to: string | undefined }
  /** Answered by an UpgradeProgress as soon as the attempt has begun. */
  | ({ readonly kind: 'upgrade' } & UpgradeOrder)
  /** Answered by an UpgradeView. */
  | ({ readonly kind: 'upgradeProgress' | 'cancelUpgrade' } & Pick<UpgradeProgress, 'id' | 'member'>)
  /** Answered by the records of an image, the end of the copy, and a BackupPosition. */
  | { readonly kind: 'backup'; readonly since: BackupPosition | undefined };

export interface BackupPosition {
  readonly database: string;
  readonly timeline: number;
  readonly lsn: number;
  /** The earliest time that the backup can restore. */
  readonly earliestMs: number;
}

export interface PostgresStatus {
  /** The member's name. Undefined: no primary serves with a quorum. */
  readonly primary: string | undefined;
  readonly timeline: number;
  /** The end of the WAL that a quorum has. */
  readonly lsn: string;
  readonly members: readonly PostgresMemberStatus[];
}

export interface PostgresMemberStatus
  extends Partial<Pick<PostgresReport, 'version' | 'build' | 'freeBytes' | 'problem' | 'failsLogins'>> {
  readonly name: string;
  readonly role: PostgresReport['role'] | 'unreachable';
  /** WAL that a standby has not replayed. */
  readonly lagBytes?: number | undefined;
}
