/**
 * Sends the calls of the whole SDK. Cancels them when their signal fires, converts failures into the SDK's errors, and reports
 * each call on the diagnostics channel `tracing:synod.call`, for instance to OpenTelemetry.
 */

import { type TracingChannel, tracingChannel } from 'node:diagnostics_channel';
import { CallFailure } from '@synod/client/call-failure.ts';
import { type EtcdCallOptions, EtcdClient } from '@synod/client/etcd-client.ts';
import { OWN_CALL } from '@synod/client/own-calls.ts';
import type { PartialMessage } from '@synod/client/protobuf/message-type.ts';
import { RPC, type Rpc } from '@synod/client/rpc.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import { CallPacer, type Pace } from './call-pacer.ts';
import { type Cancellable, orAborted } from './cancellation.ts';
import {
  AccessDeniedError,
  ClosedError,
  CompactedError,
  ExhaustedError,
  InvalidError,
  LeaseLostError,
  OutcomeUnknownError,
  SynodError,
  TimeoutError,
  TooLargeError,
  UnreachableError,
} from './errors.ts';

/** The message that subscribers of `tracing:synod.call` receive. */
export interface CallEvent {
  /** The path of the call, such as `/etcdserverpb.KV/Put`. */
  readonly method: string;
}

const CALLS: TracingChannel<string, CallEvent> = tracingChannel('synod.call');

/** Work that `close()` lets finish before it releases anything. */
export interface Stoppable {
  /** Begins nothing new. After `graceMs`, it gives up what still runs. */
  stop(options: { readonly graceMs?: number }): Promise<void>;
}

export class Requests {
  /** @internal */
  readonly client: EtcdClient;
  /** @internal Begins all names of the application. */
  readonly prefix: string;
  /** @internal Each one adds itself when it begins, and removes itself when it has ended. */
  readonly running = new Set<Stoppable>();
  /** The calls that began since the last `callsEnded`, without those that wait by design. */
  private calls = new CallCount();
  /** Keys have their own pacer. Otherwise a flood into many queues would leave them a tiny share. */
  private readonly pacers: { readonly ofKeys: CallPacer; readonly ofQueues: CallPacer };
  /** Fires when `close()` is called. Nothing begins by itself after that. */
  readonly stopping: AbortSignal;
  private readonly stop = new AbortController();

  /** Fires when the connection is closed. Ends everything that would otherwise retry forever. */
  readonly closed: AbortSignal;
  private readonly closing = new AbortController();

  /** @internal @param owner decides when these requests stop and close */
  constructor(client: EtcdClient, owner?: Requests) {
    this.client = client;
    this.prefix = client.options.keyPrefix ?? '';
    this.pacers = owner?.pacers ?? { ofKeys: new CallPacer(client), ofQueues: new CallPacer(client) };
    this.stopping = owner?.stopping ?? this.stop.signal;
    this.closed = owner?.closed ?? this.closing.signal;
  }

  /** @internal For keys that all applications share, on the same connection. */
  withoutPrefix(): Requests {
    const { client } = this;
    return this.prefix === ''
      ? this
      : new Requests(new EtcdClient({ ...client.options, keyPrefix: '' }, client), this);
  }

  /** @internal The cluster's name for a queue, a topic or a service, which allows few characters: `shop/` makes `shop--mail`. */
  plainName(name: string): string {
    return this.prefix.replace(/^[^\w-]+/, '').replace(/[^\w-]+/g, '--') + name;
  }

  /** @internal For all timers of the SDK. */
  get clock(): TimerClock {
    return this.client.clock;
  }

  /** @internal As `untilKnown`, but begins no attempt after the time that a call may take. */
  untilKnownInTime<Result>(write: () => Promise<Result>): Promise<Result> {
    const endsAtMs = this.clock.nowMs() + this.client.options.commandTimeoutMs;
    return untilKnown(write, () => this.clock.nowMs() < endsAtMs);
  }

