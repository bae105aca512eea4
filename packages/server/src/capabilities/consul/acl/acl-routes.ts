/** /v1/acl: Consul's tokens and policies as a second view of users and roles. They are on while authentication is enabled. */
import type { ConsulAnswer } from '../calls/answer.ts';
import { ConsulError, permissionDenied } from '../calls/consul-error.ts';
import type { ConsulRoute, RouteAccess } from '../calls/route.ts';
import { KvNames } from '../kv/kv-names.ts';
import { AclAccounts } from './acl-accounts.ts';
import { createPolicy, deletePolicy, listPolicies, readPolicy, updatePolicy } from './policy-endpoints.ts';
import {
  createToken,
  deleteToken,
  listTokens,
  readOwnToken,
  readToken,
  updateToken,
} from './token-endpoints.ts';

type Handler = (accounts: AclAccounts) => Promise<ConsulAnswer>;
type Endpoint = readonly [
  method: ConsulRoute['method'],
  path: string,
  handler: Handler,
  access?: RouteAccess,
];

const METHODS = ['GET', 'PUT', 'POST', 'DELETE'] as const;

/** For the root role, unless the line says otherwise. */
const ENDPOINTS: readonly Endpoint[] = [
  ['PUT', '/v1/acl/bootstrap', bootstrap, 'public'],
  ['GET', '/v1/acl/policies', listPolicies],
  ['PUT', '/v1/acl/policy', createPolicy],
  ['GET', '/v1/acl/policy/:id', readPolicy],
  ['GET', '/v1/acl/policy/name/:name', readPolicy],
  ['PUT', '/v1/acl/policy/:id', updatePolicy],
  ['DELETE', '/v1/acl/policy/:id', deletePolicy],
  ['GET', '/v1/acl/tokens', listTokens],
  ['PUT', '/v1/acl/token', createToken],
  ['GET', '/v1/acl/token/self', readOwnToken, 'user'],
  ['GET', '/v1/acl/token/:id', readToken],
  ['PUT', '/v1/acl/token/:id', updateToken],
  ['DELETE', '/v1/acl/token/:id', deleteToken],
  ...['/v1/acl/*rest', '/v1/agent/token/*kind'].flatMap((path) =>
    METHODS.map((method): Endpoint => [method, path, notServed]),
  ),
];

export function aclRoutes(kvPrefix: string): readonly ConsulRoute[] {
  const names = new KvNames(kvPrefix);
  /** A change takes several entries of the log, so this member makes one change at a time. */
  let lastChange: Promise<unknown> = Promise.resolve();
  return ENDPOINTS.map(([method, path, handle, access = 'root']) => ({
    method,
    path,
    access,
    handler: async (call) => {
      if (!call.service.authEnabled) throw new ConsulError(401, 'ACL support disabled');
      const accounts = await AclAccounts.open(call, names);
      if (method === 'GET') return handle(accounts);
      const change = lastChange.then(() => handle(accounts));
      // The caller gets the error.
      lastChange = change.catch(() => {});
      return change;
    },
  }));
}

/** Authentication cannot be enabled without a root user, so there always is a first token. */
function bootstrap(): never {
  throw permissionDenied('ACL bootstrap no longer allowed: use root:PASSWORD as the first token');
}

function notServed(): never {
  throw new ConsulError(404, "Invalid URL path: of Consul's ACL, only tokens and policies are served\n");
}
