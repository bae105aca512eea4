/**
 * One client: its frames in, the answers and events out. The first frame asks for a session or is a four-letter word. Pings and
 * authentication are answered here, without waiting for anything.
 */

import type { Socket } from 'node:net';
import type { ClusterTime } from '@synod/coordination/state/cluster-time.ts';
import type { ConnectedSession } from '@synod/coordination/tree/session-connection.ts';
import { NO_SESSION, type ZkIdentity, type ZkSessionId } from '@synod/coordination/tree/znode.ts';
import type { TurnFlusher } from '@synod/network/http2/connection-output.ts';
import { usesTls } from '@synod/network/sockets/client-facts.ts';
import { closeInTurns } from '@synod/network/sockets/crowds.ts';
import { atDismissal } from '@synod/network/sockets/dismissal.ts';
import { ANSWER_BYTES_A_REQUEST, SYSTEM_TURNS, TurnShare } from '@synod/network/sockets/fair-turns.ts';
import type { RefusalLog } from '@synod/runtime/log/refusal-log.ts';
import type { Admission, StandingMemory } from '../../../base/admission/admission.ts';
import { SMALL_BYTES } from '../../../base/admission/limits.ts';
import { type Audit, SIGN_IN } from '../../../base/log/audit-entry.ts';
import { type SignInPace, senderOf } from '../../../base/passwords/sign-in-pace.ts';
import type { SharedRate } from '../../../host/shared-rate.ts';
import { ERROR } from '../records/error-codes.ts';
import { JuteReader, UndecodableRecord } from '../records/jute.ts';
import { OPCODE } from '../records/opcodes.ts';
import {
  CONNECT_REQUEST,
  CONNECT_RESPONSE,
  type ConnectRequest,
  REPLIES,
  REQUEST_HEADER,
  REQUESTS,
} from '../records/records.ts';
import { auditedWrites, type ConnectionAudit } from '../requests/audited-writes.ts';
import { type ClientRequest, isUpdate, RequestHandler } from '../requests/request-handler.ts';
import type { Requester } from '../requests/requester.ts';
import type { TreeAccess } from '../requests/tree-access.ts';
import { firstIdentities } from '../rights/authentication.ts';
import { ClientLogin, type LoginAnswer } from '../rights/client-login.ts';
import type { LoginUsers } from '../rights/login-users.ts';
import { type OpenedSession, openSession, type SessionOpening } from '../sessions/session-opening.ts';
import type { ZooKeeperSettings } from '../settings/settings.ts';
import { type AnswerTimes, FrameTraffic } from '../statistics/traffic.ts';
import type { WatchTable } from '../watches/watch-table.ts';
import { FrameOutput } from './frame-output.ts';
import { FrameSplitter } from './frame-splitter.ts';
import {
  FIRST_FRAME_TIMEOUT_MS,
  LAST_ANSWER_TIMEOUT_MS,
  LEADER_WAIT_MS,
  LOGIN_TIMEOUT_MS,
  UNREAD_BYTES_FATAL,
  VOUCHING_MS,
  WAITING_REQUESTS_MAX,
} from './limits.ts';

/** What all connections share. */
export interface ClientConnectionHost {
  readonly tree: TreeAccess;
  readonly watches: WatchTable<Requester>;
  readonly settings: ZooKeeperSettings;
  readonly time: ClusterTime;
  readonly users: LoginUsers;
  readonly audit: Audit | undefined;
  readonly admission: Admission;
  readonly signIns: SignInPace;
  readonly flusher: TurnFlusher;
  /** Of all connections together. */
  readonly traffic: FrameTraffic;
  readonly answerTimes: AnswerTimes;
  /** Answers a four-letter word, or returns false if it is none. */
  readonly answerWord: (word: string, done: (text: string) => void) => boolean;
  readonly authFailed: () => void;
  /** For how long the member has known no leader. Undefined: it knows one. */
  readonly leaderlessMs: () => number | undefined;
  /** The shortest timeout with which a session outlives an election between these members. */
  readonly shortestSessionMs: () => number;
  readonly refusals: RefusalLog;
  /** Of all connections together. Undefined: there is no limit. */
  readonly rate?: SharedRate | undefined;
}