  /** @internal Whether each call must be reported in its caller's context. */
  get isTraced(): boolean {
    return CALLS.hasSubscribers;
  }

  /** @internal Lets `close()` wait for a call that is not sent yet. */
  underWay<Result>(call: Promise<Result>): Promise<Result> {
    const forget = this.calls.begin();
    call.then(forget, forget);
    return call;
  }

  /** @internal Resolves when the calls that are under way now have ended. Later calls do not delay it. */
  callsEnded(): Promise<void> {
    const { calls } = this;
    this.calls = new CallCount();
    return calls.ended();
  }

  beginStop(): void {
    this.stop.abort();
  }

  close(): void {
    this.stop.abort();
    this.closing.abort();
    this.client.close();
  }

  /** @internal An action of Synod's own. Rejects as `call` does. */
  async callOwn<Output>(
    { input, ...named }: { service: string; action: string; input: object; invocation?: string },
    options: Cancellable & Pick<EtcdCallOptions, 'isBackground'>,
    waitMs?: number,
    turn?: Omit<Pace, 'bytes'>,
  ): Promise<Output> {
    const text = JSON.stringify(input);
    const pace = turn && { ...turn, bytes: text.length };
    const { output } = await this.call(OWN_CALL, { ...named, input: text }, options, waitMs, pace);
    return JSON.parse(output);
  }

  /** @internal @throws SynodError, or the signal's reason */
  call<Request, Response>(
    rpc: Rpc<Request, Response>,
    request: PartialMessage<Request>,
    {
      signal,
      isBackground,
      stale,
    }: Cancellable & Pick<EtcdCallOptions, 'isBackground'> & { stale?: boolean } = {},
    waitMs?: number,
    pace = paceOfKeys(rpc, request),
  ): Promise<Response> {
    const ask = (usedMs: number): Promise<Response> =>
      this.closed.aborted || signal?.aborted
        ? Promise.reject(signal?.reason ?? new ClosedError())
        : this.client.call(rpc, request, {
            signal,
            waitMs: (waitMs ?? 0) - usedMs,
            isBackground,
            takesStale: stale,
          });
    const send = async (): Promise<Response> => {
      signal?.throwIfAborted();
      if (this.closed.aborted) throw new ClosedError();
      const pacer = rpc.path === OWN_CALL.path ? this.pacers.ofQueues : this.pacers.ofKeys;
      const answer = orAborted(pace === undefined ? ask(0) : pacer.run(pace, ask), signal);
      const forget = waitMs ? undefined : this.calls.begin();
      try {
        return await answer;
      } catch (error) {
        signal?.throwIfAborted();
        const failure = errorOf(error, rpc);
        if (this.closed.aborted && !(failure instanceof OutcomeUnknownError))
          throw new ClosedError(undefined, undefined, { cause: error });
        throw failure;
      } finally {
        forget?.();
      }
    };
    return CALLS.hasSubscribers ? CALLS.tracePromise(send, { method: rpc.path }) : send();
  }
}

interface WrittenValues {
  readonly value?: { readonly length: number };
  readonly success?: readonly { readonly request_put?: WrittenValues }[];
}

/** Writes share a lane, so that they leave in their order. The calls of leases have none, because their time runs. */
const LANES = new Map<string, string>([
  [RPC.range.path, 'read'],
  [RPC.put.path, 'write'],
  [RPC.deleteRange.path, 'write'],
  [RPC.transaction.path, 'write'],
]);

/** Only the values of a put or a transaction can be large. */
function paceOfKeys({ path }: Pick<Rpc, 'path'>, request: unknown): Pace | undefined {
  const lane = LANES.get(path);
  if (lane === undefined) return undefined;
  const { value, success = [] } = request as WrittenValues;
  const bytes = success.reduce(
    (sum, { request_put: put }) => sum + (put?.value?.length ?? 0),
    value?.length ?? 0,
  );
  return { lane, operations: success.length || 1, bytes };
}

/**
 * Counts calls, and holds none of them. A set that all calls pass through leaves old tables behind, which keep ended calls alive until
 * the next full collection. That doubles the memory of a busy process.
 */
