/** Offers the calls behind `synod undo` in the cluster or a namespace, and keeps its timeline. The calls' code loads on demand. */
import { ownService } from '@synod/client/own-calls.ts';
import { question } from '@synod/coordination/control/questions.ts';
import { MEMBER_CALLER } from '@synod/coordination/state/caller.ts';
import { UNDO_VERSION, type UndoState, undoModule } from '@synod/coordination/undo/undo-module.ts';
import type { StatusCode } from '@synod/network/grpc/status.ts';
import type { BasicHost } from '../../host/host.ts';
import type { OwnCall } from '../../host/own-calls.ts';
import { read, submit } from '../../host/service-calls.ts';
import type { BackupPlaces } from './backup-places.ts';
import type { undoActions } from './undo-calls.ts';

const MARK_INTERVAL_MS = 1_000;
const HISTORY_BYTES_MAX = 64 * 2 ** 20;
/** The tree's history takes at most this share of the quota, and none of a store that is this full. */
const HISTORY_SHARE = 1 / 8;
const CROWDED_SHARE = 0.8;
/** While a disk is full, the history takes at most this share of the floor. Otherwise deleting znodes would not free the disk. */
const FLOOR_SHARE = 1 / 16;

const READ = { quorumRound: 'always', needs: { path: 'text' }, audit: 'none', waitMs: 20_000 } as const;
const WRITE = { ...READ, audit: ['namespace', 'path'] } as const;

export type UndoActions = ReturnType<typeof undoActions>;

/** The actions on keys check the user's permissions. Root may add a `namespace` to any input. */
export const UNDO_CALLS = ownService<UndoActions>({
  name: 'undo',
  actions: {
    identify: { access: 'user', audit: 'none' },
    places: { access: 'root', audit: 'none' },
    locateKeys: { ...READ, access: 'user' },
    readKeys: { ...READ, access: 'user' },
    writeKeys: { ...WRITE, access: 'user' },
    locateTree: { ...READ, access: 'root' },
    readTree: { ...READ, access: 'root' },
    writeTree: { ...WRITE, access: 'root' },
  },
});

export type PassedCall = Pick<OwnCall, 'action' | 'input'> & { readonly group: string };
export type PassedAnswer =
  | { readonly output: object }
  | { readonly status: StatusCode; readonly message: string };

/** The list is empty if the member does not serve the namespace. */
export const UNDO_IN_NAMESPACE = question<PassedCall, PassedAnswer[]>('undo', 15_000);

export const BACKUP_PLACES = question<null, BackupPlaces>('backup-places', 3_000);

export function serveUndo(host: BasicHost, stopped: AbortSignal): void {
  if (host.namespace === undefined)
    host.members.serve(BACKUP_PLACES, async () =>
      (await import('./backup-places.ts')).backupPlacesOf(host.config),
    );
  host.calls.serveAll(UNDO_CALLS, async (call) => (await import('./undo-calls.ts')).answerUndo(host, call));
  const marked = () => host.tasks.track('note the time of the latest revision', () => mark(host));
  const timer = setTimeout(
    () => void marked().then(() => stopped.aborted || timer.refresh()),
    MARK_INTERVAL_MS,
  ).unref();
  stopped.addEventListener('abort', () => clearTimeout(timer));
}

export function historyBytesMaxOf({ service, disk }: BasicHost): number {
  const { storeBytesUsed, storeBytesMax } = service.status();
  const quota = storeBytesMax || Number.POSITIVE_INFINITY;
  if (storeBytesUsed >= CROWDED_SHARE * quota) return 0;
  const limits = [HISTORY_BYTES_MAX, HISTORY_SHARE * quota];
  if (disk.shortage(undefined) !== undefined) limits.push(FLOOR_SHARE * disk.figures(undefined).floorBytes);
  return Math.floor(Math.min(...limits));
}

/** Only the leader marks, so every write before a mark in the log has arrived before the mark's time. */
async function mark(host: BasicHost): Promise<void> {
  const { service } = host;
  if (host.clusterVersion() < UNDO_VERSION || service.status().leader !== service.memberId) return;
  const historyBytesMax = historyBytesMaxOf(host);
  const isDue = ({ isUnmarked, tree }: UndoState) =>
    isUnmarked || (tree.zxid > 0 && tree.history.bytesMax !== historyBytesMax);
  if ((await read(service, undoModule, false, isDue)) !== true) return;
  await submit(
    service,
    undoModule,
    { module: 'undo', kind: 'mark', timeMs: host.time.nowMs(), historyBytesMax },
    MEMBER_CALLER,
  );
}
