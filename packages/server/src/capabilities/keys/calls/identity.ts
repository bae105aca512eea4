/**
 * Finds out who makes a call: from the token in its metadata, as etcd reads it, or from the common name of the client's
 * certificate. Does not decide what the caller may do.
 */
import type { Caller } from '@synod/coordination';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { TokenOwner, Tokens } from '../../../host/tokens/tokens.ts';
import type { CallMetadata } from './rpc.ts';

export interface Identity {
  /** The caller at this moment, since a token may expire; undefined if the client did not say who it is. */
  caller(): Caller | undefined | 'invalidAuthToken';
}

/** For calls that need no caller. */
export const ANYBODY: Identity = { caller: () => undefined };

export const INVALID: Identity = { caller: () => 'invalidAuthToken' };

/** gRPC clients send the first header, clients of the JSON gateway the second. */
const TOKEN_HEADERS = ['token', 'authorization'] as const;
const BEARER = /^bearer /i;

/** A JSON gateway in front of this member adds this header. Its own certificate must not speak for its clients. */
const GATEWAY_HEADER = 'grpcgateway-accept';

/** Calls `done` once, possibly before it returns. */
export function identify(
  call: CallMetadata,
  tokens: Tokens,
  service: Pick<CoordinationService, 'auth' | 'authRevision'>,
  done: (identity: Identity) => void,
): void {
  const token = tokenOf(call);
  if (token === undefined) done(identityOfCertificate(call, service));
  else
    tokens.identify(token, (owner) => {
      if (owner === undefined) done(INVALID);
      else if (isAhead(owner, service)) service.auth({ complete: () => done(ownedBy(owner)) });
      else done(ownedBy(owner));
    });
}

/** True if the token is from an auth revision that this member has yet to apply: its user may not exist here yet. */
function isAhead(owner: TokenOwner, service: Pick<CoordinationService, 'authRevision'>): boolean {
  const caller = owner.caller();
  return caller?.kind === 'user' && caller.authRevision > service.authRevision;
}

/** The name under which a caller gets its share of time and memory. */
export function userOf(caller: ReturnType<Identity['caller']>): string | undefined {
  return typeof caller === 'object' && caller.kind === 'user' ? caller.name : undefined;
}

export function tokenOf(call: CallMetadata): string | undefined {
  for (const header of TOKEN_HEADERS) {
    const value = call.metadata(header);
    if (value !== undefined) return value.includes(' ') ? value.replace(BEARER, '') : value;
  }
  return undefined;
}

function identityOfCertificate(
  call: CallMetadata,
  service: Pick<CoordinationService, 'authRevision'>,
): Identity {
  const name = call.peerCommonName;
  if (name === undefined || name === '' || call.metadata(GATEWAY_HEADER) !== undefined) return ANYBODY;
  return { caller: () => ({ kind: 'user', name, authRevision: service.authRevision }) };
}

function ownedBy(owner: TokenOwner): Identity {
  return { caller: () => owner.caller() ?? 'invalidAuthToken' };
}
