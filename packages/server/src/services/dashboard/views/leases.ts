/** Leases with their keys and their remaining time. As for other clients, a lease is visible only if all its keys are (A11). */
import type { Key, LeaseId } from '@synod/coordination';
import { leasesModule } from '@synod/coordination/leases/leases-module.ts';
import type { ShownLease, ShownRows } from '@synod/dashboard/api/calls.ts';
import { INNER_ROWS_MAX, ROWS_MAX } from '../../../host/page-calls/limits.ts';
import type { PageCall } from '../../../host/page-calls/page-call.ts';
import { FirstRows } from '../../../host/page-calls/shown-values.ts';

export async function listLeases(call: PageCall): Promise<ShownRows<ShownLease>> {
  const filter = call.fields.bytes('filter');
  const { visitor } = call;
  const found = await call.steps(leasesModule, function* (leases) {
    const shown = new FirstRows<Pick<ShownLease, 'ttlSeconds' | 'keys'> & { id: LeaseId }>();
    for (const id of leases.ids()) {
      const { ttlSeconds } = leases.facts(id)!;
      const keys = new FirstRows<Key>();
      let [isVisible, matches] = [true, id.includes(filter)];
      for (const key of leases.attached(id)) {
        isVisible = visitor.may('read', [key]);
        if (!isVisible) break;
        matches ||= key.includes(filter);
        keys.add(key, INNER_ROWS_MAX);
        yield;
      }
      // Any user who knows the id of a lease without keys can revoke it.
      if (isVisible && matches && (keys.total > 0 || visitor.isRoot))
        shown.add({ id, ttlSeconds, keys }, ROWS_MAX);
      yield;
    }
    return shown;
  });
  const rows = found.rows.map(async (lease) => ({
    ...lease,
    remainingSeconds: await remainingSeconds(call, lease.id),
  }));
  return { rows: await Promise.all(rows), total: found.total };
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
