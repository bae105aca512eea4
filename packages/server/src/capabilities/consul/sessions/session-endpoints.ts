/** /v1/session: creating, renewing, ending and listing lock sessions. */

import { type SessionFacts, type SessionId, type SessionRefusal, sessionId } from '@synod/coordination';
import type { Sessions } from '@synod/coordination/sessions/sessions.ts';
import { leaseOfSession, SESSIONS_CHANGED } from '@synod/coordination/sessions/sessions.ts';
import { sessionsModule } from '@synod/coordination/sessions/sessions-module.ts';
import { type ConsulAnswer, empty, json } from '../calls/answer.ts';
import { type ConsulCall, promised, readModule } from '../calls/consul-call.ts';
import { badRequest, ConsulError } from '../calls/consul-error.ts';
import { type ListSteps, longJson, shownInSteps } from '../calls/long-json.ts';
import { Permits } from '../calls/permits.ts';
import { refusalError } from '../calls/refusal-error.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { sessionOfUuid, uuidOf } from '../calls/uuid.ts';
import { placeSession } from './session-place.ts';

export const SESSION_ROUTES: readonly ConsulRoute[] = [
  { method: 'PUT', path: '/v1/session/create', access: 'user', handler: create },
  { method: 'PUT', path: '/v1/session/destroy/*id', access: 'user', handler: destroy },
  { method: 'PUT', path: '/v1/session/renew/*id', access: 'user', handler: renew },
  {
    method: 'GET',
    path: '/v1/session/info/*id',
    access: 'user',
    handler: (call) => {
      const id = givenId(call);
      return list(call, (sessions) => [id && sessions.find(id)].filter((found) => found !== undefined));
    },
  },
  {
    method: 'GET',
    path: '/v1/session/node/*node',
    access: 'user',
    handler: (call) => {
      const node = call.parameters['node']!;
      if (node === '') throw badRequest('Missing node name');
      return list(call, (sessions) => sessions.list(node));
    },
  },
  {
    method: 'GET',
    path: '/v1/session/list',
    access: 'user',
    handler: (call) => list(call, (sessions) => sessions.list()),
  },
];

/** How often a random id may be taken, or a client's empty node removed just before its session is made. */
const TRIES_MAX = 3;

async function create(call: ConsulCall): Promise<ConsulAnswer> {
  for (let tries = 1; ; tries++) {
    const { session, isOnClientNode } = await placeSession(call);
    const result = await call.submit(sessionsModule, { module: 'sessions', kind: 'create', ...session });
    if (result.kind === 'sessionCreated') return json({ ID: uuidOf(session.id) });
    if (result.kind === 'failure') throw refusalError(result.reason.code);
    if (result.kind !== 'sessionRefused') throw new Error(`a new session was answered with ${result.kind}`);
    const { code } = result.reason;
    const isBadLuck = code === 'sessionExists' || (code === 'nodeNotRegistered' && isOnClientNode);
    if (!isBadLuck || tries === TRIES_MAX) throw refused(result.reason);
  }
}

function refused(reason: SessionRefusal): ConsulError {
  switch (reason.code) {
    case 'nodeNotRegistered':
      return new ConsulError(500, 'Missing node registration');
    case 'checkNotRegistered':
      return new ConsulError(500, `Missing check '${reason.check}' registration`);
    case 'checkIsCritical':
      return new ConsulError(500, `Check '${reason.check}' is in critical state`);
    case 'sessionExists':
      return new ConsulError(500, 'no free session id was found: try again');
  }
}

async function destroy(call: ConsulCall): Promise<ConsulAnswer> {
  const id = givenId(call);
  // Nobody has a session whose id is no UUID.
  if (id === undefined) return json(true);
  const result = await call.submit(sessionsModule, { module: 'sessions', kind: 'end', id });
  if (result.kind === 'failure') throw refusalError(result.reason.code);
  return json(true);
}

/** Renewing the session's lease asks the leader, which first makes sure that it still leads. */
async function renew(call: ConsulCall): Promise<ConsulAnswer> {
  const { service, caller } = call;
  const id = givenId(call);
  const session = id === undefined ? undefined : await find(call, id);
  const missing = new ConsulError(404, `Session id '${call.parameters['id']}' not found`);
  if (id === undefined || session === undefined) throw missing;
  if (session.leaseSeconds > 0) {
    const result = await promised<{ readonly kind: string; readonly reason?: { readonly code: string } }>(
      (completion) => service.keepAlive(leaseOfSession(id), completion, caller),
    );
    if (result.reason?.code === 'leaseNotFound') throw missing;
    if (result.kind === 'failure') throw refusalError(result.reason!.code as 'permissionDenied');
  }
  return json([shown(session)]);
}

/** @throws ConsulError if the caller may not renew the session */
function find(call: ConsulCall, id: SessionId): Promise<SessionFacts | undefined> {
  return call.read(
    sessionsModule,
    (sessions, permits) => {
      const session = sessions.find(id);
      if (session !== undefined) permits.require('write', { kind: 'session', name: session.node });
      return session;
    },
    true,
  );
}

async function list(
  call: ConsulCall,
  choose: (sessions: Sessions) => Iterable<SessionFacts>,
): Promise<ConsulAnswer> {
  const { service, caller } = call;
  let known!: Sessions;
  await call.readState(sessionsModule, (sessions) => {
    known = sessions;
    return { answer: empty({ index: sessions.index }), topics: [SESSIONS_CHANGED] };
  });
  return await longJson(call, {
    version: () => known.index,
    begin: () =>
      readModule(service, sessionsModule, false, (sessions) =>
        steps(
          [...choose(sessions)],
          sessions.index,
          new Permits(sessions.rights, caller, service.authEnabled),
        ),
      ),
  });
}

function* steps(all: readonly SessionFacts[], index: number, permits: Permits): ListSteps {
  yield* shownInSteps(all, (one) => (permits.sees('session', one.node) ? shown(one) : undefined));
  permits.check();
  return { index, hasHidden: permits.hasHidden };
}

/** Undefined: no session has such an id. @throws ConsulError */
function givenId(call: ConsulCall): SessionId | undefined {
  const given = call.parameters['id']!;
  if (given === '') throw badRequest('Missing session');
  return sessionOfUuid(given);
}

function shown(session: SessionFacts): unknown {
  const { nodeChecks, serviceChecks } = session;
  return {
    ID: uuidOf(sessionId(session.id)),
    Name: session.name,
    Node: session.node,
    LockDelay: session.lockDelayNs,
    Behavior: session.atEnd === 'delete' ? 'delete' : 'release',
    TTL: session.ttl,
    NodeChecks: nodeChecks,
    ServiceChecks: serviceChecks.length === 0 ? null : serviceChecks.map((ID) => ({ ID, Namespace: '' })),
    CreateIndex: session.createIndex,
    ModifyIndex: session.createIndex,
  };
}
