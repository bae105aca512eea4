/** Copies the nodes of a running Consul, with their services and the last results of their checks. */
import { toJson } from '../calls/json.ts';
import type { ConsulHttp } from './consul-http.ts';

export interface CatalogueImport {
  readonly source: ConsulHttp;
  readonly target: ConsulHttp;
  /** The catalogue does not say how an agent runs its checks. So a copy of an agent's service keeps its last health for ever. */
  readonly copiesAgents: boolean;
  readonly overwrite: boolean;
  readonly onProgress: (done: number, all: number) => void;
}

export interface CatalogueTally {
  nodes: number;
  services: number;
  checks: number;
  /** Names of nodes with an agent that were left out. */
  readonly ofAgents: string[];
  /** As NODE or NODE/SERVICE: what the target has already. */
  readonly kept: string[];
}

/** The fields that the copy looks at. The others are passed on. */
interface SourceNode {
  readonly Node: string;
  readonly Meta: unknown;
}
interface SourceService {
  readonly ID: string;
  readonly Service: string;
  readonly Kind?: string;
}
interface SourceCheck {
  readonly CheckID: string;
  readonly ServiceID: string;
}
type NodeServices = { readonly Services: Readonly<Record<string, SourceService>> | null } | null;

const AGENT_CHECK = 'serfHealth';

/** @throws ConsulFailure */
export async function importCatalogue(job: CatalogueImport): Promise<CatalogueTally> {
  const nodes = await job.source.list<SourceNode>('/v1/catalog/nodes?consistent');
  const tally: CatalogueTally = { nodes: 0, services: 0, checks: 0, ofAgents: [], kept: [] };
  for (const [at, node] of nodes.entries()) {
    await copyNode(job, node, tally);
    job.onProgress(at + 1, nodes.length);
  }
  return tally;
}

async function copyNode(
  { source, target, copiesAgents, overwrite }: CatalogueImport,
  { Meta, ...node }: SourceNode,
  tally: CatalogueTally,
): Promise<void> {
  const name = encodeURIComponent(node.Node);
  const [found, present] = (await Promise.all(
    [source, target].map((side) => side.get(`/v1/catalog/node/${name}`)),
  )) as NodeServices[];
  // Removed since the list was made.
  if (!found) return;
  const checks = await source.list<SourceCheck>(`/v1/health/node/${name}`);
  // Without Consul's own servers, and the proxies and gateways of its mesh.
  const services = Object.values(found.Services ?? {}).filter(
    ({ Service, Kind }) => Service !== 'consul' && !Kind,
  );
  if (checks.some(({ CheckID }) => CheckID === AGENT_CHECK) && (!copiesAgents || services.length === 0)) {
    if (services.length > 0) tally.ofAgents.push(node.Node);
    return;
  }
  const register = async (serviceId: string, body: object): Promise<void> => {
    const Checks = checks.filter(({ ServiceID }) => ServiceID === serviceId);
    await target.put('/v1/catalog/register', Buffer.from(toJson({ ...body, Checks, Datacenter: '' }, false)));
    tally.checks += Checks.length;
  };
  const has = (id: string): boolean => Object.hasOwn(present?.Services ?? {}, id);
  // A member of the target may have the name of an agent, and looks after its node itself.
  if (present && (!overwrite || has('consul'))) tally.kept.push(node.Node);
  else {
    await register('', { ...node, NodeMeta: Meta });
    tally.nodes++;
  }
  for (const Service of services) {
    if (!overwrite && has(Service.ID)) tally.kept.push(`${node.Node}/${Service.ID}`);
    else {
      await register(Service.ID, { Node: node.Node, SkipNodeUpdate: true, Service });
      tally.services++;
    }
  }
}
