/**
 * A client of a cluster: sends calls to one member, and to the next one if that is unreachable or has no leader. If
 * the outcome of a call is unknown, a read is sent again; a write only if the server has certainly not processed it.
 */
import { inspect } from 'node:util';
import {
  CANCELLED,
  DEADLINE_EXCEEDED,
  type GrpcCallOptions,
  type GrpcClient,
} from '@synod/network/grpc/client.ts';
import { type GrpcStatus, STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import type { FieldPair } from '@synod/network/http2/hpack/encoder.ts';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import { CallFailure } from './call-failure.ts';
import type { Endpoint } from './endpoint.ts';
import { withKeyPrefix, withoutKeyPrefix } from './key-prefix.ts';
import { LEADER_POLL_MS, RETRY_DELAY_MS_MAX, RETRY_DELAY_MS_MIN, SILENCE_PING_TIMEOUT_MS } from './limits.ts';
import { MemberConnection, type MemberConnectionOptions } from './member-connection.ts';
import { neededRights } from './needed-rights.ts';
import type { MessageType, PartialMessage } from './protobuf/message-type.ts';
import { ProtobufReader } from './protobuf/reader.ts';
import { ProtobufWriter } from './protobuf/writer.ts';
import { CATCHING_UP_TEXT, HAS_OTHERS_HEADER, RPC, type Rpc } from './rpc.ts';
import { type Credentials, LOCAL_SIGN_IN_HEADER, LOCAL_TOKEN_PREFIX, SignIn } from './sign-in.ts';
import { SilenceCheck } from './silence-check.ts';

export interface EtcdClientOptions extends MemberConnectionOptions {
  /** The default timeout of a call, and of connecting to a member. */
  readonly commandTimeoutMs: number;
  /** A member that has accepted the connection gets this much longer, to sign the user in and to answer. */
  readonly graceMs?: number | undefined;
  readonly user: Credentials | undefined;
  /** A token that was obtained elsewhere, used instead of a user. */
  readonly token?: string | undefined;
  /** A longer request fails without being sent. */
  readonly requestBytesMax?: number | undefined;
  /** Begins every key that is sent, and is taken from every key that arrives. */
  readonly keyPrefix?: string | undefined;
  /** Calls wait for a leader here instead of at the only member. A write that finds none is then known to have had no effect. */
  readonly awaitsLeaderItself?: boolean;
}

export interface EtcdCallOptions {
  /** No deadline instead of the command's timeout. Streams never have one by default. */
  readonly isPatient?: boolean;
  /** How long the member may wait by design. It extends the command's timeout, but not the time for connecting. Below 0, it shortens both. */
  readonly waitMs?: number | undefined;
  /** The deadline of a whole stream. */
  readonly timeoutMs?: number | undefined;
  /** The call fails if the member has no leader, instead of waiting for one. */
  readonly needsLeader?: boolean;
  /** A member without a leader answers, once a few others have had none either. */
  readonly takesStale?: boolean | undefined;
  /** The member answers by itself, with or without a leader. Without one, root can still sign in for such a call. */
  readonly isLocal?: boolean;
  /** Nobody waits for the answer, so simulated time does not go on for it. */
  readonly isBackground?: boolean | undefined;
  /** Cancels the call. A write may have taken effect all the same. */
  readonly signal?: AbortSignal | undefined;
}

export interface EtcdStream<Request> {
  send(request: PartialMessage<Request>): void;
  /** Ends our side; the server can still answer. */
  halfClose(): void;
  cancel(): void;
  /** For a stream whose member does not answer: cancels it and turns to the next member. Does nothing if there is no other. */
  leaveMember(): void;
  /** For a reader that is slower than the server. */
  pause(): void;
  resume(): void;
  /** Whether this text means that the user's token has expired. A new stream gets a new token. */
  isTokenEnded(refusal: string): boolean;
}

/** `onEnd` is the last event. */
export interface EtcdStreamListener<Response> {
  onMessage(message: Response): void;
  /** `mayGoOn`: the caller may continue on a new stream, perhaps at another member. */
  onEnd(status: GrpcStatus, mayGoOn: boolean): void;
}

type Outcome =
  | { readonly kind: 'answer'; readonly bytes: Uint8Array }
  | { readonly kind: 'failure'; readonly status: GrpcStatus; readonly isUnsent: boolean };

/** We ended the call. */
const WITHOUT_ANSWER: ReadonlySet<StatusCode> = new Set([STATUS.cancelled, STATUS.deadlineExceeded]);
/** The member refused before doing anything, so even a write may go to another one. */
const NO_LEADER_TEXT = 'etcdserver: no leader';
/** The same for a queue's group. */
const NO_GROUP_LEADER_TEXT = /^ServiceUnavailable: .*\(noLeader\)/;
const LEARNER_TEXT = 'etcdserver: rpc not supported for learner';
const TRIES_BEFORE_STALE = 2;
const NO_USERS_TEXT = 'etcdserver: authentication is not enabled';

export class EtcdClient {
  readonly options: EtcdClientOptions;
  private readonly reader = new ProtobufReader();
  private readonly writer = new ProtobufWriter();
  private readonly connection: MemberConnection;
  private readonly signIn: SignIn;
  private lastMetadata?: {
    readonly token: string | undefined;
    readonly needsLeader: boolean;
    readonly fields: readonly FieldPair[];
  };
  /** Undefined if there is no other member to try. */
  private readonly silence: SilenceCheck | undefined;

  /** @param sibling shares its connection and its token with this client */
  constructor(options: EtcdClientOptions, sibling?: EtcdClient) {
    this.options = options;
    this.connection = sibling?.connection ?? new MemberConnection(options);
    this.signIn = sibling?.signIn ?? new SignIn(options.user, options.token);
    if (options.endpoints.length > 1)
      this.silence =
        sibling?.silence ??
        new SilenceCheck(this.clock, () => this.connection.probe(SILENCE_PING_TIMEOUT_MS));
  }

  /** A client with the same options for only this endpoint. It has this one's token, since its member may refuse sign-ins. */
  only(endpoint: Endpoint): EtcdClient {
    const client = new EtcdClient({ ...this.options, endpoints: [endpoint] });
    const { token } = this.signIn;
    if (token && !this.signIn.hasLocalToken) client.signIn.begin(token);
    return client;
  }

  /** Applications log their connections and queues. The password, the token and the private key must not show then. */
  toJSON(): object {
    return { endpoints: this.options.endpoints.map(({ text }) => text), user: this.options.user?.name };
  }

  [inspect.custom](): object {
    return this.toJSON();
  }

  get clock(): TimerClock {
    return this.connection.clock;
  }

  /** @throws CallFailure */
  call<Request, Response>(
    rpc: Rpc<Request, Response>,
    request: PartialMessage<Request> = {} as PartialMessage<Request>,
    options: EtcdCallOptions = {},
  ): Promise<Response> {
    const answer = this.answerTo(rpc, request, options);
    return options.isBackground === true ? answer : this.clock.awaited(answer);
  }

  private async answerTo<Request, Response>(
    rpc: Rpc<Request, Response>,
    request: PartialMessage<Request>,
    options: EtcdCallOptions,
  ): Promise<Response> {
    const longerMs = (options.waitMs ?? 0) + (this.options.graceMs ?? 0);
    const deadline = options.isPatient === true ? undefined : this.deadline() + longerMs;
    const message = this.encode(rpc, request);
    const isLocal = rpc.isLocal || options.isLocal === true;
    // If there are other members, one of them may know a leader, so the next one is tried at once. A single member
    // may wait for the next leader.
    const hasOthers = this.options.endpoints.length > 1;
    const needsLeader =
      options.needsLeader ?? (!isLocal && (hasOthers || this.options.awaitsLeaderItself === true));
    let delayMs = RETRY_DELAY_MS_MIN;
    let wasSent = false;
    /** The failure before a try that has hardly any time. It says more than that the try could not connect. */
    let earlier: GrpcStatus | undefined;
    const staleFrom = options.takesStale
      ? Math.min(this.options.endpoints.length - 1, TRIES_BEFORE_STALE)
      : Infinity;
    const takesLocalToken = isLocal || options.takesStale === true;
    for (let tries = 0; ; tries++) {
      // Awaiting a connection that is there would cost a tenth of a call.
      const channel =
        this.ready(takesLocalToken) ??
        (await this.signedIn(Math.min(deadline ?? Infinity, this.deadline()), takesLocalToken).catch(
          (error: unknown) => {
            if (!(error instanceof CallFailure)) throw error;
            if (earlier && error.kind === 'unreachable') throw new CallFailure('call', earlier, !wasSent);
            throw wasSent ? new CallFailure(error.kind, error.status, false) : error;
          },
        ));
      const { token } = this.signIn;
      const outcome = await this.ask(channel, rpc.path, message, {
        metadata: this.metadataOf(token, needsLeader && tries < staleFrom),
        timeoutMs: deadline === undefined ? undefined : this.left(deadline),
        signal: options.signal,
      });
      if (outcome.kind === 'answer') {
        this.signIn.accepted();
        return this.decode(rpc, outcome.bytes);
      }
      const { status, isUnsent } = outcome;
      if (this.signIn.hasEnded(token, status.text)) continue;
      const isNotReady = status.text === NO_LEADER_TEXT || status.text === CATCHING_UP_TEXT;
      const isUndone = isUnsent || isNotReady || NO_GROUP_LEADER_TEXT.test(status.text);
      wasSent ||= !isUndone;
      const mayRetry =
        status.code === STATUS.unavailable &&
        options.signal?.aborted !== true &&
        (rpc.isRepeatable || isUndone) &&
        (deadline === undefined || this.left(deadline) > delayMs);
      if (!mayRetry) {
        // A local token opens only a few calls. The cause is that no other could be had.
        const isLeaderless = status.code === STATUS.unauthenticated && token?.startsWith(LOCAL_TOKEN_PREFIX);
        const failure = new CallFailure(
          'call',
          isLeaderless ? { code: STATUS.unavailable, text: NO_LEADER_TEXT } : status,
          !wasSent,
        );
        if (status.code === STATUS.permissionDenied) failure.needs = this.needs(rpc, request as object);
        throw failure;
      }
      const staysHere = !hasOthers && isNotReady;
      if (!staysHere) this.connection.leave(channel);
      await this.clock.pause(delayMs, this.connection.closed);
      if (deadline !== undefined && this.left(deadline) < delayMs) earlier = status;
      delayMs = Math.min(2 * delayMs, staysHere ? LEADER_POLL_MS : RETRY_DELAY_MS_MAX);
    }
  }

  /** As in `the user 'shop' needs the right to read the key "a"`. Undefined if the request names no keys. */
  needs(rpc: Pick<Rpc, 'path'>, request: object): string | undefined {
    const { keyPrefix, user } = this.options;
    const rights = neededRights(rpc, keyPrefix ? withKeyPrefix(keyPrefix, request) : request);
    return rights && `the user${user === undefined ? '' : ` '${user.name}'`} needs the right to ${rights}`;
  }

  /** Opens a stream of messages. It is not resumed when its connection is lost. @throws CallFailure */
  async stream<Request, Response>(
    rpc: Rpc<Request, Response>,
    listener: EtcdStreamListener<Response>,
    options: EtcdCallOptions = {},
  ): Promise<EtcdStream<Request>> {
    const channel = await this.clock.awaited(
      this.signedIn(this.deadline(), rpc.isLocal || options.isLocal === true),
    );
    const { token } = this.signIn;
    const call = channel.stream(
      rpc.path,
      {
        onMessage: (bytes) => listener.onMessage(this.decode(rpc, bytes)),
        onEnd: (status) => {
          const isUnavailable = status.code === STATUS.unavailable || this.skipsLearner(status);
          if (isUnavailable) this.connection.leave(channel);
          listener.onEnd(status, isUnavailable || this.signIn.hasEnded(token, status.text));
        },
      },
      { metadata: this.metadataOf(token, options.needsLeader === true), timeoutMs: options.timeoutMs },
    );
    return {
      send: (request) => call.send(this.encode(rpc, request)),
      halfClose: () => call.halfClose(),
      cancel: () => call.cancel(),
      leaveMember: () => {
        if (this.options.endpoints.length === 1) return;
        this.connection.leave(channel);
        call.cancel();
      },
      pause: () => call.pause(),
      resume: () => call.resume(),
      isTokenEnded: (refusal) => this.signIn.hasEnded(token, refusal),
    };
  }

  /** For a caller that has waited too long: closes the connection if its member does not answer a ping in time. */
  probe(timeoutMs: number): void {
    this.connection.probe(timeoutMs);
  }

  close(): void {
    this.connection.close();
  }

  /** Returns the same array for the same content as last time, because a connection encodes an array only once. */
  private metadataOf(token: string | undefined, needsLeader: boolean): readonly FieldPair[] {
    const { lastMetadata: last } = this;
    if (last?.needsLeader === needsLeader && last.token === token) return last.fields;
    const fields: FieldPair[] = [];
    if (token) fields.push(['token', token]);
    if (needsLeader) fields.push(['hasleader', 'true']);
    if (this.options.endpoints.length > 1) fields.push([HAS_OTHERS_HEADER, 'true']);
    this.lastMetadata = { token, needsLeader, fields };
    return fields;
  }

  /** Not async: one more promise for each call would be measurable. */
  private ask(
    channel: GrpcClient,
    path: string,
    message: Uint8Array,
    options: GrpcCallOptions,
  ): Promise<Outcome> {
    const { signal, timeoutMs } = options;
    if (signal?.aborted) return Promise.resolve({ kind: 'failure', status: CANCELLED, isUnsent: true });
    if (timeoutMs !== undefined && timeoutMs <= 0)
      return Promise.resolve({ kind: 'failure', status: DEADLINE_EXCEEDED, isUnsent: true });
    this.silence?.asked();
    return new Promise((resolve) => {
      const complete = (status: GrpcStatus, bytes: Uint8Array | undefined, isUnsent: boolean): void => {
        this.silence?.ended(!WITHOUT_ANSWER.has(status.code));
        if (bytes !== undefined) resolve({ kind: 'answer', bytes });
        else if (this.skipsLearner(status))
          resolve({ kind: 'failure', status: { ...status, code: STATUS.unavailable }, isUnsent: true });
        else resolve({ kind: 'failure', status, isUnsent });
      };
      channel.unary(path, message, { complete }, options);
    });
  }

  /** A new member is a learner at first, and may have the address of the member that it replaces. */
  private skipsLearner({ text }: GrpcStatus): boolean {
    return text === LEARNER_TEXT && this.options.endpoints.length > 1;
  }

  private deadline(): number {
    return this.clock.nowMs() + this.options.commandTimeoutMs;
  }

  private left(deadline: number): number {
    return deadline - this.clock.nowMs();
  }

  /** The open connection, unless the user must sign in first. */
  private ready(isLocal: boolean): GrpcClient | undefined {
    return this.signIn.due(isLocal) === undefined ? this.connection.openChannel : undefined;
  }

  /** Returns a connection for which the user is signed in. @throws CallFailure */
  private async signedIn(deadline: number, isLocal: boolean): Promise<GrpcClient> {
    let delayMs = RETRY_DELAY_MS_MIN;
    let damagedCount = 0;
    for (;;) {
      const channel = await this.connection.channel(deadline);
      const user = this.signIn.due(isLocal);
      if (user === undefined) return channel;
      const rpc = RPC.authenticate;
      const metadata = this.metadataOf(undefined, true);
      const outcome = await this.ask(channel, rpc.path, this.encode(rpc, user), {
        metadata: isLocal ? [...metadata, [LOCAL_SIGN_IN_HEADER, 'true']] : metadata,
        timeoutMs: this.left(deadline) + (this.options.graceMs ?? 0),
      });
      if (outcome.kind === 'answer') {
        this.signIn.begin(this.decode(rpc, outcome.bytes).token);
        return channel;
      }
      const { status } = outcome;
      if (status.text === NO_USERS_TEXT) {
        this.signIn.begin('');
        return channel;
      }
      // A member cannot authenticate users without a leader, or while the alarm CORRUPT names it. Another one may.
      const isDamaged = status.code === STATUS.dataLoss && ++damagedCount < this.options.endpoints.length;
      if (!(isDamaged || status.code === STATUS.unavailable) || this.left(deadline) <= delayMs)
        throw new CallFailure('unauthenticated', status);
      this.connection.leave(channel);
      await this.clock.pause(delayMs, this.connection.closed);
      delayMs = Math.min(2 * delayMs, RETRY_DELAY_MS_MAX);
    }
  }

  private encode<Request>(rpc: Rpc<Request, unknown>, request: PartialMessage<Request>): Uint8Array {
    // A request that could not be written to its end, because of a value of a wrong type, must not leave bytes for the next one.
    this.writer.discard();
    const { keyPrefix } = this.options;
    rpc.request.encode(this.writer, keyPrefix ? withKeyPrefix(keyPrefix, request) : request);
    const message = this.writer.finish();
    const { requestBytesMax = Number.POSITIVE_INFINITY } = this.options;
    if (message.length > requestBytesMax)
      throw new CallFailure('call', {
        code: STATUS.resourceExhausted,
        text: `trying to send message larger than max (${message.length} vs. ${requestBytesMax})`,
      });
    return message;
  }

  private decode<Response>(rpc: { readonly response: MessageType<Response> }, bytes: Uint8Array): Response {
    this.reader.open(bytes);
    const message = rpc.response.decode(this.reader);
    this.reader.close();
    const { keyPrefix } = this.options;
    return keyPrefix ? withoutKeyPrefix(keyPrefix, message) : message;
  }
}
