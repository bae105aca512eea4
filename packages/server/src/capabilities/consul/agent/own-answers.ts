/** What an agent says about itself while no member answers. `consul maint` asks before it changes anything. */
import type { CatalogueCheck, CatalogueService } from '@synod/coordination';
import { CONSUL_VERSION } from '../calls/consul-member.ts';
import { agentServiceAnswer, checkAnswer, type Json } from '../catalogue/answers.ts';
import { filterOf } from '../catalogue/catalogue-reading.ts';
import { CHECK, SERVICE } from '../catalogue/shapes.ts';

export interface AgentKnowledge {
  readonly node: string;
  readonly address: string;
  readonly datacenter: string;
  readonly services: readonly CatalogueService[];
  readonly checks: readonly CatalogueCheck[];
}

/** Undefined: only a member can answer a GET of this path. */
export function ownAnswer(
  path: string,
  query: URLSearchParams,
  { node, address, datacenter, services, checks }: AgentKnowledge,
): Json | undefined {
  const stored = <Facts>(facts: Facts) => ({ facts, row: 0, createIndex: 0, modifyIndex: 0 });
  const by = (field: string, answers: Json[]): Json =>
    Object.fromEntries(answers.map((one) => [one[field], one]));
  switch (path) {
    case '/v1/agent/self':
      return {
        Config: { Datacenter: datacenter, NodeName: node, Server: false, Version: CONSUL_VERSION },
        Member: { Name: node, Addr: address },
      };
    case '/v1/agent/services': {
      const all = services.map((one) => agentServiceAnswer(stored(one), datacenter));
      return by('ID', all.filter(filterOf({ query }, SERVICE)));
    }
    case '/v1/agent/checks': {
      const owners = new Map(services.map((one) => [one.id, one]));
      const all = checks.map((one) => checkAnswer(stored(one), owners.get(one.serviceId)));
      return by('CheckID', all.filter(filterOf({ query }, CHECK)));
    }
    default:
      return undefined;
  }
}
