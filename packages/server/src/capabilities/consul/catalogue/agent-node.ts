/**
 * The node that a client of an agent means. In Consul, an agent runs beside the services that register with it. A member serves services
 * on other machines too, and these must not die with it. So a client on another machine gets a node of its own, named by its address.
 * A request that comes through `synod agent` means that agent's node.
 */

import { isIPv4, isIPv6 } from 'node:net';
import type { CatalogueNode, CatalogueService, CatalogueStep, MemberFacts, Pairs } from '@synod/coordination';
import { reachability } from '@synod/coordination';
import { CLIENT_NODE_PREFIX } from '@synod/coordination/catalogue/agent-nodes.ts';
import { knownInterfaces } from '@synod/network/sockets/default-host.ts';
import { hostOf } from '@synod/network/sockets/socket-url.ts';
import type { ConsulCall } from '../calls/consul-call.ts';
import { CONSUL_VERSION, type ConsulMember } from '../calls/consul-member.ts';
import { uuidFrom, uuidOf } from '../calls/uuid.ts';
import { isLoopback } from '../checks/target-rules.ts';

/** The service that members register themselves as, and the port that clients expect there. */
export const SERVER_SERVICE = 'consul';
export const SERVER_PORT = 8300;

export interface AgentNode {
  readonly facts: CatalogueNode;
  /** `client`: it was made for a client without an agent, so it goes when nothing is on it any more. */
  readonly owner: 'member' | 'client' | 'agent';
}

export function nodeOfCall({
  member,
  remoteAddress,
  agent,
}: Pick<ConsulCall, 'member' | 'remoteAddress' | 'agent'>): AgentNode {
  const address = plainAddress(remoteAddress);
  if (agent !== undefined) return { facts: hostNode({ ...agent, address }), owner: 'agent' };
  // A namespace loses the member's node when it moves.
  if (!member.agent.hasNodesForClients || (isThisMachine(address) && !member.isNamespace))
    return { facts: memberNode(member), owner: 'member' };
  const name = CLIENT_NODE_PREFIX + address.replace(/[^\da-f]+/gi, '-').replace(/^-|-$/g, '');
  // Traefik tells instances apart by the ids of their nodes.
  return { facts: hostNode({ name, id: uuidFrom(`node ${address}`), address }), owner: 'client' };
}

export function hostNode(
  { name, id, address }: Pick<CatalogueNode, 'name' | 'id' | 'address'>,
  meta?: Pairs,
): CatalogueNode {
  return { name, id, address, taggedAddresses: taggedAddressesOf(address), meta, member: '' };
}

export function isThisMachine(remoteAddress: string): boolean {
  const address = plainAddress(remoteAddress);
  return isLoopback(address) || address === '' || ownAddresses().has(address);
}

/** What makes sure that the node is there. An agent's heartbeats do that for its node. */
export function stepsForNode({ facts, owner }: AgentNode): readonly CatalogueStep[] {
  if (owner === 'agent') return [];
  return [
    { kind: 'ensureNode', node: facts },
    { kind: 'setCheck', check: reachability(facts.name, true), keepsStatus: true },
  ];
}

/** The address of a member's own node. Clients would look for `localhost` on their own machine. */
export function nodeAddress(peerUrls: readonly string[]): string {
  const host = peerUrls[0] === undefined ? '' : hostOf(peerUrls[0]);
  return host === 'localhost' ? '127.0.0.1' : host;
}

/** Consul's servers are named by the port of their log. Synod has no such port, but clients only show it. */
export function serverAddress({ peerUrls }: Pick<MemberFacts, 'peerUrls'>): string {
  const host = nodeAddress(peerUrls);
  return `${isIPv6(host) ? `[${host}]` : host}:${SERVER_PORT}`;
}

/** The id of a member's own node. */
export function nodeIdOf(memberId: string): string {
  return uuidOf(memberId.padStart(32, '0'));
}

export function memberNode({ nodeName, nodeId, service, agent }: ConsulMember): CatalogueNode {
  return {
    name: nodeName,
    id: nodeId,
    address: agent.address,
    taggedAddresses: taggedAddressesOf(agent.address),
    meta: [
      { name: 'consul-network-segment', value: '' },
      { name: 'consul-version', value: CONSUL_VERSION },
      ...agent.nodeMeta,
    ],
    member: service.memberId,
  };
}

export function serverService({ nodeName }: ConsulMember): CatalogueService {
  return {
    node: nodeName,
    id: SERVER_SERVICE,
    name: SERVER_SERVICE,
    kind: '',
    tags: [],
    address: '',
    port: SERVER_PORT,
    socketPath: '',
    taggedAddresses: [],
    meta: [{ name: 'version', value: CONSUL_VERSION }],
    passingWeight: 1,
    warningWeight: 1,
    enableTagOverride: false,
    details: '',
  };
}

function taggedAddressesOf(address: string): Pairs {
  const names = isIPv4(address) ? ['lan', 'lan_ipv4', 'wan', 'wan_ipv4'] : ['lan', 'wan'];
  return names.map((name) => ({ name, value: address }));
}

function plainAddress(address: string): string {
  return address.replace(/^::ffff:/i, '').replace(/%.*$/, '');
}

function ownAddresses(): ReadonlySet<string> {
  return new Set(
    Object.values(knownInterfaces()).flatMap((all) =>
      (all ?? []).map(({ address }) => plainAddress(address)),
    ),
  );
}
