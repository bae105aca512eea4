/** What `?filter=` may select in each kind of answer. */
import { list, map, record, type Shape } from '../filter/record-filter.ts';

const PLACES = map(record({ Address: 'text', Port: 'number' }));
const WEIGHTS = record({ Passing: 'number', Warning: 'number' });
const CONNECT = record({ Native: 'boolean' });
const PROXY = record({
  DestinationServiceName: 'text',
  DestinationServiceID: 'text',
  LocalServiceAddress: 'text',
  LocalServicePort: 'number',
  Mode: 'text',
});

export const NODE: Shape = record({
  ID: 'text',
  Node: 'text',
  Address: 'text',
  Datacenter: 'text',
  TaggedAddresses: map('text'),
  Meta: map('text'),
});

/** Also for the services of an agent. */
export const SERVICE: Shape = record({
  Kind: 'text',
  ID: 'text',
  Service: 'text',
  Tags: list('text'),
  Address: 'text',
  TaggedAddresses: PLACES,
  Meta: map('text'),
  Port: 'number',
  SocketPath: 'text',
  Weights: WEIGHTS,
  EnableTagOverride: 'boolean',
  Proxy: PROXY,
  Connect: CONNECT,
  PeerName: 'text',
});

export const SERVICE_NODE: Shape = record({
  ID: 'text',
  Node: 'text',
  Address: 'text',
  Datacenter: 'text',
  TaggedAddresses: map('text'),
  NodeMeta: map('text'),
  ServiceKind: 'text',
  ServiceID: 'text',
  ServiceName: 'text',
  ServiceTags: list('text'),
  ServiceAddress: 'text',
  ServiceTaggedAddresses: PLACES,
  ServiceWeights: WEIGHTS,
  ServiceMeta: map('text'),
  ServicePort: 'number',
  ServiceSocketPath: 'text',
  ServiceEnableTagOverride: 'boolean',
  ServiceProxy: PROXY,
  ServiceConnect: CONNECT,
  PeerName: 'text',
});

export const CHECK: Shape = record({
  Node: 'text',
  CheckID: 'text',
  Name: 'text',
  Status: 'text',
  Notes: 'text',
  Output: 'text',
  ServiceID: 'text',
  ServiceName: 'text',
  ServiceTags: list('text'),
  Type: 'text',
  Interval: 'text',
  Timeout: 'text',
});

export const SERVICE_ENTRY: Shape = record({ Node: NODE, Service: SERVICE, Checks: list(CHECK) });
