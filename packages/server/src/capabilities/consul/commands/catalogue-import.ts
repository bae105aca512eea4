/**
 * Makes the nodes of a target, with their services and the last results of their checks, equal to those of a running Consul. A note
 * in the target has a fingerprint of each record that an import from this source wrote.
 */
import { hash } from 'node:crypto';
import { NODE_ALIVE } from '@synod/coordination/sessions/node-checks.ts';
import type { Finding, Findings } from '../../../services/imports/copying/findings.ts';
import type { ImportRules } from '../../../services/imports/copying/import-options.ts';
import { JsonFields } from '../calls/json.ts';
import { externalCheck, externalNode, externalService } from '../catalogue/external-records.ts';
import type { ConsulHttp } from './consul-http.ts';

export interface CatalogueImport {
  readonly source: ConsulHttp;
  readonly target: ConsulHttp;
  readonly sourceNumber: number;
  readonly rules: ImportRules;
  /** The catalogue does not say how an agent runs its checks. So a copy of an agent's service keeps its last health for ever. */
  readonly copiesAgents: boolean;
}

/** The fields that the copy looks at. The others are passed on. */
interface ListedNode {
  readonly Node: string;
  readonly Meta: unknown;
}
interface ListedService {
  readonly ID: string;
  readonly Service: string;
  readonly Kind?: string;
}
interface ListedCheck {
  readonly Node: string;
  readonly CheckID: string;
  readonly ServiceID: string;
}
type NodeServices = { readonly Services: Readonly<Record<string, ListedService>> | null } | null | undefined;

/** A node, a service or a check. */
interface Entry {
  readonly node: string;
  readonly print: string;
  /** The bodies that register and deregister it. */
  readonly register: object;
  readonly deregister: object;
  /** The name of the entry that takes this one with it when it is deregistered. */
  readonly parent?: string;
}

interface Listing {
  /** By name. Each stands behind its parent. */
  readonly entries: Map<string, Entry>;
  /** Names of nodes that an agent looks after. */
  readonly agents: ReadonlySet<string>;
  /** Of those, the servers. */
  readonly servers: ReadonlySet<string>;
  /** Names of proxies and gateways. They have no entries. */
  readonly mesh: readonly string[];
  readonly index: number;
}

const OF_AGENTS: Finding = {
  text: 'services of agents, which must register again (--catalog all copies them)',
  isHarmless: true,
};

const OF_MESH: Finding = {
  text: 'proxies and gateways of the service mesh, which were left out',
  isHarmless: true,
};

export async function importCatalogue(job: CatalogueImport, findings: Findings): Promise<void> {
  const { source, target, rules } = job;
  const notePath = `/v1/import/catalogue/${job.sourceNumber}`;
  const [original, copy, note] = await Promise.all([
    listingOf(source),
    listingOf(target),
    target.get(notePath),
  ]);
  // What is hidden would count as deleted.
  if (source.hasHidden) return;
  const wanted = wantedOf(original, copy, job, findings);
  const imported = new Set((note as { readonly prints: readonly string[] }).prints);
  const isOwn = (entry: Entry): boolean => imported.has(entry.print);
  // Before the writes, so that an interrupted import knows them later.
  const prints = new Set(
    [...wanted.values(), ...[...copy.entries.values()].filter(isOwn)].map(({ print }) => print),
  );
  await target.put(notePath, { prints: [...prints].sort(), index: original.index });

  const staying = new Set<string | undefined>();
  for (const [name, entry] of [...copy.entries].reverse()) {
    if (wanted.has(name) || (copy.agents.has(entry.node) && !isOwn(entry))) staying.add(entry.parent);
    else if (!staying.has(name) && (isOwn(entry) || rules.others === 'delete')) {
      await target.put('/v1/catalog/deregister', entry.deregister);
      findings.mended(name);
    } else {
      staying.add(entry.parent);
      findings.ofOthers(name, false);
    }
  }
  findings.countEqual('records of the catalogue', 0);
  for (const [name, entry] of wanted) {
    const present = copy.entries.get(name);
    if (present?.print === entry.print) findings.countEqual('records of the catalogue', 1);
    else if (present !== undefined && !isOwn(present) && rules.overwrite !== true)
      findings.ofOthers(name, true);
    else {
      await target.put('/v1/catalog/register', entry.register);
      findings.mended(name);
    }
  }
}

