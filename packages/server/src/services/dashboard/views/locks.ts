/**
 * Locks and elections. In etcd's recipe each contender has a key NAME/LEASE, and the oldest one holds. Consul's clients lock one key
 * with a session, and the cluster does not know who waits for it.
 */
import { byBytes, type Key, type LeaseId } from '@synod/coordination';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import { leasesModule } from '@synod/coordination/leases/leases-module.ts';
import { sortedInSteps } from '@synod/coordination/order/sorting.ts';
import { contenderKey, contenderSpan } from '@synod/coordination/recipes/ownership.ts';
import { sessionsModule } from '@synod/coordination/sessions/sessions-module.ts';
import type { ShownLock, ShownRows } from '@synod/dashboard/api/calls.ts';
import { INNER_ROWS_MAX, ROWS_MAX } from '../../../host/page-calls/limits.ts';
import type { PageCall } from '../../../host/page-calls/page-call.ts';
import { FirstRows, firstRows, previewOf } from '../../../host/page-calls/shown-values.ts';
import type { RevisionClock } from '../history/revision-clock.ts';

/** The SDK's readers and writers of one lock have a folder each. Its keys may begin with an application's prefix. */
const SHARED_LOCK = /^(.*locks\/[^/]+)\/(read|write)\/[^/]+$/;
/** Keys of the SDK that end with their lease, but are no locks. */
const OTHER_RECIPES = /(^|[./:_-])(barriers|schedules)\//;

export async function listLocks(call: PageCall, clock: RevisionClock): Promise<ShownRows<ShownLock>> {
  const filter = call.fields.bytes('filter');
  const [queued, ofSessions] = await Promise.all([
    queuedLocks(call, clock, filter),
    sessionLocks(call, clock, filter),
  ]);
  return { rows: [...queued.rows, ...ofSessions.rows], total: queued.total + ofSessions.total };
}

async function queuedLocks(
  call: PageCall,
  clock: RevisionClock,
  filter: string,
): Promise<ShownRows<ShownLock>> {
  const { queues, names } = await call.steps(leasesModule, function* (leases) {
    const queues = new Map<string, Key[]>();
    for (const id of leases.ids()) {
      const isContender = contendersOf(id);
      for (const key of leases.attached(id)) {
        const name = isContender(key) ? lockNameOf(key) : undefined;
        // A contender's place says something about all others.
        if (name?.includes(filter) && call.visitor.mayReadAll(contenderSpan(name))) {
          if (!queues.has(name)) queues.set(name, []);
          queues.get(name)!.push(key);
        }
        yield;
      }
      yield;
    }
    return { queues, names: yield* sortedInSteps([...queues.keys()], byBytes) };
  });
  const rows: ShownLock[] = [];
  for (const name of names.slice(0, ROWS_MAX)) {
    const records = await call.steps(keyspaceModule, function* (keyspace) {
      const found = [];
      for (const key of queues.get(name)!) {
        const record = keyspace.recordOf(key);
        if (record !== undefined)
          found.push({
            key,
            lease: record.lease,
            revision: record.createRevision,
            label: previewOf(record.value),
          });
        yield;
      }
      return yield* sortedInSteps(found, (a, b) => a.revision - b.revision);
    });
    const first = records.slice(0, INNER_ROWS_MAX);
    const contenders = first.map(({ revision, ...contender }, at) => ({
      ...contender,
      holds: at === 0 || first.slice(0, at + 1).every(({ key }) => isReader(key)),
      age: clock.ageOf(revision),
    }));
    rows.push({
      name,
      kind: kindOf(name, first[0]?.label ?? ''),
      contenders: { rows: contenders, total: records.length },
    });
  }
  return { rows, total: queues.size };
}

function contendersOf(lease: LeaseId): (key: Key) => boolean {
  // Clients write the lease's id in hex, signed or not, or in decimal.
  const endings = [contenderKey('', lease), `/${lease.replace(/^0+/, '')}`, `/${BigInt(`0x${lease}`)}`];
  return (key) => endings.some((ending) => key.endsWith(ending)) && !OTHER_RECIPES.test(key);
}

function lockNameOf(key: Key): string {
  return SHARED_LOCK.exec(key)?.[1] ?? key.slice(0, key.lastIndexOf('/'));
}

function isReader(key: Key): boolean {
  return SHARED_LOCK.exec(key)?.[2] === 'read';
}

/** The SDK has a folder for each kind. With other clients, only candidates have values. */
function kindOf(name: string, firstValue: string): ShownLock['kind'] {
  if (/(^|[./:_-])locks\//.test(name)) return 'lock';
  return /(^|[./:_-])elections\//.test(name) || firstValue !== '' ? 'election' : 'lock';
}

async function sessionLocks(
  call: PageCall,
  clock: RevisionClock,
  filter: string,
): Promise<ShownRows<ShownLock>> {
  const { visitor } = call;
  const held = await call.steps(sessionsModule, function* (sessions) {
    const found = new FirstRows<{ key: Key; holder: string }>();
    for (const { id, name, node } of sessions.list()) {
      const holder = visitor.maySee({ kind: 'session', name: node })
        ? `${name || 'a session'} on ${node}`
        : 'a session';
      for (const key of sessions.keysLockedBy(id)) {
        if (key.includes(filter) && visitor.may('read', [key])) found.add({ key, holder }, ROWS_MAX);
        yield;
      }
      yield;
    }
    return found;
  });
  const rows = await call.read(keyspaceModule, (keyspace) =>
    held.rows.flatMap(({ key, holder }): ShownLock[] => {
      const label = previewOf(Buffer.from(holder));
      const record = keyspace.recordOf(key);
      if (record === undefined) return [];
      const { seconds, isAtLeast } = clock.ageOf(record.modRevision);
      // The holder may have written the key since it took the lock.
      const age = { seconds, isAtLeast: isAtLeast || record.version > 1 };
      return [
        {
          name: key,
          kind: 'session lock',
          contenders: firstRows([{ key, label, lease: '', holds: true, age }], 1),
        },
      ];
    }),
  );
  return { rows, total: held.total };
}
