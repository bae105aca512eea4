/** Chooses the node of a new session, so that it ends with its client's machine and with no other. */
import { type NewSession, NODE_ALIVE, plain } from '@synod/coordination';
import type { ConsulCall } from '../calls/consul-call.ts';
import { badRequest } from '../calls/consul-error.ts';
import { isThisMachine, nodeOfCall, stepsForNode } from '../catalogue/agent-node.ts';
import { readNow } from '../catalogue/agent-state.ts';
import { changeCatalogue } from '../catalogue/changes.ts';
import { newSession } from './new-session.ts';

const UNWATCHED =
  'this session would keep its locks for ever if your host died, because no agent runs there: give it a "TTL" and renew it, or run `synod agent` on the host. With "Checks": [] it lasts until it is destroyed';

/** Creates the node of a client without an agent. @throws ConsulError */
export async function placeSession(
  call: ConsulCall,
): Promise<{ readonly session: NewSession; readonly isOnClientNode?: true }> {
  const node = nodeOfCall(call);
  const { name } = node.facts;
  const session = newSession(call.fields(), name);
  const { nodeChecks, serviceChecks, leaseSeconds } = session;
  const isWatched = node.owner === 'agent' || isThisMachine(call.remoteAddress);
  const hasOwnChecks = [...nodeChecks, ...serviceChecks].some((id) => id !== NODE_ALIVE);
  if ((isWatched && node.owner !== 'client') || hasOwnChecks || plain(session.node) !== plain(name))
    return { session };
  if (!isWatched && leaseSeconds === 0 && nodeChecks.length > 0) {
    // Members cannot tell a dead host from one behind a firewall, and a guess would take the lock from a live holder.
    if (node.owner === 'client') throw badRequest(UNWATCHED);
    // With --consul-client-nodes=false, the member's machine stands for those of its clients.
    return { session };
  }
  const { mayUse, exists } = await readNow(call, (catalogue, permits) => {
    // A namespace cannot fall back on the member's node, because a move ends the sessions there.
    if (call.member.isNamespace) permits.require('write', { kind: 'session', name });
    return {
      mayUse:
        node.owner === 'client' && catalogue.knowsAgents && permits.has('write', { kind: 'session', name }),
      exists: catalogue.check(name, NODE_ALIVE) !== undefined,
    };
  });
  // Without the member's check, a session on its node outlives it too.
  if (!mayUse) return { session: { ...session, node: call.member.nodeName, nodeChecks: [] } };
  if (!exists) await changeCatalogue(call, stepsForNode(node));
  return { session, isOnClientNode: true };
}
