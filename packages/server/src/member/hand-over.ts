/** What a stopping member or worker does with the groups that it leads. */
import type { Replica } from '@synod/consensus';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import type { Host } from '../host/host.ts';
import { HANDOVER_TIMEOUT_MS, STOP_POLL_MS } from './limits.ts';

/** Transfers leadership to the connected member with the longest log, and waits until it is gone or the transfer failed. */
export async function handOver(
  replica: Replica,
  links: Host['links'],
  reaches: Host['reaches'],
): Promise<void> {
  const successor = links.successor(replica.status(), reaches);
  if (successor === undefined) return;
  replica.transferLeadership(successor);
  await within(HANDOVER_TIMEOUT_MS * replica.distanceFactor, () => {
    const status = replica.status();
    return status.role === 'leader' ? !status.transferring : status.leader !== undefined;
  });
}

/** Waits until a condition holds, or for this long. */
export async function within(timeoutMs: number, holds: () => boolean): Promise<void> {
  await pollUntil(holds, { everyMs: STOP_POLL_MS, timeoutMs });
}
