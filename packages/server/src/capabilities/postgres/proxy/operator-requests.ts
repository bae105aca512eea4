/** What `synod postgres` asks a member, on a connection that has logged in as a superuser of PostgreSQL. */

import type { UpgradeOrder, UpgradeProgress } from '@synod/coordination/postgres/roles/upgrade-attempt.ts';
import type { PostgresReport } from '../roles/peers.ts';
import type { UpgradeView } from '../roles/upgrade-terms.ts';

/** A startup message with this parameter asks for the member itself. The value is the version of the requests. */
export const OPERATOR_PARAMETER = 'synod_operator';
export const OPERATOR_VERSION = '1';

export type OperatorRequest =
  | { readonly kind: 'status' }
  | { readonly kind: 'handOver'; readonly to: string | undefined }
  | ({ readonly kind: 'upgrade' } & UpgradeOrder)
  | ({ readonly kind: 'upgradeProgress' | 'cancelUpgrade' } & Pick<UpgradeProgress, 'id' | 'member'>)
  | { readonly kind: 'backup'; readonly since: BackupPosition | undefined };

interface OperatorAnswers {
  status: PostgresStatus;
  /** The name of the new primary. */
  handOver: string;
  /** As soon as the attempt has begun. */
  upgrade: UpgradeProgress;
  upgradeProgress: UpgradeView;
  cancelUpgrade: UpgradeView;
  /** After the records of an image, and the end of the copy. */
  backup: BackupPosition;
}

export type OperatorAnswer<Request extends OperatorRequest> = OperatorAnswers[Request['kind']];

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
  extends Partial<
    Pick<
      PostgresReport,
      | 'version'
      | 'build'
      | 'freeBytes'
      | 'problem'
      | 'failsLogins'
      | 'haltedSubscriptions'
      | 'misfit'
      | 'findings'
      | 'transactionIdAge'
    >
  > {
  readonly name: string;
  readonly role: PostgresReport['role'] | 'unreachable';
  /** WAL that a standby has not replayed. */
  readonly lagBytes?: number | undefined;
}
