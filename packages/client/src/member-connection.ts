/**
 * The connection to one reachable member of a cluster. Endpoints are tried in order, the next one in parallel with
 * one that is slow to answer. Knows no call and no user.
 */
import { GrpcClient } from '@synod/network/grpc/client.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { Http2Client } from '@synod/network/http2/client.ts';
import type { ConnectionEnd } from '@synod/network/http2/connection-end.ts';
import { firstSuccess } from '@synod/network/sockets/first-success.ts';
import { SYSTEM_CLOCK, type Timer, type TimerClock } from '@synod/network/timers/timer-clock.ts';
import { CallFailure } from './call-failure.ts';
import {
  clientCertificateText,
  type DialFailure,
  dial,
  type NameOfSetting,
  nameOfFlag,
  speaksTls,
  type TlsOptions,
  tlsFailureText,
} from './dial.ts';
import type { Endpoint } from './endpoint.ts';
import {
  ENDPOINT_STAGGER_MS,
  KEEPALIVE_TIME_MS_MIN,
  LEAVE_GRACE_MS,
  RETRY_DELAY_MS_MAX,
  RETRY_DELAY_MS_MIN,
} from './limits.ts';

export interface MemberConnectionOptions {
  /**
   * A server that is silent for this time while calls are open is pinged. Without an answer in time the connection is
   * closed.
   */
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  /** A longer answer fails its call. */
  readonly answerBytesMax?: number | undefined;
  readonly endpoints: readonly Endpoint[];
  readonly dialTimeoutMs: number;
  readonly tls: TlsOptions;
  /** Default: the system's. */
  readonly clock?: TimerClock | undefined;
  /** What the user calls the settings, for advice in errors. Default: flags of the command line. */
  readonly nameOf?: NameOfSetting | undefined;
  /** Hears when calls begin and cease to go to a member, but not of `close`. */
  readonly onChange?: ((kind: 'connected' | 'lost', endpoint: Endpoint) => void) | undefined;
}

export class MemberConnection {
  readonly clock: TimerClock;
  private readonly options: MemberConnectionOptions;
  private current: GrpcClient | undefined = undefined;
  /** What `onChange` last heard to be connected. */
  private told: Endpoint | undefined = undefined;
  /** Shared by all callers that wait for a connection. */
  private opening: Promise<GrpcClient> | undefined = undefined;
  /** The index of the endpoint in use, or to try first. */
  private at = 0;
  private readonly closing = new AbortController();
  readonly closed: AbortSignal = this.closing.signal;
  /** The known problem of each endpoint while a connection is opened. The last attempt may have too little time to find it again. */
  private readonly causes = new Map<number, DialFailure>();
  /** Connections that get no new calls, but may still answer earlier ones. */
  private readonly left = new Set<GrpcClient>();

  constructor(options: MemberConnectionOptions) {
    this.options = options;
    this.clock = options.clock ?? SYSTEM_CLOCK;
  }

  get openChannel(): GrpcClient | undefined {
    return this.current?.isOpen ? this.current : undefined;
  }

  /**
   * Returns the open connection, or a new one. @throws CallFailure if no endpoint could be reached before the
   * deadline
   */
  async channel(deadline: number): Promise<GrpcClient> {
    for (;;) {
      const { openChannel } = this;
      if (openChannel !== undefined) return openChannel;
      const isShared = this.opening !== undefined;
      this.opening ??= this.open(deadline).finally(() => {
        this.opening = undefined;
      });
      try {
        return await (isShared ? this.before(deadline, this.opening) : this.opening);
      } catch (error) {
        // The caller that began the attempt may have had less time.
        if (!isShared || deadline - this.clock.nowMs() <= RETRY_DELAY_MS_MIN) throw error;
      }
    }
  }

  /**
   * Sends no more calls to this member, because it cannot serve now. The next connection goes to another member, if
   * there is one. Earlier calls may still be answered for a moment: if a write lost its connection, its outcome would be
   * unknown.
   */
  leave(channel: GrpcClient): void {
    if (this.current !== channel) return;
    this.use(undefined);
    this.at = (this.at + 1) % this.options.endpoints.length;
    this.left.add(channel);
    const end = (): void => {
      this.left.delete(channel);
      channel.destroy();
    };
    this.clock.setTimeout(end, LEAVE_GRACE_MS).unref();
  }

  /** Closes the open connection if its member does not answer a ping in time. */
  probe(timeoutMs: number): void {
    this.current?.http2.probe(timeoutMs);
  }

  close(): void {
    this.closing.abort();
    for (const channel of this.left) channel.destroy();
    this.current?.destroy();
    this.current = undefined;
  }

  /** The caller that began the attempt may have more time than this one. */
  private before(deadline: number, opening: Promise<GrpcClient>): Promise<GrpcClient> {
    let timer: Timer | undefined;
    const late = new Promise<never>((_, reject) => {
      timer = this.clock.setTimeout(
        () => reject(this.unreachable()),
        Math.max(0, deadline - this.clock.nowMs()),
      );
    });
    return Promise.race([opening, late]).finally(() => this.clock.clear(timer));
  }

  private use(channel: GrpcClient | undefined, at = this.at): void {
    this.current = channel;
    this.at = at;
    this.tell(channel && this.options.endpoints[at]);
  }

  private tell(connected: Endpoint | undefined): void {
    const lost = this.told;
    this.told = connected;
    if (this.closed.aborted) return;
    if (lost !== undefined) this.options.onChange?.('lost', lost);
    if (connected !== undefined) this.options.onChange?.('connected', connected);
  }

