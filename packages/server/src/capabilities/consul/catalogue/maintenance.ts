/** Maintenance: a critical check that keeps clients away from a service or a node until it is removed. */
import type { CatalogueCheck } from '@synod/coordination';
import type { ConsulCall } from '../calls/consul-call.ts';
import { badRequest } from '../calls/consul-error.ts';

const NODE = '_node_maintenance';
const SERVICE = '_service_maintenance:';

/** `?enable=`. @throws ConsulError */
export function enableOf({ query }: Pick<ConsulCall, 'query'>): boolean {
  const given = query.get('enable');
  if (given === null || given === '') throw badRequest('Missing value for enable');
  if (/^(1|t|true)$/i.test(given)) return true;
  if (/^(0|f|false)$/i.test(given)) return false;
  throw badRequest(`Invalid value for enable: ${JSON.stringify(given)}`);
}

/** `serviceId`: empty for the whole node. */
export function maintenanceCheck(node: string, serviceId: string, reason: string): CatalogueCheck {
  const isOfNode = serviceId === '';
  const what = isOfNode ? 'node' : 'service';
  return {
    node,
    id: isOfNode ? NODE : `${SERVICE}${serviceId}`,
    name: isOfNode ? 'Node Maintenance Mode' : 'Service Maintenance Mode',
    status: 'critical',
    notes:
      reason ||
      `Maintenance mode is enabled for this ${what}, but no reason was provided. This is a default message.`,
    output: '',
    serviceId,
    type: 'maintenance',
    interval: '',
    timeout: '',
    definition: '',
    run: undefined,
  };
}

export function isMaintenance({ id }: CatalogueCheck): boolean {
  return id === NODE || id.startsWith(SERVICE);
}
