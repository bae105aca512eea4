/** The calls behind `synod backup` and `synod snapshot save`. */
import { ownService } from '@synod/client/own-calls.ts';
import type { BackupActions } from '../repository/backup-feed.ts';
import type { RestoreRehearsal } from './backup-history.ts';

export type RehearsalOutcome = Omit<RestoreRehearsal, 'atMs'> & { readonly clusterId: string };

export interface MemberBackupActions extends BackupActions {
  history(input: object): Promise<object>;
  rehearsed(input: RehearsalOutcome): Promise<object>;
  groups(input: object): Promise<{ readonly groups: readonly string[] }>;
}

const STEP = { access: 'root', audit: 'none' } as const;

export const BACKUP_CALLS = ownService<MemberBackupActions>({
  name: 'backup',
  isLocal: true,
  actions: {
    prepare: STEP,
    begin: { access: 'root', audit: [], isRepeatable: true },
    // A step that is asked for twice would leave a hole.
    next: { ...STEP, isRepeatable: false },
    renew: STEP,
    end: STEP,
    record: { access: 'root', audit: [], isRepeatable: true },
    rehearsed: { access: 'root', audit: [], isRepeatable: true },
    history: STEP,
    groups: STEP,
  },
});
