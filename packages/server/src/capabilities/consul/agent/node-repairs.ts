/** Compares an agent's registrations with the catalogue, and lists the requests that make the catalogue equal. Sends nothing. */
import { isDeepStrictEqual } from 'node:util';
import type { CatalogueCheck, CatalogueService } from '@synod/coordination';
import { plain } from '@synod/coordination/state/plain-name.ts';
import type { HostRecords } from '../hosts/host-messages.ts';
import { checkFacts, type HostRegistration, keyOf, serviceFacts } from './registrations.ts';

/** A PUT. */
export interface NodeRepair {
  readonly path: string;
  readonly body?: unknown;
  /** Undefined: it removes something. */
  readonly of?: HostRegistration;
}

export function repairsOf(
  node: string,
  wanted: readonly HostRegistration[],
  records: HostRecords,
): readonly NodeRepair[] {
  const services = new Map(records.services.map((one) => [plain(one.id), one]));
  const checks = new Map(records.checks.map((one) => [plain(one.id), one]));
  const lacking = wanted.filter(
    (one) => one.kind !== 'service' && !isSameCheck(checkFacts(one, node), checks.get(plain(one.id))),
  );
  const lackingByService = Map.groupBy(lacking, ({ serviceId }) => plain(serviceId));
  // A service must not look healthy for a moment. So the node's checks come before it, and its own ones with it.
  const repairs = (lackingByService.get('') ?? []).map(checkRepair);
  for (const one of wanted.filter(({ kind }) => kind === 'service')) {
    const [facts, found] = [serviceFacts(one, node), services.get(plain(one.id))];
    const tags = facts.enableTagOverride && found !== undefined ? found.tags : facts.tags;
    const own = lackingByService.get(plain(one.id)) ?? [];
    const differs = !isSame({ ...facts, tags }, found);
    const along = own.filter(({ kind }) => differs && kind === 'check');
    const body = { ...one.definition, tags, checks: along.map(({ definition }) => definition) };
    if (differs) repairs.push({ path: '/v1/agent/service/register', body, of: one });
    repairs.push(...own.filter((check) => !along.includes(check)).map(checkRepair));
  }
  const keys = new Set(wanted.map(keyOf));
  const strangers = [
    ...records.services
      .filter(({ id }) => !keys.has(keyOf({ kind: 'service', id })))
      .map(({ id }) => ({ ServiceID: id })),
    ...records.checks
      .filter(({ id }) => !keys.has(keyOf({ kind: 'check', id })))
      .map(({ id }) => ({ CheckID: id })),
  ];
  return [
    ...repairs,
    ...strangers.map((one) => ({ path: '/v1/catalog/deregister', body: { Node: node, ...one } })),
  ];
}

function checkRepair(one: HostRegistration): NodeRepair {
  const { kind, serviceId, definition } = one;
  if (kind === 'check') return { path: '/v1/agent/check/register', body: definition, of: one };
  const path = serviceId === '' ? 'maintenance' : `service/maintenance/${encodeURIComponent(serviceId)}`;
  const query = new URLSearchParams({ enable: 'true', reason: String(definition['reason']) });
  return { path: `/v1/agent/${path}?${query}`, of: one };
}

function isSameCheck(wanted: CatalogueCheck, found: CatalogueCheck | undefined): boolean {
  return found !== undefined && isSame({ ...wanted, status: found.status, output: found.output }, found);
}

/** Ignores fields that a newer member has added. */
function isSame<Facts extends CatalogueService | CatalogueCheck>(
  wanted: Facts,
  found: Facts | undefined,
): boolean {
  return Object.entries(wanted).every(([name, value]) =>
    isDeepStrictEqual(value, found?.[name as keyof Facts]),
  );
}
