/** Gives a client its session: a new one, or the one that it had before it lost its connection. */

import { randomBytes, timingSafeEqual } from 'node:crypto';
import type { ConnectedSession, SessionOwner } from '@synod/coordination/tree/session-connection.ts';
import type { TreeReading } from '@synod/coordination/tree/tree-reading.ts';
import { NO_SESSION, type ZkSessionId, zkSessionId } from '@synod/coordination/tree/znode.ts';
import { submitWith } from '../../../host/service-calls.ts';
import type { ConnectRequest } from '../records/records.ts';
import type { TreeAccess } from '../requests/tree-access.ts';

export interface OpenedSession {
  readonly session: ZkSessionId;
  /** 16 bytes as a latin1 string. */
  readonly password: string;
  readonly timeoutMs: number;
  /** Undefined: no leader knows of the session, and its client may only read. */
  readonly connected: ConnectedSession | undefined;
  /** The last change of the tree that the client may know of. */
  readonly zxid: number;
  /** Set if the session is only promised, and not in the log. Creates it. */
  readonly establish?: (done: (opening: SessionOpening) => void) => void;
}

/**
 * `refused`: the client must ask for a new session. `unavailable`: it should try another member, or later. `ahead`: it has seen changes
 * that this cluster does not have.
 */
export type SessionOpening = OpenedSession | 'refused' | 'unavailable' | 'ahead';

interface SessionOptions {
  readonly tree: TreeAccess;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  /** Overrules both. */
  readonly shortestSessionMs: number;
  /** Gives a session that needs no leader. */
  readonly isReadOnly: boolean;
  /** The client has yet to log in, so a new session is only promised. */
  readonly isAnonymous: boolean;
  /** The id of the newest line of `cluster.key`, or empty. */
  readonly keyId: string;
}

const PASSWORD_BYTES = 16;
const MARK_BYTES = 4;

/** Begins the password of each new session, so that a rotation of secrets can tell the older sessions. */
export function passwordMark(keyId: string): string {
  return Buffer.from(keyId, 'hex').toString('latin1', 0, MARK_BYTES);
}

export function openSession(
  request: ConnectRequest,
  options: SessionOptions,
  owner: SessionOwner,
  done: (opening: SessionOpening) => void,
): void {
  const { tree, minSessionTimeoutMs, maxSessionTimeoutMs, shortestSessionMs } = options;
  const timeoutMs = Math.max(
    Math.min(request.timeOut, maxSessionTimeoutMs),
    minSessionTimeoutMs,
    shortestSessionMs,
  );
  const isPromised = options.isAnonymous && !options.isReadOnly && request.sessionId === NO_SESSION;
  // The quorum round of a promise brings the users up to date, as the log entry of a session does.
  check(request, tree, isPromised, (problem) => {
    if (problem !== undefined) done(problem);
    else if (options.isReadOnly) finish(tree, { ...readOnlySession(request), timeoutMs }, done);
    else if (isPromised) promise(options, timeoutMs, owner, done);
    else if (request.sessionId === NO_SESSION) create(options, timeoutMs, owner, done);
    else attach(request, tree, timeoutMs, owner, done);
  });
}

type Problem = Exclude<SessionOpening, OpenedSession> | undefined;

/** Looks at this member's state first, so that wrong requests do not reach the log. */
function check(
  request: ConnectRequest,
  tree: TreeAccess,
  needsQuorum: boolean,
  done: (problem: Problem) => void,
): void {
  const look = (linearizable: boolean): void => {
    let problem: Problem | 'behind';
    tree.read(
      linearizable,
      (state) => {
        if (request.lastZxidSeen > state.zxid)
          problem = linearizable ? verdictOnAhead(request, state) : 'behind';
        else if (hasWrongPassword(request, state)) problem = 'refused';
      },
      (failure) => {
        if (failure !== undefined) done('unavailable');
        else if (problem === 'behind') look(true);
        else done(problem);
      },
    );
  };
  look(needsQuorum);
}

