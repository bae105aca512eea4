/** The names of all calls that the dashboard of a member answers. */
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import type { Host } from '../../src/host/host.ts';
import { callTable, type DashboardParts } from '../../src/services/dashboard/call-table.ts';

export async function callNames(host: Host): Promise<string[]> {
  const capabilities = await Promise.all(
    CAPABILITIES.map(({ name, dashboard }) => dashboard?.(host, host.config.capabilities[name]) ?? {}),
  );
  return [
    ...callTable({ host, settings: host.config.dashboard, capabilities } as unknown as DashboardParts).keys(),
  ];
}