function wantedOf(
  original: Listing,
  copy: Listing,
  { copiesAgents }: CatalogueImport,
  findings: Findings,
): Map<string, Entry> {
  const services = [...original.entries].filter(([, { register }]) => 'Service' in register);
  const withServices = new Set(services.map(([, { node }]) => node));
  const isCopied = (node: string): boolean =>
    !original.agents.has(node) || (copiesAgents && withServices.has(node));
  for (const [name, { node }] of services) if (!isCopied(node)) findings.add(OF_AGENTS, name);
  for (const name of original.mesh) findings.add(OF_MESH, name);
  // A member of the target may have the name of an agent, and looks after its node itself.
  const isOfMember = (name: string, { node, parent, register }: Entry): boolean =>
    copy.servers.has(node) && (name === node || (parent === node && 'Check' in register));
  return new Map(
    [...original.entries].filter(([name, entry]) => isCopied(entry.node) && !isOfMember(name, entry)),
  );
}

async function listingOf(side: ConsulHttp): Promise<Listing> {
  const [nodes, checks, servicesIndex] = await Promise.all([
    side.list<ListedNode>('/v1/catalog/nodes?consistent'),
    side.list<ListedCheck>('/v1/health/state/any?consistent'),
    side.indexOf('/v1/catalog/services'),
  ]);
  const checksOn = Map.groupBy(checks.items, ({ Node }) => Node);
  const servers = new Set<string>();
  const mesh: string[] = [];
  const entries = await Promise.all(
    nodes.items.map(async (node) => {
      const found = (await side.get(`/v1/catalog/node/${encodeURIComponent(node.Node)}`)) as NodeServices;
      const services = Object.values(found?.Services ?? {});
      if (services.some(({ Service }) => Service === 'consul')) servers.add(node.Node);
      for (const { ID, Kind } of services) if (Kind) mesh.push(`${node.Node}/service/${ID}`);
      // Without Consul's own servers, and the proxies and gateways of its mesh.
      const plain = services.filter(({ Service, Kind }) => Service !== 'consul' && !Kind);
      return entriesOf(node, plain, checksOn.get(node.Node) ?? []);
    }),
  );
  const agents = new Set(
    checks.items.filter(({ CheckID }) => CheckID === NODE_ALIVE).map(({ Node }) => Node),
  );
  return {
    entries: new Map(entries.flat()),
    agents,
    servers,
    mesh,
    index: Math.max(nodes.index, checks.index, servicesIndex),
  };
}

function entriesOf(
  listed: ListedNode,
  services: readonly ListedService[],
  checks: readonly ListedCheck[],
): [string, Entry][] {
  const { Meta, ...fields } = listed;
  const { Node: node } = listed;
  const on = { Node: node, SkipNodeUpdate: true };
  const ofService = (id: string): string => `${node}/service/${id}`;
  // Of what the target would store, so that the forms of two releases do not matter.
  const printOf = (facts: object): string => hash('sha256', JSON.stringify(facts), 'base64url').slice(0, 11);
  const own: Entry = {
    node,
    print: printOf(externalNode(new JsonFields(listed), 'Meta')),
    register: { ...fields, NodeMeta: Meta, Datacenter: '' },
    deregister: { Node: node },
  };
  const ofServices = services.map((Service): [string, Entry] => {
    const print = printOf({ ...externalService(new JsonFields(Service), node), details: '' });
    const deregister = { Node: node, ServiceID: Service.ID };
    return [ofService(Service.ID), { node, print, register: { ...on, Service }, deregister, parent: node }];
  });
  const ofChecks = checks
    .filter(({ ServiceID }) => ServiceID === '' || services.some(({ ID }) => ID === ServiceID))
    .map((Check): [string, Entry] => {
      const { CheckID, ServiceID } = Check;
      const print = printOf(externalCheck(new JsonFields(Check), node));
      const parent = ServiceID === '' ? node : ofService(ServiceID);
      return [
        `${node}/check/${CheckID}`,
        { node, print, register: { ...on, Check }, deregister: { Node: node, CheckID }, parent },
      ];
    });
  return [[node, own], ...ofServices, ...ofChecks];
}
