/**
 * gRPC's own metrics of calls, under the names of its middleware for Prometheus: by method and status, by the client's version, and
 * how long they take.
 */
import { Counts, Distributions, type Labels } from '@synod/runtime/metrics/distribution.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';

/** Client versions with a count of their own. Further versions are counted together. */
export const CLIENT_VERSIONS_MAX = 100;

/** Characters of a client's version. Longer ones are cut. */
export const CLIENT_VERSION_LENGTH_MAX = 64;

/** gRPC's types of the calls that are not unary. */
const STREAM_TYPES: ReadonlyMap<string, string> = new Map([
  ['/etcdserverpb.KV/RangeStream', 'server_stream'],
  ['/etcdserverpb.Watch/Watch', 'bidi_stream'],
  ['/etcdserverpb.Lease/LeaseKeepAlive', 'bidi_stream'],
  ['/etcdserverpb.Maintenance/Snapshot', 'server_stream'],
  ['/v3electionpb.Election/Observe', 'server_stream'],
  ['/grpc.health.v1.Health/Watch', 'server_stream'],
]);

/** gRPC's names of the status codes, by number. */
export const CODE_NAMES: readonly string[] = [
  'OK',
  'Canceled',
  'Unknown',
  'InvalidArgument',
  'DeadlineExceeded',
  'NotFound',
  'AlreadyExists',
  'PermissionDenied',
  'ResourceExhausted',
  'FailedPrecondition',
  'Aborted',
  'OutOfRange',
  'Unimplemented',
  'Internal',
  'Unavailable',
  'DataLoss',
  'Unauthenticated',
];

/** `path`: `/package.Service/Method`. */
export function isStream(path: string): boolean {
  return STREAM_TYPES.has(path);
}

/** The labels of a method's samples. */
export function callLabels(path: string): Labels {
  const [, service = '', method = ''] = path.split('/');
  return { grpc_type: STREAM_TYPES.get(path) ?? 'unary', grpc_service: service, grpc_method: method };
}

/** A call that can be timed. */
export interface TimedCall {
  /** `/package.Service/Method` */
  readonly path: string;
  /** Written by `CallTimes` when the call begins, on its clock. */
  begunMs: number;
}

/** Prometheus's default: five milliseconds to ten seconds. */
const CALL_BOUNDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

export class CallTimes {
  private readonly nowMs: () => number;
  private readonly times = new Distributions(CALL_BOUNDS, callLabels);

  constructor(families: MetricFamilies, nowMs: () => number) {
    this.nowMs = nowMs;
    families.histograms(
      'grpc_server_handling_seconds',
      'How long calls take from their beginning to their end, by method.',
      this.times,
    );
  }

  began(call: TimedCall): void {
    call.begunMs = this.nowMs();
  }

  ended({ path, begunMs }: TimedCall): void {
    this.times.observe(path, (this.nowMs() - begunMs) / 1000);
  }
}

/** The streams whose failures etcd counts, with its names for them. */
const COUNTED_STREAMS: ReadonlyMap<string, string> = new Map([
  ['/etcdserverpb.Watch/Watch', 'watch'],
  ['/etcdserverpb.Lease/LeaseKeepAlive', 'lease-keepalive'],
]);

/** The codes of streams that end because of a malformed or excessive message: ResourceExhausted, Unimplemented, Internal. */
const NOT_RECEIVED: ReadonlySet<number> = new Set([8, 12, 13]);

/** Stands for clients that do not send their version. */
const UNKNOWN_VERSION = 'unknown';
const OTHER_VERSIONS = 'other';

/** A call as the gRPC layer and the JSON gateway report it. They count its messages. */
export interface CountedCall extends TimedCall {
  readonly messagesReceived: number;
  readonly messagesSent: number;
}

/** The calls of one method. */
class MethodTally {
  readonly labels: Labels;
  readonly isStream: boolean;
  /** etcd's name for the stream; undefined if its failures are not counted. */
  readonly api: string | undefined;
  started = 0;
  /** By status code. */
  readonly ended = CODE_NAMES.map(() => 0);
  readonly endedLabels: readonly Labels[];
  /** Open streams. Their messages are added to the sums below when they end. */
  private readonly open = new Set<CountedCall>();
  private received = 0;
  private sent = 0;

  constructor(path: string) {
    this.labels = callLabels(path);
    this.endedLabels = CODE_NAMES.map((grpc_code) => ({ ...this.labels, grpc_code }));
    this.isStream = isStream(path);
    this.api = COUNTED_STREAMS.get(path);
  }

  start(call: CountedCall): void {
    this.started++;
    if (this.isStream) this.open.add(call);
  }

