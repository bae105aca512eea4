/** The four checks of a run. Each says what it has counted, and lists what is wrong. */
import { valueAt } from '../../postgres/cluster.ts';
import type { Customers } from './customers.ts';
import { SHOP_GRACE_MS, type ShopFleet } from './fleet.ts';

export interface ShopCheck {
  readonly claim: string;
  readonly counted: string;
  readonly faults: readonly string[];
}

async function column(fleet: ShopFleet, value: string, table: string): Promise<Set<unknown>> {
  return new Set(
    JSON.parse(await valueAt(fleet.cluster.url, `select coalesce(json_agg(${value}), '[]') from ${table}`)),
  );
}

export async function checkOrders(
  fleet: ShopFleet,
  { orders, uploads, tried }: Customers,
): Promise<ShopCheck> {
  const rows = new Set([
    ...(await column(fleet, 'id', 'orders')),
    ...(await column(fleet, 'key', 'uploads')),
  ]);
  return {
    claim: 'every accepted order is done',
    counted: `${orders.length} orders accepted of ${tried} sent, ${uploads.length} uploads`,
    faults: [
      ...[...orders, ...uploads].filter((name) => !rows.has(name)).map((name) => `${name} has no row`),
      ...(uploads.length === 0 ? ['no upload was accepted'] : []),
    ],
  };
}

/** A run is due at every full second between the two dates. */
export async function checkRuns(fleet: ShopFleet, fromMs: number, toMs: number): Promise<ShopCheck> {
  const rows = await column(fleet, 'extract(epoch from due) * 1000', 'reports');
  const runs = fleet.sightings().filter((one) => one.kind === 'run');
  const faults: string[] = [];
  let due = 0;
  for (let atMs = Math.ceil(fromMs / 1_000) * 1_000; atMs <= toMs; atMs += 1_000, due++) {
    const times = runs.filter(({ dueMs }) => dueMs === atMs).length;
    const name = `the run of ${new Date(atMs).toISOString()}`;
    if (times !== 1) faults.push(`${name} completed ${times} times`);
    else if (!rows.has(atMs)) faults.push(`${name} has no row`);
  }
  const repeated = runs.filter(({ attempt }) => attempt > 1).length;
  return {
    claim: 'each due run completes once',
    counted: `${due} runs, ${repeated} after an interruption`,
    faults,
  };
}

export function checkLock(fleet: ShopFleet): ShopCheck {
  const holds = fleet
    .sightings()
    .filter((one) => one.kind === 'lock')
    .sort((one, other) => one.fromMs - other.fromMs);
  const faults = holds.flatMap(({ processId, fromMs }, at) => {
    const before = holds[at - 1];
    if (before === undefined || before.toMs <= fromMs) return [];
    return `process ${processId} entered ${(before.toMs - fromMs).toFixed(0)} ms before ${before.processId} left`;
  });
  if (holds.length === 0) faults.push('no process held the lock');
  const processes = new Set(holds.map(({ processId }) => processId)).size;
  return {
    claim: 'no lock has two holders',
    counted: `${holds.length} holds in ${processes} processes`,
    faults,
  };
}

export function checkEndings({ endings }: ShopFleet): ShopCheck {
  const longestMs = Math.max(...endings.map(({ afterMs }) => afterMs));
  return {
    claim: 'each process ends within its grace',
    counted: `${endings.length} processes, at most ${longestMs.toFixed(0)} of ${SHOP_GRACE_MS} ms`,
    faults: endings
      .filter(({ code }) => code !== 0)
      .map(({ code }) => (code === null ? 'a process had to be killed' : `a process ended with ${code}`)),
  };
}
