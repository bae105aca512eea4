/** /v1/coordinate: members do not measure how far nodes are from each other, as a Consul with `disable_coordinates`. */
import { json } from '../calls/answer.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { ofTables, readCatalogue } from './catalogue-reading.ts';

export const COORDINATE_ROUTES: readonly ConsulRoute[] = [
  {
    method: 'GET',
    path: '/v1/coordinate/nodes',
    access: 'user',
    handler: (call) => readCatalogue(call, ofTables('nodes')),
  },
  {
    method: 'GET',
    path: '/v1/coordinate/datacenters',
    access: 'user',
    handler: ({ member }) => json([{ Datacenter: member.datacenter, AreaID: 'wan', Coordinates: [] }]),
  },
];
