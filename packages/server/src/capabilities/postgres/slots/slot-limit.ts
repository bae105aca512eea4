/**
 * Applies `max_slot_wal_keep_size`. PostgreSQL would apply it to the tap's slot too, and remove WAL that the log does not
 * have yet. So every server starts without the limit, and a primary has it only while the tap is well within it.
 */

import { SLOT_LIMIT_CHECK_MS } from '@synod/coordination/postgres/limits.ts';
import { SEGMENT_BYTES } from '@synod/coordination/postgres/log/positions.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import type { CommitProbe } from '../replication/commit-probe.ts';
import type { ServerProcess } from '../server/server-process.ts';
import { type ServerParameters, SLOT_LIMIT } from '../settings/settings.ts';

const UNITS = ['B', 'kB', 'MB', 'GB', 'TB'];
/** PostgreSQL counts whole segments, so a smaller limit would hit a tap that is one byte behind. */
const KEPT_BYTES_MIN = 2 * SEGMENT_BYTES;

/** Runs until the server ends. */
export async function applySlotLimit(
  parameters: ServerParameters,
  { server, reign, probe }: { server: ServerProcess; reign: Reign; probe: CommitProbe },
): Promise<void> {
  const { [SLOT_LIMIT]: limit = '-1', wal_keep_size = '0' } = parameters;
  if (bytesOf(limit) < 0) return;
  const lagBytesMax = Math.max(bytesOf(limit), KEPT_BYTES_MIN) / 4;
  const kept = Math.max(bytesOf(limit), bytesOf(wal_keep_size)) < KEPT_BYTES_MIN && {
    wal_keep_size: `${KEPT_BYTES_MIN}B`,
  };
  for (let isApplied = false; server.isRunning; await sleep(SLOT_LIMIT_CHECK_MS))
    try {
      const isClose: boolean = (await probe.measure()).lsn - reign.acceptedLsn < lagBytesMax;
      if (isClose !== isApplied && server.isRunning)
        server.reload({ ...kept, [SLOT_LIMIT]: isClose ? limit : '-1' });
      isApplied = isClose;
    } catch {
      // The primary gives up by itself if its server or its disk does not come back.
    }
}

/** PostgreSQL has checked the text. */
function bytesOf(text: string): number {
  return Number.parseFloat(text) * 1024 ** UNITS.indexOf(/[kMGT]?B/.exec(text)?.[0] ?? 'MB');
}