const PING_XID = -2;
const NO_SASL: LoginAnswer = { error: ERROR.ok, token: null };
const NO_LOGIN =
  'it has not logged in (--zookeeper-require-auth). Use SASL, a certificate, or addAuth digest USER:SECRET';
const REFUSED_PASSWORD = Buffer.alloc(16);

export class ClientConnection implements Requester {
  readonly socket: Socket;
  private readonly address: string | undefined;
  private readonly host: ClientConnectionHost;
  private readonly splitter: FrameSplitter;
  private readonly output: FrameOutput;
  readonly traffic = new FrameTraffic();
  readonly establishedMs = Date.now();
  private readonly audit: ConnectionAudit | undefined;
  private readonly login: ClientLogin;
  session: ZkSessionId = NO_SESSION;
  sessionTimeoutMs = 0;
  /** The member had no leader when the client connected, so the client may only read. */
  isReadOnly = false;
  lastOpcode: number | undefined;
  lastXid = 0;
  private readonly share = new TurnShare(() => this.regulate());
  /** Closes the connection if its client does not begin, does not log in, or does not take the last answer. */
  private deadline: NodeJS.Timeout;
  /** Runs while the client's pings are not read, because its requests wait for the member. */
  private vouching: NodeJS.Timeout | undefined;
  private isEnding = false;
  /** The protocol has no refusal that clients retry, so a client above the rate is read later. */
  private isHeldBack = false;
  private awaitsTurn = false;
  private phase: 'new' | 'connecting' | 'served' | 'ended' = 'new';
  private connected: ConnectedSession | undefined;
  /** Undefined without a session, also while that is only promised. */
  private requests: RequestHandler | undefined;
  private establish: OpenedSession['establish'];
  private isOldClient = false;
  private standing: StandingMemory | undefined;