/** A session of another cluster has expired for its client, which would otherwise try it for ever. */
function verdictOnAhead({ sessionId }: ConnectRequest, state: TreeReading): Problem {
  return sessionId !== NO_SESSION && state.session(sessionId) === undefined ? 'refused' : 'ahead';
}

/** False if this member does not know the session, which may be new. */
function hasWrongPassword({ sessionId, passwd }: ConnectRequest, state: TreeReading): boolean {
  const known = sessionId === NO_SESSION ? undefined : state.session(sessionId);
  if (known === undefined) return false;
  const expected = Buffer.from(known.password, 'latin1');
  return passwd?.length !== expected.length || !timingSafeEqual(passwd, expected);
}

function newSession(keyId = ''): { readonly session: ZkSessionId; readonly password: string } {
  const id = randomBytes(8);
  // Java's clients show ids as signed numbers, and a first byte of 0xff marks other owners of znodes.
  id[0]! &= 0x7f;
  return {
    session: zkSessionId(id.toString('hex')),
    password: (passwordMark(keyId) + randomBytes(PASSWORD_BYTES).toString('latin1')).slice(0, PASSWORD_BYTES),
  };
}

/** A client keeps the session that it has, and attaches it when there is a leader again. */
function readOnlySession({ sessionId, passwd }: ConnectRequest): Omit<OpenedSession, 'zxid' | 'timeoutMs'> {
  const known = { session: sessionId, password: Buffer.from(passwd ?? []).toString('latin1') };
  return { ...(sessionId === NO_SESSION ? newSession() : known), connected: undefined };
}

function create(
  options: SessionOptions,
  timeoutMs: number,
  owner: SessionOwner,
  done: (opening: SessionOpening) => void,
): void {
  const { tree, keyId } = options;
  const facts = { ...newSession(keyId), timeoutMs };
  connect(tree, { module: 'tree', kind: 'createSession', ...facts }, owner, (answer) => {
    if (answer.kind === 'sessionConnected') finish(tree, { ...facts, connected: answer }, done);
    else if (answer.kind === 'attachmentRefused') create(options, timeoutMs, owner, done);
    else done('unavailable');
  });
}

function promise(...[{ tree, keyId }, timeoutMs, owner, done]: Parameters<typeof create>): void {
  const facts = { ...newSession(keyId), timeoutMs };
  const establish = (established: typeof done): void =>
    connect(tree, { module: 'tree', kind: 'createSession', ...facts }, owner, (answer) => {
      if (answer.kind === 'sessionConnected') finish(tree, { ...facts, connected: answer }, established);
      else established('unavailable');
    });
  finish(tree, { ...facts, connected: undefined, establish }, done);
}

function attach(
  { sessionId: session, passwd }: ConnectRequest,
  tree: TreeAccess,
  timeoutMs: number,
  owner: SessionOwner,
  done: (opening: SessionOpening) => void,
): void {
  const password = Buffer.from(passwd ?? []).toString('latin1');
  const facts = { session, password, timeoutMs };
  connect(tree, { module: 'tree', kind: 'attachSession', ...facts }, owner, (answer) => {
    if (answer.kind === 'sessionConnected') finish(tree, { ...facts, connected: answer }, done);
    else done(answer.kind === 'attachmentRefused' ? 'refused' : 'unavailable');
  });
}

type Connecting = Parameters<TreeAccess['connectSession']>;

function connect(tree: TreeAccess, ...[command, owner, done]: Connecting): void {
  type Answer = Parameters<typeof done>[0];
  void submitWith<Answer>(({ complete }) => tree.connectSession(command, owner, complete)).then(done);
}

function finish(
  tree: TreeAccess,
  opened: Omit<OpenedSession, 'zxid'>,
  done: (opening: SessionOpening) => void,
): void {
  let zxid = 0;
  tree.read(
    false,
    (state) => {
      zxid = state.zxid;
    },
    (failure) => {
      if (failure !== undefined) opened.connected?.leave();
      done(failure === undefined ? { ...opened, zxid } : 'unavailable');
    },
  );
}
