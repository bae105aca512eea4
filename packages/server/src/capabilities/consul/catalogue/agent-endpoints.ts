/** /v1/agent: the caller's node, the members, and the agents, among which observers count. */

import {
  type CatalogueNode,
  type CatalogueStep,
  catalogueModule,
  type MemberFacts,
  NODE_ALIVE,
} from '@synod/coordination';
import type { MemberList } from '@synod/coordination/service/service-api.ts';
import { type ConsulAnswer, empty, json } from '../calls/answer.ts';
import { type ConsulCall, promised } from '../calls/consul-call.ts';
import { ConsulError } from '../calls/consul-error.ts';
import { CONSUL_VERSION } from '../calls/consul-member.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { nodeAddress, nodeIdOf, nodeOfCall, SERVER_PORT, serverAddress } from './agent-node.ts';
import { readNow } from './agent-state.ts';
import { objectOf } from './answers.ts';
import { required } from './catalogue-reading.ts';
import { changeCatalogue } from './changes.ts';

export const AGENT_ROUTES: readonly ConsulRoute[] = [
  { method: 'GET', path: '/v1/agent/self', access: 'user', handler: self },
  { method: 'GET', path: '/v1/agent/members', access: 'user', handler: members },
  {
    method: 'GET',
    path: '/v1/agent/version',
    access: 'public',
    handler: () => json({ SHA: '', BuildDate: BUILD_DATE, HumanVersion: CONSUL_VERSION, FIPS: '' }),
  },
  { method: 'PUT', path: '/v1/agent/join/*address', access: 'root', handler: join },
  { method: 'PUT', path: '/v1/agent/force-leave/*node', access: 'root', handler: forceLeave },
];

const BUILD_DATE = '1970-01-01T00:00:01Z';
const SERF_PORT = 8301;

/** As Consul numbers them. */
const ALIVE = 1;
const FAILED = 4;

interface Cluster {
  readonly members: readonly MemberFacts[];
  readonly silent: readonly string[];
}

/** From this member's own state, so that it describes itself without a quorum too. */
export async function clusterOf(call: ConsulCall): Promise<Cluster> {
  const list = await promised<MemberList>((completion) => call.service.members(false, completion));
  const silent = await call.read(catalogueModule, ({ silentMembers }) => silentMembers, false);
  return { members: list.members, silent };
}

async function self(call: ConsulCall): Promise<ConsulAnswer> {
  const { member, service } = call;
  const cluster = await clusterOf(call);
  const { leader, term, commitIndex, appliedIndex } = service.status();
  const own = cluster.members.find(({ id }) => id === service.memberId);
  const leading = cluster.members.find(({ id }) => id === leader);
  const { facts, owner } = nodeOfCall(call);
  const isServer = owner === 'member' && !member.isObserver;
  const node =
    owner === 'member'
      ? facts
      : await call.read(catalogueModule, (catalogue) => catalogue.node(facts.name)?.facts ?? facts, false);
  const asMember = own === undefined ? null : memberAnswer(call, own, cluster);
  return json({
    Config: {
      Datacenter: member.datacenter,
      PrimaryDatacenter: member.datacenter,
      NodeName: node.name,
      NodeID: node.id,
      Revision: '',
      Server: isServer,
      Version: CONSUL_VERSION,
      BuildDate: BUILD_DATE,
    },
    DebugConfig: { SessionTTLMin: '10s' },
    Coord: null,
    Member: isServer ? asMember : hostAnswer(call, node, true),
    Stats: {
      consul: {
        server: String(isServer),
        leader: String(isServer && leader === service.memberId),
        // Synod's own: the member that answers, so that `consul info` shows which one an agent uses.
        server_addr: own === undefined ? '' : serverAddress(own),
        leader_addr: leading === undefined ? '' : serverAddress(leading),
      },
      raft: { term: String(term), commit_index: String(commitIndex), applied_index: String(appliedIndex) },
    },
    Meta: objectOf(node.meta ?? []),
    xDS: { SupportedProxies: {}, Port: -1, Ports: { Plaintext: -1, TLS: -1 } },
  });
}

