/** Gives a new agent its node, and makes its secret a token with the rights of that node. */

import {
  type AuthCommand,
  type Catalogue,
  type CatalogueNode,
  catalogueModule,
  MEMBER_CALLER,
} from '@synod/coordination';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import { roleOfAgent } from '@synod/coordination/catalogue/agent-nodes.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { Host } from '../../../host/host.ts';
import { type OwnCall, OwnCallError } from '../../../host/own-calls.ts';
import { submit } from '../../../host/service-calls.ts';
import { admitByToken } from '../../../services/joining/token-check.ts';
import { permissionsOf } from '../acl/rule-spans.ts';
import { accessorOf, userOfToken } from '../acl/token-users.ts';
import { readModule, served } from '../calls/consul-call.ts';
import { badRequest, ConsulError } from '../calls/consul-error.ts';
import { JsonFields } from '../calls/json.ts';
import { refusalError } from '../calls/refusal-error.ts';
import { isUuid } from '../calls/uuid.ts';
import { KvNames } from '../kv/kv-names.ts';
import { describedNode, isAlive, nameTaken, stepsToClaim } from './host-claim.ts';

/** Members keep the nodes `synod-sdk-…` for the SDK's services. */
const NODE_NAME = /^(?!synod-sdk-)[a-z\d][a-z\d_.-]{0,127}$/;

/** Rejects with OwnCallError. */
export async function answerEnrolment(host: Host, call: OwnCall): Promise<{ name: string }> {
  const { roles } = await admitByToken(host, call, 'agent');
  const name = await enrolAgent(host.service, call.input, roles).catch((error: unknown) => {
    if (!(error instanceof ConsulError)) throw error;
    throw new OwnCallError(
      error.status === 500 ? STATUS.unavailable : STATUS.failedPrecondition,
      error.message,
    );
  });
  return { name };
}

/** May be repeated. `input`: an `AgentEnrolment`. `roles`: those of the join token. @returns the node's name @throws ConsulError */
export async function enrolAgent(
  service: CoordinationService,
  input: unknown,
  roles: readonly string[],
): Promise<string> {
  const fields = new JsonFields(input);
  const [name, secret] = [await nameFor(service, fields), fields.identifier('secret')];
  if (!NODE_NAME.test(name) || isUuid(name))
    throw badRequest(
      `${JSON.stringify(name)} cannot name a node: give --name up to 128 letters, digits, dots and dashes, which are no UUID and do not begin with synod-sdk-`,
    );
  const node = describedNode({ name, id: accessorOf(secret) }, fields);
  const [user, role] = [userOfToken(node.id), roleOfAgent(name)];
  const auth = await readModule(service, authModule, true, (facts) => facts);
  const held = auth.user(user)?.roles ?? [];
  if (!isUuid(secret) || (held.length > 0 && !held.includes(role)))
    throw badRequest('the secret of an agent must be a new UUID');
  const steps = await readModule(service, catalogueModule, false, (catalogue) => {
    const claim = stepsToClaim(catalogue, node);
    checkNameIsFree(catalogue, node, accessorOf(fields.identifier('formerSecret')));
    return claim;
  });
  const claimed = served(
    await submit(service, catalogueModule, { module: 'catalogue', kind: 'change', steps }, MEMBER_CALLER),
  );
  if (claimed.kind === 'failure') throw refusalError(claimed.reason.code);
  if (claimed.kind === 'catalogueRefused') throw nameTaken(name, 'an agent that has just started');
  const module = 'auth';
  const predecessors = auth
    .userNames()
    .filter((other) => other !== user && auth.user(other)?.roles.includes(role));
  const commands: readonly AuthCommand[] = [
    ...predecessors.map((other): AuthCommand => ({ module, kind: 'deleteUser', user: other })),
    { module, kind: 'addRole', role },
    { module, kind: 'replacePermissions', role, permissions: permissionsOfAgent(name) },
    { module, kind: 'addUser', user, passwordHash: undefined },
    { module, kind: 'replaceRoles', user, roles: [role, ...roles] },
  ];
  for (const command of commands) {
    const result = served(await submit(service, authModule, command, MEMBER_CALLER));
    if (result.kind === 'failure' && !['roleExists', 'userExists'].includes(result.reason.code))
      throw refusalError(result.reason.code);
  }
  return name;
}

async function nameFor(service: CoordinationService, fields: JsonFields): Promise<string> {
  const [name, address] = [fields.identifier('name'), fields.identifier('address')];
  if (fields.boolean('mayRename') !== true) return name;
  const isTaken = (catalogue: Catalogue): boolean =>
    catalogue.isOfMember(name) ||
    (isAlive(catalogue, name) && catalogue.node(name)?.facts.address !== address);
  return (await readModule(service, catalogueModule, true, isTaken))
    ? `${name}-${address.toLowerCase().replace(/\W+/g, '-')}`
    : name;
}

/** A rebuilt host may take the name of its dead predecessor. */
function checkNameIsFree(catalogue: Catalogue, { name, id }: CatalogueNode, formerId: string): void {
  // A node that takes another one's id replaces that one.
  if ((catalogue.nodeWithId(id)?.facts.name ?? name) !== name)
    throw badRequest('the secret of an agent must be a new UUID');
  const known = catalogue.node(name)?.facts;
  if (known === undefined || known.id === id || known.id === formerId || catalogue.isAbandoned(known)) return;
  if (isAlive(catalogue, name)) throw nameTaken(name, `the live agent at ${known.address}`);
  if (!catalogue.hasAgent(name))
    throw nameTaken(name, 'a node without an agent, until /v1/catalog/deregister removes it');
}

/** The catalogue confines the right to write services to the agent's node. */
function permissionsOfAgent(name: string) {
  return permissionsOf(
    [
      { kind: 'node', name: '', isPrefix: true, level: 'read' },
      { kind: 'node', name, isPrefix: false, level: 'write' },
      { kind: 'session', name, isPrefix: false, level: 'write' },
      { kind: 'service', name: '', isPrefix: true, level: 'write' },
    ],
    new KvNames(''),
  );
}
