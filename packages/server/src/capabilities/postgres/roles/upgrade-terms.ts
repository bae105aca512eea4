/** What the roles, the members and the command know of a major upgrade. Its code is in `upgrade`, and is loaded only for one. */

import type { MemberId } from '@synod/consensus';
import type { WalLogState } from '@synod/coordination/postgres/log/log-state.ts';
import type { DatabaseNeeds } from '../server/builds.ts';

export interface RunningUpgrade {
  readonly order: UpgradeOrder;
  readonly progress: UpgradeProgress;
  /** Resolves when its files and processes are gone. Never rejects. */
  readonly ended: Promise<void>;
  /** Whether all checks have passed, and this primary should step down. */
  awaitsStopOf(primary: object): boolean;
  /** Call it when the server has stopped with all of its WAL in the log. Resolves as `ended`. */
  proceed(): Promise<void>;
  abort(reason: string): void;
}

export interface UpgradeOrder {
  /** Undefined: the latest that all members have. */
  readonly major: number | undefined;
  readonly isCheck: boolean;
  readonly rehearses: boolean;
}

export interface UpgradeProgress {
  readonly id: string;
  readonly member: MemberId;
  readonly reign: number;
  readonly fromMajor: number;
  /** For the operator. Only grows. */
  readonly lines: string[];
  /** Set at the end. Only the log says whether the database was upgraded. */
  ending?: { readonly failure?: string };
}

export interface DatabaseSurvey {
  readonly bytes: number;
  readonly extensions: readonly string[];
  /** Those of functions in C. */
  readonly libraries: readonly string[];
}

export type UpgradeNeeds = DatabaseNeeds & DatabaseSurvey;

export type UpgradeQuestion =
  | { readonly about: 'majors' }
  | { readonly about: 'trial'; readonly needs: UpgradeNeeds }
  | {
      readonly about: 'begin';
      readonly order: UpgradeOrder;
      readonly names: Readonly<Record<string, string>>;
    }
  | { readonly about: 'progress' | 'cancel'; readonly id: string };

export interface UpgradeAnswers {
  majors: readonly number[];
  trial: null;
  begin: UpgradeProgress;
  /** Null: the member has no attempt. */
  progress: UpgradeProgress | null;
  cancel: UpgradeProgress | null;
}

/** The log's state is read from a quorum, after the progress. */
export interface UpgradeView extends Pick<WalLogState, 'reign' | 'phase' | 'seedBytes'> {
  readonly major: number;
  /** Null: its member does not answer, or has restarted. */
  readonly progress: UpgradeProgress | null;
}