  end(call: CountedCall, code: number): void {
    this.ended[code]!++;
    if (!this.open.delete(call)) return;
    this.received += call.messagesReceived;
    this.sent += call.messagesSent;
  }

  /** A unary call has one message each way. As in etcd, a failure counts as the response. */
  get messages(): { readonly received: number; readonly sent: number } {
    let { received, sent } = this;
    if (!this.isStream)
      return { received: this.started, sent: this.ended.reduce((sum, count) => sum + count) };
    for (const { messagesReceived, messagesSent } of this.open) {
      received += messagesReceived;
      sent += messagesSent;
    }
    return { received, sent };
  }
}

/** Calls by the client's version. The number of versions is limited, because clients choose the text. */
class VersionTally {
  private readonly counts = new Map<string, { count: number }>();
  /** The version of the last call, which is mostly that of the next one too. */
  private latest: string | undefined = UNKNOWN_VERSION;
  private current = this.countOf(UNKNOWN_VERSION);

  add(given: string | undefined): void {
    if (given !== this.latest) {
      this.latest = given;
      this.current = this.countOf(given ?? UNKNOWN_VERSION);
    }
    this.current.count++;
  }

  *[Symbol.iterator](): Generator<readonly [version: string, count: number]> {
    for (const [version, { count }] of this.counts) if (count > 0) yield [version, count];
  }

  private countOf(given: string): { count: number } {
    const version = given.slice(0, CLIENT_VERSION_LENGTH_MAX);
    const known = this.counts.get(version);
    if (known !== undefined) return known;
    if (this.counts.size > CLIENT_VERSIONS_MAX && version !== OTHER_VERSIONS)
      return this.countOf(OTHER_VERSIONS);
    const fresh = { count: 0 };
    this.counts.set(version, fresh);
    return fresh;
  }
}

export class CallMetrics {
  private readonly times: CallTimes | undefined;
  private readonly methods = new Map<string, MethodTally>();
  private readonly unaryVersions = new VersionTally();
  private readonly streamVersions = new VersionTally();
  private readonly notReceived = new Counts((api) => ({ Type: 'receive', API: api }));

  /** @param times undefined if the metrics do not include how long calls take */
  constructor(families: MetricFamilies, times: CallTimes | undefined) {
    this.times = times;
    const ofEachMethod = (read: (method: MethodTally) => number) => () =>
      [...this.methods.values()].map((method) => [method.labels, read(method)] as const);
    families.counters(
      'grpc_server_started_total',
      'Calls that began, by method.',
      ofEachMethod(({ started }) => started),
    );
    families.counters('grpc_server_handled_total', 'Calls that ended, by method and status.', () =>
      this.handled(),
    );
    families.counters(
      'grpc_server_msg_received_total',
      'Messages received from clients, by method.',
      ofEachMethod(({ messages }) => messages.received),
    );
    families.counters(
      'grpc_server_msg_sent_total',
      'Messages sent to clients, by method.',
      ofEachMethod(({ messages }) => messages.sent),
    );
    families.counters(
      'etcd_server_client_requests_total',
      'Calls, by the version that the client reports.',
      () => this.versions(),
    );
    families.counters(
      'etcd_network_server_stream_failures_total',
      'Streams that ended because of a bad message from the client.',
      () => this.notReceived,
    );
  }

  /** Shows these calls from now on, with counts of 0: a rate includes the first failure only if there was a sample before it. */
  serves(paths: Iterable<string>): void {
    for (const path of paths) this.methodAt(path);
  }

  /** @param clientVersion the call's `client-api-version` */
  callStarted(call: CountedCall, clientVersion: string | undefined): void {
    this.times?.began(call);
    const method = this.methodAt(call.path);
    method.start(call);
    (method.isStream ? this.streamVersions : this.unaryVersions).add(clientVersion);
  }

  callEnded(call: CountedCall, code: number): void {
    this.times?.ended(call);
    const method = this.methodAt(call.path);
    method.end(call, code);
    const { api } = method;
    if (api !== undefined && NOT_RECEIVED.has(code)) this.notReceived.add(api);
  }

  private methodAt(path: string): MethodTally {
    let method = this.methods.get(path);
    if (method === undefined) {
      method = new MethodTally(path);
      this.methods.set(path, method);
    }
    return method;
  }

  private *handled(): Generator<readonly [Labels, number]> {
    for (const { endedLabels, ended } of this.methods.values())
      for (const [code, labels] of endedLabels.entries()) yield [labels, ended[code]!];
  }

  private *versions(): Generator<readonly [Labels, number]> {
    for (const [version, count] of this.unaryVersions)
      yield [{ type: 'unary', client_api_version: version }, count];
    for (const [version, count] of this.streamVersions)
      yield [{ type: 'stream', client_api_version: version }, count];
  }
}
