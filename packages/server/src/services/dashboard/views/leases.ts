/** Leases with their keys and their remaining time. As for other clients, a lease is visible only if all its keys are (A11). */
import type { LeaseId } from '@synod/coordination';
import { leasesModule } from '@synod/coordination/leases/leases-module.ts';
import type { ShownLease, ShownRows } from '@synod/dashboard/api/calls.ts';
import { INNER_ROWS_MAX, ROWS_MAX } from '../../../host/page-calls/limits.ts';
import type { PageCall } from '../../../host/page-calls/page-call.ts';
import { firstRows } from '../../../host/page-calls/shown-values.ts';

export async function listLeases(call: PageCall): Promise<ShownRows<ShownLease>> {
  const filter = call.fields.bytes('filter');
  const ids = await call.read(leasesModule, (leases) => [...leases.ids()]);
  const found = await call.scan(leasesModule, ids, (leases, id) => {
    const facts = leases.facts(id);
    const keys = leases.keysOf(id);
    // Any user who knows the id of a lease without keys can revoke it.
    const isVisible = keys.length === 0 ? call.visitor.isRoot : call.visitor.may('read', keys);
    const matches = id.includes(filter) || keys.some((key) => key.includes(filter));
    if (facts === undefined || !isVisible || !matches) return [];
    return [{ id, ttlSeconds: facts.ttlSeconds, keys: firstRows(keys, INNER_ROWS_MAX) }];
  });
  const rows = found
    .slice(0, ROWS_MAX)
    .map(async (lease) => ({ ...lease, remainingSeconds: await remainingSeconds(call, lease.id) }));
  return { rows: await Promise.all(rows), total: found.length };
}

/** Undefined: the lease has just ended, or the leader did not answer. */
function remainingSeconds({ service, visitor }: PageCall, id: LeaseId): Promise<number | undefined> {
  return new Promise((resolve) =>
    service.timeToLive(
      id,
      false,
      {
        complete: (result) =>
          resolve(result.kind === 'leaseTimeToLive' ? result.remainingSeconds : undefined),
      },
      visitor.caller,
    ),
  );
}
