/** What the roles, the members and the command know of a major upgrade. Its code is in `upgrade`, and is loaded only for one. */

import type { WalLogState } from '@synod/coordination/postgres/log/log-state.ts';
import type { UpgradeOrder, UpgradeProgress } from '@synod/coordination/postgres/roles/upgrade-attempt.ts';
import type { DatabaseNeeds } from '../server/builds.ts';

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