class CallCount {
  private count = 0;
  private atZero: (() => void) | undefined;

  /** @returns the function to call once, when the call has ended */
  begin(): () => void {
    this.count++;
    return this.end;
  }

  ended(): Promise<void> {
    return new Promise((resolve) => {
      this.atZero = resolve;
      if (this.count === 0) resolve();
    });
  }

  private readonly end = (): void => {
    if (--this.count === 0) this.atZero?.();
  };
}

/**
 * Repeats a write while its outcome is unknown. Only for writes that have no further effect the second time.
 * @throws OutcomeUnknownError if the outcome is still unknown when `mayRepeat` says no. Default: repeats without limit.
 */
export async function untilKnown<Result>(
  write: () => Promise<Result>,
  mayRepeat: () => boolean = () => true,
): Promise<Result> {
  for (;;)
    try {
      return await write();
    } catch (error) {
      if (!(error instanceof OutcomeUnknownError) || !mayRepeat()) throw error;
    }
}

/** Whether any attempt of the call that failed with this error may have reached a member. If not, it has had no effect. */
export function wasSent(error: unknown): boolean {
  return error instanceof SynodError && error.cause instanceof CallFailure && !error.cause.isUnsent;
}

const ACCESS_TEXT = /user name is empty|authentication failed|invalid auth token/;
/** etcd passes these errors of Go on with the status `unknown`. */
const LATE_TEXT = /^context (deadline exceeded|canceled)$/;
const SPACE_TEXT = /database space exceeded|too many requests/;
const TOO_LARGE_TEXT = /request is too large|larger than max|too many operations/;

/** Converts a failure of the wire client into the SDK's error. Returns other errors unchanged. */
export function errorOf(error: unknown, call: { readonly isRepeatable: boolean }): unknown {
  if (!(error instanceof CallFailure)) return error;
  // Remove the wire client's advice, because the SDK's errors have their own.
  const text = error.message
    .replace(/^etcdserver: (mvcc: )?/, '')
    .replace(/ Is a member running there\?.*/, '');
  const options = { cause: error };
  if (error.kind === 'unreachable') return new UnreachableError(text, options);
  switch (LATE_TEXT.test(text) ? STATUS.deadlineExceeded : error.status.code) {
    case STATUS.unauthenticated:
    case STATUS.permissionDenied:
      return new AccessDeniedError(error.needs === undefined ? text : `${text}: ${error.needs}`, options);
    case STATUS.outOfRange:
      if (text.includes('compacted')) return new CompactedError(text, options);
      break;
    case STATUS.resourceExhausted:
      return TOO_LARGE_TEXT.test(text) ? new TooLargeError(text, options) : new ExhaustedError(text, options);
    case STATUS.notFound:
      if (text.includes('lease not found')) return new LeaseLostError(text, options);
      break;
    // A proxy that loses its member resets the stream.
    case STATUS.internal:
      if (!call.isRepeatable && !error.isUnsent) return new OutcomeUnknownError(text, options);
      break;
    case STATUS.cancelled:
    case STATUS.deadlineExceeded:
    case STATUS.unavailable:
      return call.isRepeatable || error.isUnsent
        ? new TimeoutError(text, options)
        : new OutcomeUnknownError(text, options);
    default:
  }
  if (error.kind === 'unauthenticated' || ACCESS_TEXT.test(text)) return new AccessDeniedError(text, options);
  if (TOO_LARGE_TEXT.test(text)) return new TooLargeError(text, options);
  if (SPACE_TEXT.test(text)) return new ExhaustedError(text, options);
  if (error.status.code === STATUS.invalidArgument || error.status.code === STATUS.outOfRange)
    return new InvalidError(text, 'Correct this argument.', options);
  if (text.includes('an observer does not serve'))
    return new InvalidError(text, 'Connect to the members for this call.', options);
  return new SynodError('SERVER', text, 'See the log of the member that answered.', options);
}