async function members(call: ConsulCall): Promise<ConsulAnswer> {
  const cluster = await clusterOf(call);
  const isWide = call.query.has('wan');
  // One inside an application has no address, and is no agent.
  const observers = isWide ? [] : call.member.observers().filter(({ clientUrls }) => clientUrls.length > 0);
  const seen = await call.read(
    catalogueModule,
    (catalogue, permits) =>
      [
        ...cluster.members.map((one) => memberAnswer(call, one, cluster)),
        ...observers.map(({ id, name, peerUrls, clientUrls }) =>
          hostAnswer(
            call,
            { name, id: nodeIdOf(id), address: nodeAddress([...peerUrls, ...clientUrls]) },
            !cluster.silent.includes(id),
          ),
        ),
        ...(isWide ? [] : catalogue.agents()).map(({ node, isAlive }) => hostAnswer(call, node, isAlive)),
      ].filter(({ Name }) => permits.sees('node', Name)),
    false,
  );
  return json(isWide ? seen.map((one) => ({ ...one, Name: `${one.Name}.${call.member.datacenter}` })) : seen);
}

function memberAnswer(call: ConsulCall, facts: MemberFacts, { members: all, silent }: Cluster) {
  const node = { name: facts.name, id: nodeIdOf(facts.id), address: addressOf(facts) };
  const host = hostAnswer(call, node, !silent.includes(facts.id));
  const tags = { role: 'consul', port: String(SERVER_PORT), expect: String(all.length), raft_vsn: '3' };
  return { ...host, Tags: { ...host.Tags, ...tags } };
}

function hostAnswer(
  { member }: ConsulCall,
  { name, id, address }: Pick<CatalogueNode, 'name' | 'id' | 'address'>,
  isAlive: boolean,
) {
  return {
    Name: name,
    Addr: address,
    Port: SERF_PORT,
    Tags: { role: 'node', dc: member.datacenter, id, build: CONSUL_VERSION, vsn: '2', segment: '' },
    Status: isAlive ? ALIVE : FAILED,
    ProtocolMin: 1,
    ProtocolMax: 5,
    ProtocolCur: 2,
    DelegateMin: 2,
    DelegateMax: 5,
    DelegateCur: 4,
  };
}

function addressOf({ peerUrls }: MemberFacts): string {
  return nodeAddress(peerUrls);
}

/** Members join by Synod's own commands. Asking one to join those that it already knows succeeds, as in Consul. */
async function join(call: ConsulCall): Promise<ConsulAnswer> {
  const address = required(call, 'address', 'address');
  const { members: all } = await clusterOf(call);
  const host = address.replace(/:\d+$/, '');
  if (all.some((one) => addressOf(one) === host || one.name === host)) return empty();
  throw new ConsulError(
    500,
    `1 error occurred: no member has the address ${address}: add it with synod member add, and start it`,
  );
}

/** Removes the node of a member or agent that cannot be reached. */
async function forceLeave(call: ConsulCall): Promise<ConsulAnswer> {
  const name = required(call, 'node', 'node name');
  const found = await readNow(call, (catalogue) => {
    const node = catalogue.node(name)?.facts;
    const hasFailed = catalogue.hasAgent(name) && catalogue.statusOf(name, NODE_ALIVE) === 'critical';
    return node && { node, isSilent: hasFailed || catalogue.silentMembers.includes(node.member) };
  });
  if (found === undefined) throw new ConsulError(500, `agent: No node found with name '${name}'`);
  const steps: CatalogueStep[] = found.isSilent ? [{ kind: 'removeNode', node: found.node.name }] : [];
  if (steps.length > 0) await changeCatalogue(call, steps);
  return empty();
}