  constructor(socket: Socket, host: ClientConnectionHost) {
    this.socket = socket;
    this.host = host;
    const { settings, users, audit } = host;
    const address = socket.remoteAddress;
    this.address = address;
    this.audit = audit && ((entry) => audit({ ...entry, address, protocol: 'zookeeper' }));
    this.login = new ClientLogin(firstIdentities(socket, settings), {
      settings,
      users,
      onFailed: (reason, user) => this.loginFailed(reason, user),
    });
    this.output = new FrameOutput(socket, host.flusher, host.admission.memory, () => this.proceed());
    this.splitter = new FrameSplitter(host.settings.frameBytesMax, {
      onFrame: (frame) => this.receive(frame),
      onBadLength: (length) => this.receiveBadLength(length),
      isBusy: () => socket.isPaused(),
    });
    this.deadline = setTimeout(() => socket.destroy(), FIRST_FRAME_TIMEOUT_MS).unref();
    socket.on('data', (bytes: Buffer) => {
      const left = this.splitter.push(bytes);
      if (left.length > 0) socket.unshift(left);
      else if (this.splitter.heldBytes > SMALL_BYTES) this.paceReading(bytes.length);
    });
    closeInTurns(socket);
    atDismissal(socket, () => this.endWhenAnswered());
    socket.on('drain', () => this.proceed());
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      this.forget();
      clearTimeout(this.deadline);
    });
  }

  get identities(): readonly ZkIdentity[] {
    return this.login.identities;
  }

  /** All watches of a connection count for whoever it was at the first one. */
  get watchMemory(): StandingMemory {
    this.standing ??= this.host.admission.standing(this.address, this.login.user);
    return this.standing;
  }

  get isSecure(): boolean {
    return usesTls(this.socket);
  }

  get outstanding(): number {
    return this.requests?.outstanding ?? 0;
  }

  get lastZxid(): number {
    return this.requests?.lastZxid ?? 0;
  }

  sendEvent(frame: Uint8Array): void {
    if (this.phase !== 'served') return;
    this.output.event(frame);
    this.countSent();
    if (this.output.unreadBytes > UNREAD_BYTES_FATAL) this.destroy();
  }

  /** Disconnects the client after it got the answers that are written. */
  end(): void {
    if (this.phase === 'ended') return;
    this.output.flush();
    this.endWith('');
  }

  /** Reads no more requests, and disconnects the client when those so far are answered. */
  endWhenAnswered(): void {
    if (this.phase === 'new' || this.phase === 'connecting') this.destroy();
    this.isEnding = true;
    if (this.outstanding === 0) this.end();
  }

  destroy(): void {
    this.forget();
    this.socket.destroy();
  }

  private endWith(text: string): void {
    this.forget();
    this.socket.end(text);
    this.deadline = setTimeout(() => this.socket.destroy(), LAST_ANSWER_TIMEOUT_MS).unref();
  }

  private forget(): void {
    if (this.phase === 'ended') return;
    this.phase = 'ended';
    clearTimeout(this.deadline);
    clearInterval(this.vouching);
    this.splitter.stop();
    this.host.watches.removeAllOf(this);
    this.requests?.close();
    this.connected?.leave();
  }

  private receiveBadLength(length: number): void {
    const word = Buffer.alloc(4);
    word.writeInt32BE(length);
    const isWord =
      this.phase === 'new' && this.host.answerWord(word.toString('latin1'), (text) => this.endWith(text));
    if (isWord) return;
    if (this.phase === 'new')
      this.refuse('foreign', "its first bytes are not ZooKeeper's protocol. TLS needs a tls:// address");
    else
      this.refuse(
        'tooLong',
        `a request has ${length} bytes, and jute.maxbuffer is ${this.host.settings.frameBytesMax}`,
      );
  }

  /** The protocol cannot tell the client why, so the log does. */
  private refuse(kind: string, reason: string): void {
    this.host.refusals.report(this.socket.remoteAddress ?? '', { kind, reason });
    this.destroy();
  }

  private receive(frame: Buffer): void {
    this.traffic.received++;
    this.host.traffic.received++;
    const bytesBefore = this.output.turnBytes;
    this.take(frame);
    SYSTEM_TURNS.spend(
      this.share,
      1 + Math.max(0, this.output.turnBytes - bytesBefore) / ANSWER_BYTES_A_REQUEST,
    );
    this.regulate();
  }

  private take(frame: Buffer): void {
    if (this.isEnding) return;
    try {
      if (this.phase === 'served') this.serve(frame);
      else if (this.phase === 'new') this.connect(CONNECT_REQUEST.read(new JuteReader(frame)));
    } catch (error) {
      // Without a header there is nothing to answer.
      if (!(error instanceof UndecodableRecord)) throw error;
      this.destroy();
    }
  }

  private connect(request: ConnectRequest): void {
    const { tree, settings } = this.host;
    const leaderlessMs = this.host.leaderlessMs();
    const isAnonymous = this.login.isMissing;
    this.isOldClient = request.readOnly === undefined;
    clearTimeout(this.deadline);
    if (isAnonymous)
      this.deadline = setTimeout(() => this.refuse('login', NO_LOGIN), LOGIN_TIMEOUT_MS).unref();
    const isReadOnly = settings.readOnlyMode && request.readOnly === true && leaderlessMs !== undefined;
    if (!isReadOnly && (leaderlessMs ?? 0) > LEADER_WAIT_MS) {
      this.refuse('noLeader', 'this member has no leader');
      return;
    }
    const options = {
      tree,
      ...settings,
      shortestSessionMs: this.host.shortestSessionMs(),
      isReadOnly,
      isAnonymous,
      keyId: this.host.users.keyId,
    };
    const opened = this.awaitSession((opening) => {
      if (opening === 'unavailable') this.destroy();
      else if (opening === 'ahead')
        this.refuse('ahead', 'it has seen a zxid that this cluster has not reached. Restart the client');
      else if (opening === 'refused') {
        this.respond(request, { timeoutMs: 0, session: NO_SESSION, password: REFUSED_PASSWORD });
        this.end();
      } else
        this.begin(opening, () =>
          this.respond(request, { ...opening, password: Buffer.from(opening.password, 'latin1') }),
        );
    });
    openSession(request, options, { lost: () => this.destroy() }, opened);
  }

  /** Reads no frames until `begin`. The result calls `take`, unless the connection has ended meanwhile. */
  private awaitSession(take: (opening: SessionOpening) => void): typeof take {
    this.phase = 'connecting';
    this.socket.pause();
    return (opening) => {
      if (this.phase === 'connecting') take(opening);
      else if (typeof opening !== 'string') opening.connected?.leave();
    };
  }

  private begin(opened: OpenedSession, answer: () => void): void {
    this.session = opened.session;
    this.sessionTimeoutMs = opened.timeoutMs;
    this.establish = opened.establish;
    if (opened.establish === undefined) this.takeRequests(opened);
    this.phase = 'served';
    answer();
    this.socket.resume();
  }

  private takeRequests({ connected, zxid }: OpenedSession): void {
    const { tree, watches, settings } = this.host;
    this.connected = connected;
    this.isReadOnly = connected === undefined;
    const writes = tree.openRequests();
    this.requests = new RequestHandler({
      writes: this.audit ? auditedWrites(writes, this.audit, settings.digestAlgorithm) : writes,
      tree,
      watches,
      settings,
      time: this.host.time,
      requester: this,
      attachment: connected?.attachment,
      zxid,
      isOldClient: this.isOldClient,
      output: this.output,
      begin: (kind) => this.host.admission.begin(kind, this.address, this.login.user),
      onAnswered: (answered) => this.answered(answered),
      onClosing: () => {
        this.connected?.leave();
        this.connected = undefined;
      },
      onEnd: (how) => (how === 'atOnce' ? this.destroy() : this.end()),
    });
  }

  private respond(
    { readOnly }: ConnectRequest,
    answer: { readonly timeoutMs: number; readonly session: ZkSessionId; readonly password: Uint8Array },
  ): void {
    this.output.frame((writer) =>
      CONNECT_RESPONSE.write(writer, {
        protocolVersion: 0,
        timeOut: answer.timeoutMs,
        sessionId: answer.session,
        passwd: answer.password,
        // Older clients do not know the field.
        readOnly: readOnly === undefined ? undefined : this.isReadOnly,
      }),
    );
    this.countSent();
  }

  private serve(frame: Buffer): void {
    if (this.connected?.heard() === false) return;
    const body = new JuteReader(frame);
    const { xid, type: opcode } = REQUEST_HEADER.read(body);
    this.lastOpcode = opcode;
    const { login } = this;
    if (!login.isCurrent) {
      this.refuse('revoked', 'its access key was deleted, or its user got or lost the role root');
    } else if (opcode === OPCODE.auth) {
      this.paceLogin(xid, login.addAuth(REQUESTS.auth.read(body)));
    } else if (opcode === OPCODE.sasl) {
      this.paceLogin(xid, this.host.users.offersSasl ? login.sasl(REQUESTS.sasl.read(body).token) : NO_SASL);
    } else if (!login.hasRequiredScheme || (login.isMissing && opcode !== OPCODE.ping)) {
      this.loginFailed(
        login.isMissing ? NO_LOGIN : 'it has no identity of a scheme that the settings require',
      );
      this.answerNow(xid, this.lastZxid, ERROR.authRequired);
      this.end();
    } else if (opcode === OPCODE.ping) {
      this.answerNow(PING_XID, this.lastZxid, ERROR.ok);
    } else {
      this.lastXid = xid;
      this.holdBack(this.host.rate?.borrow() ?? 0);
      this.requests?.handle({ xid, opcode, body, bytes: frame.length, receivedMs: performance.now() });
    }
  }

  private holdBack(milliseconds: number, then?: () => void): void {
    if (milliseconds === 0) return;
    this.isHeldBack = true;
    setTimeout(() => {
      this.isHeldBack = false;
      then?.();
      this.regulate();
    }, milliseconds).unref();
  }

  /** A long frame is read in turns. */
  private paceReading(bytes: number): void {
    const readOn = (): void => {
      this.awaitsTurn = false;
      this.regulate();
    };
    this.awaitsTurn = true;
    if (this.host.admission.mayReadOn(this.address, this.login.user, bytes, readOn)) readOn();
    else this.regulate();
  }

  private paceLogin(xid: number, answer: LoginAnswer): void {
    const { tried } = answer;
    const waitMs = tried ? this.host.signIns.after(senderOf(this.address, tried.user), tried.isRight) : 0;
    if (waitMs === 0) {
      this.answerLogin(xid, answer);
      return;
    }
    this.holdBack(waitMs, () => this.phase === 'served' && this.answerLogin(xid, answer));
  }

  /** The answer that completes a login waits until the promised session exists. So do the requests behind it. */
  private answerLogin(xid: number, { error, token }: LoginAnswer): void {
    const answer = (): void => {
      this.output.reply(xid, 0, (writer) => {
        if (token !== undefined) REPLIES.sasl.write(writer, { token });
        return error;
      });
      this.countSent();
      if (error !== ERROR.ok) this.end();
    };
    const { establish, login } = this;
    if (!login.isMissing) clearTimeout(this.deadline);
    if (login.isMissing || establish === undefined) answer();
    else
      establish(
        this.awaitSession((opened) =>
          typeof opened === 'string' ? this.destroy() : this.begin(opened, answer),
        ),
      );
  }

  private loginFailed(reason: string, user?: string): void {
    this.audit?.({ action: SIGN_IN, target: { user }, outcome: 'denied' });
    this.host.authFailed();
    this.host.refusals.report(this.socket.remoteAddress ?? '', { kind: 'login', reason });
  }

  private answerNow(xid: number, zxid: number, error: number): void {
    this.output.reply(xid, zxid, () => error);
    this.countSent();
  }

  private answered({ receivedMs, opcode }: ClientRequest): void {
    this.countSent();
    const nowMs = performance.now();
    const milliseconds = nowMs - receivedMs;
    this.traffic.answeredAfter(milliseconds, nowMs);
    this.host.traffic.answeredAfter(milliseconds, nowMs);
    const { reads, updates } = this.host.answerTimes;
    (isUpdate(opcode) ? updates : reads).observe(milliseconds);
    // The request counts as outstanding until this call has returned.
    if (this.isEnding) queueMicrotask(() => this.endWhenAnswered());
    else if (this.socket.isPaused()) this.regulate();
  }

  private countSent(): void {
    this.traffic.sent++;
    this.host.traffic.sent++;
  }

  private proceed(): void {
    this.requests?.proceed();
    this.regulate();
  }

  private get waitsForMember(): boolean {
    return this.awaitsTurn || this.outstanding >= WAITING_REQUESTS_MAX || this.requests?.isBackedUp === true;
  }

  /** A session must not expire because the member is busy. A client that does not read gets no such help. */
  private vouch(): void {
    if (!this.waitsForMember) {
      clearInterval(this.vouching);
      this.vouching = undefined;
    } else if (this.socket.writableLength === 0) this.connected?.heard();
  }

  /** Reads on only while the client reads its answers, few of its requests wait, and its share of the turn lasts. */
  private regulate(): void {
    if (this.phase !== 'served') return;
    const { waitsForMember } = this;
    if (waitsForMember) this.vouching ??= setInterval(() => this.vouch(), VOUCHING_MS).unref();
    const isBusy = waitsForMember || this.output.isFull || this.share.isUsedUp || this.isHeldBack;
    if (isBusy && !this.socket.isPaused()) this.socket.pause();
    else if (!isBusy && this.socket.isPaused()) this.socket.resume();
  }
}
