/** How an agent takes its node: when it enrols, and when a heartbeat finds the node absent or failed. */
import { type Catalogue, type CatalogueNode, type CatalogueStep, NODE_ALIVE } from '@synod/coordination';
import { agentLiveness } from '@synod/coordination/catalogue/agent-nodes.ts';
import { UNCHECKED } from '@synod/coordination/catalogue/check-texts.ts';
import type { CallingAgent } from '../calls/consul-call.ts';
import { badRequest, ConsulError } from '../calls/consul-error.ts';
import type { JsonFields } from '../calls/json.ts';
import { refusalError } from '../calls/refusal-error.ts';
import { hostNode } from '../catalogue/agent-node.ts';
import { checkMeta, isAnyAddress, pairsOf } from '../catalogue/service-definition.ts';

/** `fields`: a `HostDescription`. @throws ConsulError */
export function describedNode(agent: CallingAgent, fields: JsonFields): CatalogueNode {
  const address = fields.identifier('address');
  if (!/^([\w.-]{1,253}|[\da-f]*:[\da-f]*:[\da-f:.]{0,40})$/i.test(address) || isAnyAddress(address))
    throw badRequest(
      `other hosts cannot reach ${JSON.stringify(address)}: give --address an IP address or a name, without a port`,
    );
  const meta = pairsOf(fields, 'meta') ?? [];
  checkMeta(meta);
  return hostNode({ ...agent, address }, meta);
}

export function isAlive(catalogue: Catalogue, node: string): boolean {
  return catalogue.hasAgent(node) && catalogue.statusOf(node, NODE_ALIVE) !== 'critical';
}

/** The steps fail if the node or its liveness has changed since this read, so only one of two claims succeeds. @throws ConsulError */
export function stepsToClaim(catalogue: Catalogue, node: CatalogueNode): readonly CatalogueStep[] {
  const { name } = node;
  if (!catalogue.knowsAgents) throw refusalError('clusterVersionTooLow');
  if (catalogue.isOfMember(name)) throw nameTaken(name, 'a member');
  return [
    { kind: 'setNode', node, index: catalogue.node(name)?.modifyIndex ?? 0 },
    {
      kind: 'setCheck',
      check: agentLiveness(name),
      index: catalogue.check(name, NODE_ALIVE)?.modifyIndex ?? 0,
    },
    ...(catalogue.statusOf(name, NODE_ALIVE) === 'critical' ? stepsToDiscardResults(catalogue, name) : []),
  ];
}

/** A service may have died with its host (AG8). Members have kept the aliases up to date. */
function stepsToDiscardResults(catalogue: Catalogue, node: string): readonly CatalogueStep[] {
  return catalogue
    .checksOn(node)
    .filter(({ facts }) => facts.status !== 'critical' && facts.type !== 'alias')
    .map(({ facts, modifyIndex: index }) => ({ kind: 'setCheck', check: { ...facts, ...UNCHECKED }, index }));
}

export function nameTaken(name: string, owner: string): ConsulError {
  return new ConsulError(409, `${name} is the name of ${owner}: choose another one with --name`);
}
