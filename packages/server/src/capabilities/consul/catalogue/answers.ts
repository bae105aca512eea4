/** The records of the catalogue as Consul's clients see them. */
import type {
  CatalogueCheck,
  CatalogueNode,
  CatalogueService,
  Pairs,
  Stored,
  TaggedAddress,
} from '@synod/coordination';

export type Json = Readonly<Record<string, unknown>>;

/** What clients get for a service that is no part of a mesh. */
const NO_PROXY: Json = { Mode: '', MeshGateway: {}, Expose: {} };

export function nodeAnswer(
  { facts, createIndex, modifyIndex }: Stored<CatalogueNode>,
  datacenter: string,
): Json {
  return {
    ID: facts.id,
    Node: facts.name,
    Address: facts.address,
    Datacenter: datacenter,
    TaggedAddresses: objectOf(facts.taggedAddresses),
    Meta: objectOf(facts.meta),
    CreateIndex: createIndex,
    ModifyIndex: modifyIndex,
  };
}

export function nodeServiceAnswer({ facts, createIndex, modifyIndex }: Stored<CatalogueService>): Json {
  const {
    Proxy: proxy = NO_PROXY,
    Connect: connect = {},
    Locality: locality,
    Ports: ports,
  } = detailsOf(facts);
  return {
    ...(facts.kind === '' ? {} : { Kind: facts.kind }),
    ID: facts.id,
    Service: facts.name,
    Tags: facts.tags,
    Address: facts.address,
    ...taggedAddressesIn('TaggedAddresses', facts),
    Meta: objectOf(facts.meta),
    ...(facts.port === 0 ? {} : { Port: facts.port }),
    ...(ports === undefined ? {} : { Ports: ports }),
    ...(facts.socketPath === '' ? {} : { SocketPath: facts.socketPath }),
    Weights: weightsOf(facts),
    EnableTagOverride: facts.enableTagOverride,
    Proxy: proxy,
    Connect: connect,
    ...(locality === undefined ? {} : { Locality: locality }),
    PeerName: '',
    CreateIndex: createIndex,
    ModifyIndex: modifyIndex,
  };
}

/** A service with its node, as /v1/catalog/service has it. */
export function serviceNodeAnswer(
  service: Stored<CatalogueService>,
  node: Stored<CatalogueNode>,
  datacenter: string,
): Json {
  const { facts, createIndex, modifyIndex } = service;
  const {
    Proxy: proxy = NO_PROXY,
    Connect: connect = {},
    Locality: locality,
    Ports: ports,
  } = detailsOf(facts);
  return {
    ID: node.facts.id,
    Node: node.facts.name,
    Address: node.facts.address,
    Datacenter: datacenter,
    TaggedAddresses: objectOf(node.facts.taggedAddresses),
    NodeMeta: objectOf(node.facts.meta),
    ServiceKind: facts.kind,
    ServiceID: facts.id,
    ServiceName: facts.name,
    ServiceTags: facts.tags,
    ServiceAddress: facts.address,
    ...taggedAddressesIn('ServiceTaggedAddresses', facts),
    ServiceWeights: weightsOf(facts),
    ServiceMeta: objectOf(facts.meta) ?? {},
    ServicePort: facts.port,
    ...(ports === undefined ? {} : { ServicePorts: ports }),
    ServiceSocketPath: facts.socketPath,
    ServiceEnableTagOverride: facts.enableTagOverride,
    ServiceProxy: proxy,
    ServiceConnect: connect,
    ...(locality === undefined ? {} : { ServiceLocality: locality }),
    CreateIndex: createIndex,
    ModifyIndex: modifyIndex,
  };
}

/** `service`: the one that the check belongs to. Undefined: a check of the node. */
export function checkAnswer(
  { facts, createIndex, modifyIndex }: Stored<CatalogueCheck>,
  service: CatalogueService | undefined,
): Json {
  return {
    Node: facts.node,
    CheckID: facts.id,
    Name: facts.name,
    Status: facts.status,
    Notes: facts.notes,
    Output: facts.output,
    ServiceID: facts.serviceId,
    ServiceName: service?.name ?? '',
    ServiceTags: service?.tags ?? [],
    Type: facts.type,
    Interval: facts.interval,
    Timeout: facts.timeout,
    ExposedPort: 0,
    // Of a check that members run, clients see no definition.
    Definition: facts.run === undefined && facts.definition !== '' ? JSON.parse(facts.definition) : {},
    CreateIndex: createIndex,
    ModifyIndex: modifyIndex,
  };
}

/** A service as its agent shows it. */
export function agentServiceAnswer({ facts }: Stored<CatalogueService>, datacenter: string): Json {
  return {
    ...(facts.kind === '' ? {} : { Kind: facts.kind }),
    ID: facts.id,
    Service: facts.name,
    Tags: facts.tags,
    Meta: objectOf(facts.meta) ?? {},
    Port: facts.port,
    Address: facts.address,
    ...(facts.socketPath === '' ? {} : { SocketPath: facts.socketPath }),
    ...taggedAddressesIn('TaggedAddresses', facts),
    Weights: weightsOf(facts),
    EnableTagOverride: facts.enableTagOverride,
    ...detailsOf(facts),
    Datacenter: datacenter,
  };
}

export function objectOf(pairs: Pairs | undefined): Readonly<Record<string, string>> | null {
  return pairs === undefined ? null : Object.fromEntries(pairs.map(({ name, value }) => [name, value]));
}

function weightsOf({ passingWeight, warningWeight }: CatalogueService): Json {
  return { Passing: passingWeight, Warning: warningWeight };
}

function taggedAddressesIn(name: string, { taggedAddresses }: CatalogueService): Json {
  if (taggedAddresses.length === 0) return {};
  const place = ({ address, port }: TaggedAddress): Json => ({ Address: address, Port: port });
  return { [name]: Object.fromEntries(taggedAddresses.map((tagged) => [tagged.name, place(tagged)])) };
}

function detailsOf({ details }: CatalogueService): Json {
  return details === '' ? {} : (JSON.parse(details) as Json);
}
