/** Reads nodes, services and checks that clients write straight into the catalogue. No agent looks after them. */
import {
  type CatalogueCheck,
  type CatalogueNode,
  type CatalogueService,
  type CheckStatus,
  plain,
} from '@synod/coordination';
import { ConsulError } from '../calls/consul-error.ts';
import { JsonFields } from '../calls/json.ts';
import { isUuid } from '../calls/uuid.ts';
import type { Json } from './answers.ts';
import { durationOf, headersOf, STATUSES, shownDuration } from './check-definition.ts';
import { isAnyAddress, pairsOf, serviceOf } from './service-definition.ts';

/** The fields of a check's definition. Each target gives the check its type. */
const TARGETS = ['HTTP', 'TCP', 'UDP', 'GRPC', 'H2PING'];
const TEXTS = [
  ...TARGETS,
  'Method',
  'Body',
  'TLSServerName',
  'OSService',
  'Shell',
  'DockerContainerID',
  'AliasNode',
  'AliasService',
  'SessionName',
];
const FLAGS = ['TLSSkipVerify', 'TCPUseTLS', 'GRPCUseTLS', 'H2PingUseTLS', 'DisableRedirects'];
export const DURATIONS = ['Interval', 'Timeout', 'DeregisterCriticalServiceAfter'];

/** @throws ConsulError, as do the others */
export function externalNode(fields: JsonFields, metaField: 'Meta' | 'NodeMeta'): CatalogueNode {
  const [name, id] = [fields.identifier('Node'), fields.identifier('ID')];
  if (name === '') throw new ConsulError(500, 'Must provide node');
  if (id !== '' && !isUuid(id)) throw new ConsulError(500, `Bad node ID: ${JSON.stringify(id)} is no UUID`);
  return {
    name,
    id,
    address: fields.text('Address') ?? '',
    taggedAddresses: pairsOf(fields, 'TaggedAddresses'),
    meta: pairsOf(fields, metaField),
    member: '',
  };
}

export function externalService(fields: JsonFields, node: string): CatalogueService {
  const name = fields.identifier('Service');
  if (name === '')
    throw new ConsulError(500, 'Must provide service name (Service.Service) when ID is provided');
  const service = serviceOf(fields, node, name);
  if (isAnyAddress(service.address)) throw new ConsulError(500, 'Invalid service address');
  return service;
}

/** The client reports its results by writing it again. Without `ServiceID` it is a check of the node. */
export function externalCheck(fields: JsonFields, node: string): CatalogueCheck {
  const id = fields.identifier('CheckID') || fields.identifier('Name');
  if (id === '') throw new ConsulError(500, 'Must provide the CheckID or the Name of a check');
  const named = fields.identifier('Node') || node;
  if (plain(named) !== plain(node))
    throw new ConsulError(
      500,
      `check node ${JSON.stringify(named)} does not match node ${JSON.stringify(node)}`,
    );
  const status = (fields.text('Status') || 'critical') as CheckStatus;
  if (!STATUSES.includes(status)) throw new ConsulError(500, `Invalid check status: '${status}'`);
  const definition = definitionOf(fields.object('Definition') ?? new JsonFields({}));
  return {
    node,
    id,
    name: fields.text('Name') ?? '',
    status,
    notes: fields.text('Notes') ?? '',
    output: fields.text('Output') ?? '',
    serviceId: fields.identifier('ServiceID'),
    type: fields.text('Type') || (TARGETS.find((name) => name in definition)?.toLowerCase() ?? ''),
    interval: fields.text('Interval') ?? '',
    timeout: fields.text('Timeout') ?? '',
    definition: JSON.stringify(definition),
    run: undefined,
  };
}

/** Keeps only known fields of the right type, because clients fail on a whole list if one check does not decode. */
function definitionOf(fields: JsonFields): Json {
  const all = [
    ...DURATIONS.map((name) => [name, durationOf(fields, name) > 0 && shownDuration(fields, name)]),
    ...TEXTS.map((name) => [name, fields.text(name)]),
    ...FLAGS.map((name) => [name, fields.boolean(name)]),
    ['Header', fields.has('Header') && headersOf(fields.get('Header'))],
    ['ScriptArgs', fields.texts('ScriptArgs')],
    ['TTL', Math.round(durationOf(fields, 'TTL') * 1e6)],
  ];
  return Object.fromEntries(all.filter(([, value]) => value));
}