  /** Tries the endpoints repeatedly until the deadline. */
  private async open(deadline: number): Promise<GrpcClient> {
    const { endpoints, dialTimeoutMs } = this.options;
    const { signal } = this.closing;
    const { causes } = this;
    causes.clear();
    let delayMs = RETRY_DELAY_MS_MIN;
    for (;;) {
      const order = endpoints.map((_, step) => (this.at + step) % endpoints.length);
      const timeoutMs = Math.max(1, Math.floor(Math.min(dialTimeoutMs, deadline - this.clock.nowMs())));
      const first = await firstSuccess(
        order.map((at) => (calledOff) => this.opened(endpoints[at]!, timeoutMs, calledOff)),
        { staggerMs: ENDPOINT_STAGGER_MS, clock: this.clock, signal, discard: (late) => late.destroy() },
      );
      if (first.kind === 'success' && !signal.aborted) {
        this.use(first.result, order[first.at]!);
        return first.result;
      }
      // The client was closed at this moment.
      if (first.kind === 'success') first.result.destroy();
      const failures = first.kind === 'success' ? [] : (first.errors as readonly DialFailure[]);
      failures.forEach((failure, step) => {
        const at = order[step]!;
        if (failure.isLate !== true || !causes.has(at)) causes.set(at, failure);
      });
      const isHopeless = !failures.some(({ mayPass }) => mayPass);
      if (isHopeless || signal.aborted || deadline - this.clock.nowMs() <= delayMs) throw this.unreachable();
      await this.clock.pause(delayMs, signal);
      delayMs = Math.min(2 * delayMs, RETRY_DELAY_MS_MAX);
    }
  }

  /**
   * Resolves once the server has sent its first HTTP/2 frame. No call is sent before that, so any call can still go
   * to another endpoint.
   * Rejects with a DialFailure.
   */
  private async opened(endpoint: Endpoint, timeoutMs: number, signal: AbortSignal): Promise<GrpcClient> {
    const { tls, keepaliveTimeMs, keepaliveTimeoutMs, answerBytesMax } = this.options;
    const socket = await dial(endpoint, { tls, timeoutMs, signal, nameOf: this.nameOf });
    if ('kind' in socket) throw socket;
    const late = this.clock.setTimeout(() => answer('late'), timeoutMs);
    let answer!: (first: 'ready' | 'late' | ConnectionEnd) => void;
    const firstAnswer = new Promise<'ready' | 'late' | ConnectionEnd>((resolve) => {
      answer = resolve;
    });
    const http2 = new Http2Client(socket, {
      clock: this.clock,
      keepalive: {
        idleBeforePingMs: Math.max(KEEPALIVE_TIME_MS_MIN, keepaliveTimeMs),
        pingTimeoutMs: keepaliveTimeoutMs,
      },
      onReady: () => answer('ready'),
      onEnd: (end) => {
        answer(end);
        // It stays current, so that a call which it has failed can still leave its member.
        if (this.current?.http2 === http2) this.tell(undefined);
      },
    });
    const client = new GrpcClient(http2, {
      authority: authorityOf(endpoint),
      messageBytesMax: answerBytesMax,
    });
    const callOff = (): void => client.destroy();
    signal.addEventListener('abort', callOff, { once: true });
    const first = await firstAnswer;
    this.clock.clear(late);
    signal.removeEventListener('abort', callOff);
    if (first === 'ready') return client;
    client.destroy();
    if (first === 'late')
      throw dialFailure(`no answer over HTTP/2 within ${timeoutMs} ms`, { mayPass: true, isLate: true });
    if (signal.aborted) throw dialFailure('given up', { mayPass: true });
    throw await this.whyLost(endpoint, first.kind === 'socketClosed' ? first.error : undefined, timeoutMs);
  }

  /** Explains why the server accepted the connection and closed it without sending a frame. */
  private async whyLost(
    endpoint: Endpoint,
    error: Error | undefined,
    timeoutMs: number,
  ): Promise<DialFailure> {
    const { tls } = this.options;
    const options = { hasCertificate: tls.certificate !== undefined, nameOf: this.nameOf };
    if (endpoint.isSecure ?? tls.isDefault) {
      const text = error === undefined ? undefined : tlsFailureText(error, options);
      return dialFailure(text ?? clientCertificateText(options), { mayPass: false });
    }
    if (await speaksTls(endpoint, timeoutMs))
      return dialFailure(
        `it speaks TLS, and plaintext was sent; say https://, and ${this.nameOf('cacert')} names the authority to trust`,
        { mayPass: false },
      );
    return dialFailure('the connection was closed without an answer over HTTP/2', { mayPass: true });
  }

  private get nameOf(): NameOfSetting {
    return this.options.nameOf ?? nameOfFlag;
  }

  private unreachable(): CallFailure {
    const failures = this.options.endpoints.map(
      ({ text }, at) => `${text} (${this.causes.get(at)?.text ?? 'no answer in time'})`,
    );
    const text = `no endpoint can be reached: ${failures.join(', ')}. Is a member running there? ${this.nameOf('endpoints')} names others.`;
    return new CallFailure('unreachable', { code: STATUS.unavailable, text });
  }
}

function dialFailure(text: string, more: Pick<DialFailure, 'mayPass' | 'isLate'>): DialFailure {
  return { kind: 'dialFailure', text, ...more };
}

function authorityOf({ address }: Endpoint): string {
  if (address.kind !== 'tcp') return 'localhost';
  return address.host.includes(':') ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
}
