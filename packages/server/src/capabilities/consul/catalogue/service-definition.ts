/** Reads services as clients register them, at an agent or in the catalogue. */
import { isIP } from 'node:net';
import type { CatalogueCheck, CatalogueService, Pairs, TaggedAddress } from '@synod/coordination';
import { badRequest } from '../calls/consul-error.ts';
import { decodeFailed, JsonFields } from '../calls/json.ts';
import { type CheckContext, checkOf } from './check-definition.ts';
import { serviceDetailsOf } from './service-details.ts';

/** As in Consul. */
const META_PAIRS_MAX = 64;
const META_NAME_BYTES_MAX = 128;
const META_VALUE_BYTES_MAX = 512;
const WEIGHT_MAX = 65_535;

/** A service with its checks, as an agent takes it. @throws ConsulError */
export function registrationOf(
  fields: JsonFields,
  context: CheckContext,
): { readonly service: CatalogueService; readonly checks: readonly CatalogueCheck[] } {
  const name = fields.identifier('Name');
  if (name === '') throw badRequest('Missing service name');
  const service = serviceOf(fields, context.node, name);
  if (isAnyAddress(service.address)) throw badRequest('Invalid service address');
  checkMeta(service.meta ?? []);
  return { service: withDefaults(service), checks: checksOf(fields, service, context) };
}

export function replacesChecks(query: URLSearchParams): boolean {
  return /^(true|1|)$/i.test(query.get('replace-existing-checks') ?? 'false');
}

/** What an agent adds to a definition. */
function withDefaults(service: CatalogueService): CatalogueService {
  const { address, port, taggedAddresses } = service;
  const version = isIP(address);
  const added = (version === 0 ? [] : [`lan_ipv${version}`, `wan_ipv${version}`])
    .filter((name) => taggedAddresses.every((given) => given.name !== name))
    .map((name) => ({ name, address, port }));
  return { ...service, meta: service.meta ?? [], taggedAddresses: [...taggedAddresses, ...added] };
}

/** `name`: the field with the service's name. @throws ConsulError */
export function serviceOf(fields: JsonFields, node: string, name: string): CatalogueService {
  const weights = weightsOf(fields);
  return {
    node,
    id: fields.identifier('ID') || name,
    name,
    kind: fields.text('Kind') ?? '',
    tags: fields.texts('Tags') ?? [],
    address: fields.text('Address') ?? '',
    port: fields.port('Port') || defaultPortOf(fields),
    socketPath: fields.text('SocketPath') ?? '',
    taggedAddresses: taggedAddressesOf(fields),
    meta: pairsOf(fields, 'Meta'),
    ...weights,
    enableTagOverride: fields.boolean('EnableTagOverride') ?? false,
    details: serviceDetailsOf(fields),
  };
}

/** Go's client sends zeros for what was not given. */
function weightsOf(fields: JsonFields): Pick<CatalogueService, 'passingWeight' | 'warningWeight'> {
  const given = fields.object('Weights');
  const [passing, warning] = ['Passing', 'Warning'].map((kind) => Number(given?.integer(kind) ?? 0)) as [
    number,
    number,
  ];
  if (passing === 0 && warning === 0) return { passingWeight: 1, warningWeight: 1 };
  if (passing < 1 || warning < 0 || Math.max(passing, warning) > WEIGHT_MAX)
    throw badRequest('Invalid Weights: Passing must be greater than 0 and less than 65536');
  return { passingWeight: passing, warningWeight: warning };
}

/** The checks of a new service, from both fields. @throws ConsulError */
function checksOf(fields: JsonFields, service: CatalogueService, context: CheckContext): CatalogueCheck[] {
  const given = checksIn(fields).filter(({ isBlank }) => !isBlank);
  return given.map((check, at) =>
    checkOf(check, context, {
      id: given.length === 1 ? `service:${service.id}` : `service:${service.id}:${at + 1}`,
      serviceId: service.id,
      name: `Service '${service.name}' check`,
    }),
  );
}

/** A registration may have one check, a list of checks, or both. */
export function checksIn(fields: JsonFields): readonly JsonFields[] {
  const single = fields.object('Check');
  return [...(single === undefined ? [] : [single]), ...fields.objects('Checks')];
}

/** A server may listen at these addresses, but no client can connect to them. */
export function isAnyAddress(address: string): boolean {
  return address === '0.0.0.0' || address === '::' || address === '[::]';
}

/** Of several named ports, DNS and older clients get this one. */
function defaultPortOf(fields: JsonFields): number {
  return (
    fields
      .objects('Ports')
      .find((port) => port.boolean('Default'))
      ?.port('Port') ?? 0
  );
}

function taggedAddressesOf(fields: JsonFields): readonly TaggedAddress[] {
  return entriesOf(fields, 'TaggedAddresses').map(([name, value]) => {
    const place = new JsonFields(value);
    return { name, address: place.text('Address') ?? '', port: place.port('Port') };
  });
}

/** Undefined if the field is absent. @throws ConsulError */
export function pairsOf(fields: JsonFields, name: string): Pairs | undefined {
  if (!fields.has(name)) return undefined;
  return entriesOf(fields, name).map(([key, value]) => {
    if (typeof value !== 'string') throw decodeFailed(`'${name}[${key}]' expected a string`);
    return { name: key, value };
  });
}

/** What only agents check. @throws ConsulError */
export function checkMeta(meta: Pairs): void {
  const refuse = (problem: string): never => {
    throw badRequest(`Invalid Service Meta: ${problem}`);
  };
  if (meta.length > META_PAIRS_MAX) refuse(`more than ${META_PAIRS_MAX} key/value pairs`);
  for (const { name, value } of meta) {
    if (!/^[\w-]+$/.test(name)) refuse(`Key ${JSON.stringify(name)} contains invalid characters`);
    if (name.length > META_NAME_BYTES_MAX)
      refuse(`Key is too long (limit: ${META_NAME_BYTES_MAX} characters)`);
    if (value.length > META_VALUE_BYTES_MAX)
      refuse(`Value is too long (limit: ${META_VALUE_BYTES_MAX} characters)`);
  }
}

/** Sorted by name. */
function entriesOf(fields: JsonFields, name: string): readonly (readonly [string, unknown])[] {
  const value = fields.get(name) ?? {};
  if (typeof value !== 'object' || Array.isArray(value)) throw decodeFailed(`'${name}' expected a map`);
  return Object.entries(value as object).sort(([a], [b]) => (a < b ? -1 : 1));
}
