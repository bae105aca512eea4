/** The calls behind `synod files`. */
import { ownService } from '@synod/client/own-calls.ts';
import type { FileAdminActions } from './admin-actions.ts';

/** A member may wait for a quorum, for silent members and for slow disks. */
const READ = { access: 'root', audit: 'none', waitMs: 20_000 } as const;
const CHANGE = { ...READ, audit: ['bucket', 'key', 'prefix', 'name', 'from', 'to'] } as const;

export const FILE_CALLS = ownService<FileAdminActions>({
  name: 'files',
  actions: {
    buckets: READ,
    setBucket: CHANGE,
    list: READ,
    find: READ,
    read: READ,
    write: CHANGE,
    copy: CHANGE,
    remove: CHANGE,
    removeFolder: CHANGE,
    trash: READ,
    emptyTrash: CHANGE,
    purge: CHANGE,
    snapshots: READ,
    createSnapshot: CHANGE,
    deleteSnapshot: CHANGE,
    health: READ,
    undoLocate: READ,
    undoList: READ,
    undoWrite: CHANGE,
    undoUpload: CHANGE,
  },
});
