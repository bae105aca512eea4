/**
 * The nodes of application hosts. With an agent, a node's liveness is a check with a TTL, which the agent renews at the leader's clock.
 * Members decide by these names when they apply the log, so never change them.
 */
import { plain } from '../state/plain-name.ts';
import type { CatalogueCheck } from './catalogue-records.ts';
import { reachability } from './check-texts.ts';

/** From this cluster version on, an agent or a session keeps its node, and an agent's user changes no other node. */
export const AGENTS_SINCE = 6;
/** A node fails when the leader has not heard its agent for so long. */
export const AGENT_SILENT_AFTER_MS = 10_000;
/** A failed node is removed after three days, as in Consul. */
export const AGENT_FORGOTTEN_AFTER_MS = 72 * 60 * 60 * 1000;
/** The node of a host without an agent is named by its address. */
export const CLIENT_NODE_PREFIX = 'ip-';

const ROLE_PREFIX = 'synod-agent-of-';

export function agentLiveness(node: string): CatalogueCheck {
  const run = {
    home: '',
    isMovable: false,
    ttlMs: AGENT_SILENT_AFTER_MS,
    deregisterAfterMs: AGENT_FORGOTTEN_AFTER_MS,
  };
  return { ...reachability(node, true), run };
}

/** The role that makes a user the agent of a node. */
export function roleOfAgent(node: string): string {
  return ROLE_PREFIX + plain(node);
}

/** In lower case. Undefined: a user with these roles is no agent. */
export function nodeOfAgent(roles: readonly string[] = []): string | undefined {
  return roles.find((role) => role.startsWith(ROLE_PREFIX))?.slice(ROLE_PREFIX.length);
}
