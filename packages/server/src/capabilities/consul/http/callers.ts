/**
 * Finds out who sends a request. A token is one that /v1/acl or etcd's API issued, or `name:password` of a user. So Consul's clients have
 * the rights that the user's roles give, and no others. Does not decide what the caller may do.
 */

import type { IncomingMessage } from 'node:http';
import type { AuthFacts, Caller } from '@synod/coordination';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import { nodeOfAgent } from '@synod/coordination/catalogue/agent-nodes.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { PasswordHasher } from '../../../base/passwords/password-hasher.ts';
import { certificateUser } from '../../../host/http/certificate-user.ts';
import type { Tokens } from '../../../host/tokens/tokens.ts';
import { ANONYMOUS, accessorOf, userOfToken } from '../acl/token-users.ts';
import { type CallingAgent, readModule } from '../calls/consul-call.ts';
import { ConsulError } from '../calls/consul-error.ts';
import { AGENT_HEADER, AGENT_REFUSED_HEADER, tokenOf } from '../calls/request-token.ts';
import { isUuid } from '../calls/uuid.ts';

export interface CallerFinderParts {
  readonly service: CoordinationService;
  readonly tokens: Tokens;
  readonly passwords: PasswordHasher;
  readonly commonNameIsUser: boolean;
}

export class CallerFinder {
  private readonly parts: CallerFinderParts;

  constructor(parts: CallerFinderParts) {
    this.parts = parts;
  }

  /** Undefined: the request does not say, or authentication is disabled. @throws ConsulError if it has a wrong token */
  async find(
    request: IncomingMessage,
    query: URLSearchParams,
    linearizable: boolean,
  ): Promise<Caller | undefined> {
    const { service, commonNameIsUser } = this.parts;
    if (!service.authEnabled) return undefined;
    const token = tokenOf(request.headers, query) || String(request.headers[AGENT_HEADER] ?? '');
    if (token === '') {
      const certified = commonNameIsUser ? callerOfCertificate(request, service.authRevision) : undefined;
      return certified ?? this.callerOfAccessor(ANONYMOUS, linearizable);
    }
    const caller = isUuid(token)
      ? await this.callerOfAccessor(accessorOf(token), linearizable)
      : ((await this.callerOfPassword(token, request, linearizable)) ?? (await this.callerOfToken(token)));
    if (caller === undefined) throw new ConsulError(403, 'ACL not found');
    return caller;
  }

  /** Undefined: the request came without an agent. @throws ConsulError if the cluster does not know the agent */
  async agentOf({ headers }: IncomingMessage): Promise<CallingAgent | undefined> {
    const secret = headers[AGENT_HEADER];
    if (secret === undefined) return undefined;
    const id = accessorOf(String(secret));
    // A refusal ends the agent, so it must not come from a member that lags.
    for (const linearizable of [false, true]) {
      const name = nodeOfAgent((await this.accounts(linearizable)).user(userOfToken(id))?.roles);
      if (name !== undefined) return { name, id };
    }
    throw new ConsulError(403, 'ACL not found: the credential of this agent was revoked', {
      [AGENT_REFUSED_HEADER]: 'true',
    });
  }

  private accounts(linearizable: boolean): Promise<AuthFacts> {
    return readModule(this.parts.service, authModule, linearizable, (auth) => auth);
  }

  private async callerOfAccessor(accessor: string, linearizable: boolean): Promise<Caller | undefined> {
    const name = userOfToken(accessor);
    const facts = await this.accounts(linearizable);
    const user = facts.user(name);
    if (user === undefined || (accessor === ANONYMOUS && user.roles.length === 0)) return undefined;
    return { kind: 'user', name, authRevision: facts.revision };
  }

  private callerOfToken(token: string): Promise<Caller | undefined> {
    return new Promise((resolve) => this.parts.tokens.identify(token, (owner) => resolve(owner?.caller())));
  }

  private async callerOfPassword(
    token: string,
    { socket }: IncomingMessage,
    linearizable: boolean,
  ): Promise<Caller | undefined> {
    const colon = token.indexOf(':');
    if (colon < 0) return undefined;
    const name = token.slice(0, colon);
    const facts = await this.accounts(linearizable);
    const authRevision = facts.revision;
    const matches = await this.parts.passwords.verify(
      {
        user: name,
        password: token.slice(colon + 1),
        address: socket.remoteAddress,
        isGone: () => socket.destroyed,
      },
      facts.user(name)?.passwordHash,
    );
    if (matches === undefined)
      throw new ConsulError(429, 'too many wrong passwords, or too many at once: try again later');
    return matches ? { kind: 'user', name, authRevision } : undefined;
  }
}

function callerOfCertificate(request: IncomingMessage, authRevision: number): Caller | undefined {
  const name = certificateUser(request);
  return name === undefined ? undefined : { kind: 'user', name, authRevision };
}
