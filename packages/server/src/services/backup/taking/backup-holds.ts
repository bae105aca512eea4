/** The holds of backups, on Node. */

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { BackupHolds, type HeldWork } from '@synod/coordination/control/backup-holds.ts';
import { NODE_RUNTIME } from '@synod/runtime/time/runtime.ts';
import { membersOf } from '../../../host/health.ts';
import type { BasicHost } from '../../../host/host.ts';

export class HostHolds extends BackupHolds {
  constructor({ members, reaches, service }: BasicHost, work: HeldWork) {
    super({ ...NODE_RUNTIME, members, reaches, listed: () => membersOf(service) }, work);
  }

  /** Resolves when the members that answer have the hold. */
  async holdUntil(ended: AbortSignal): Promise<void> {
    ended.throwIfAborted();
    await this.hold(randomUUID(), once(ended, 'abort'));
  }
}
