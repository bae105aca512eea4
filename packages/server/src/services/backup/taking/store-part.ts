/** A group's store as a part of a backup. */
import { assert } from '@synod/consensus';
import type {
  CoordinationService,
  ServiceFailure,
  StateBackup,
} from '@synod/coordination/service/service-api.ts';
import { versionsModule } from '@synod/coordination/versions/versions-module.ts';
import type { StoredState } from '../../../engine/groups/groups-api.ts';
import type { CapturedPart } from '../../../host/contract/backup.ts';
import { isServiceFailure, read } from '../../../host/service-calls.ts';
import { BackupProblem } from '../backup-problem.ts';
import { STORE_CHUNK_BYTES } from './limits.ts';

/** Resolves to whether a quorum has confirmed that this member has everything that the group has committed. */
export async function catchUpWith(service: CoordinationService): Promise<boolean> {
  return !isServiceFailure(await read(service, versionsModule, true, () => true));
}

export function isStopped({ service }: Pick<StoredState, 'service'>): boolean {
  return service.backupObstacle() === 'stopped';
}

/** Why the store cannot be captured in this turn. */
export function storeObstacle(name: string, service: StoredState['service']): string | undefined {
  const obstacle = service.backupObstacle();
  if (obstacle === 'corrupt')
    throw new BackupProblem(`the alarm CORRUPT says that this member's copy of ${name} is damaged`);
  if (obstacle === undefined) return undefined;
  return obstacle === 'tooManyRequests' ? 'two other backups are being taken' : `${name} is ${obstacle}`;
}

/** Only in a turn in which `storeObstacle` has found none. `see` gets each piece. */
export function storePart(
  name: string,
  service: StoredState['service'],
  ended: AbortSignal,
  see?: (piece: Uint8Array) => void,
): CapturedPart & { readonly isEmpty: boolean } {
  let image: StateBackup | ServiceFailure | undefined;
  service.backup({
    complete(result) {
      image = result;
    },
  });
  assert(image?.kind === 'stateBackup', 'a store without an obstacle is captured at once');
  const { index, storedBytes, next, close, isClosed } = image;
  ended.addEventListener('abort', close);
  function* pieces(): Generator<Uint8Array> {
    for (let piece = next(); piece !== undefined; piece = next()) {
      see?.(piece);
      yield piece;
    }
    if (isClosed()) throw new BackupProblem(`the member has closed ${name} meanwhile. See its log`);
    // An open image keeps the store from reusing its pages.
    close();
  }
  return {
    name,
    isEmpty: index === 0,
    estimatedBytes: storedBytes,
    chunkBytes: STORE_CHUNK_BYTES,
    runs: () => [{ read: pieces }],
  };
}
