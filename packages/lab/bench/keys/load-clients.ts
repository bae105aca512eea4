/**
 * Closed-loop clients: each keeps exactly one request in flight and sends the next when it is answered. They share a
 * few connections that are spread over the members.
 */
import { connectGrpc, type GrpcClient, type UnaryCompletion } from '@synod/network/grpc/client.ts';
import { type GrpcStatus, STATUS } from '@synod/network/grpc/status.ts';
import { LatencyHistogram } from '../latency-histogram.ts';
import { ERROR_BACKOFF_MS, ERROR_TEXTS_MAX } from '../limits.ts';
import type { Endpoint } from './load-job.ts';

/** A connection that is replaced when it is lost. */
export class LoadConnection {
  private readonly endpoint: Endpoint;
  private client: GrpcClient;

  constructor(endpoint: Endpoint) {
    this.endpoint = endpoint;
    this.client = connectGrpc(endpoint);
  }

  unary(path: string, message: Uint8Array, completion: UnaryCompletion): void {
    if (!this.client.http2.connection.isOpen) this.client = connectGrpc(this.endpoint);
    this.client.unary(path, message, completion);
  }

  destroy(): void {
    this.client.destroy();
  }
}

export interface LoadPlan {
  readonly path: string;
  readonly clients: number;
  readonly connections: readonly LoadConnection[];
  /** A shorter answer counts as an error, because it cannot contain the requested value. */
  readonly answerBytesMin: number;
  /** Returns the next request of a client, or undefined if it is done. */
  readonly nextMessage: () => Uint8Array | undefined;
}

export class Load {
  private readonly plan: LoadPlan;
  private inFlight = 0;
  /** Clients send no more requests. Monotonic. */
  private stopping = false;
  /** Answers are counted only while it is set. */
  private counting = false;
  private finished: () => void = () => {};
  latencies = new LatencyHistogram();
  errors = 0;
  readonly errorTexts: string[] = [];

  constructor(plan: LoadPlan) {
    this.plan = plan;
  }

  /** Starts all clients. Resolves when no request is in flight any more. */
  run(): Promise<void> {
    return new Promise((resolve) => {
      this.finished = resolve;
      const { clients, connections } = this.plan;
      this.inFlight = clients;
      for (let at = 0; at < clients; at++)
        new LoadClient(this, connections[at % connections.length]!).begin();
    });
  }

  beginCounting(): void {
    this.counting = true;
  }

  endCounting(): void {
    this.counting = false;
    this.stopping = true;
  }

  /** Undefined: the client ends. */
  nextMessage(): Uint8Array | undefined {
    return this.stopping ? undefined : this.plan.nextMessage();
  }

  get answerBytesMin(): number {
    return this.plan.answerBytesMin;
  }

  get path(): string {
    return this.plan.path;
  }

  answered(microseconds: number): void {
    if (this.counting) this.latencies.record(microseconds);
  }

  failed(status: GrpcStatus): void {
    if (this.counting || !this.stopping) this.errors++;
    const text = `${status.code}: ${status.text}`;
    if (this.errorTexts.length < ERROR_TEXTS_MAX && !this.errorTexts.includes(text))
      this.errorTexts.push(text);
  }

  clientEnded(): void {
    this.inFlight--;
    if (this.inFlight === 0) this.finished();
  }
}

const WITHOUT_VALUE: GrpcStatus = { code: STATUS.internal, text: 'an answer without the value' };

class LoadClient implements UnaryCompletion {
  private readonly load: Load;
  private readonly connection: LoadConnection;
  private startedAtMs = 0;

  constructor(load: Load, connection: LoadConnection) {
    this.load = load;
    this.connection = connection;
  }

  begin(): void {
    const message = this.load.nextMessage();
    if (message === undefined) {
      this.load.clientEnded();
      return;
    }
    this.startedAtMs = performance.now();
    this.connection.unary(this.load.path, message, this);
  }

  complete(status: GrpcStatus, answer: Uint8Array | undefined): void {
    if (status.code === STATUS.ok && answer !== undefined && answer.length >= this.load.answerBytesMin) {
      this.load.answered((performance.now() - this.startedAtMs) * 1000);
      this.begin();
      return;
    }
    this.load.failed(status.code === STATUS.ok ? WITHOUT_VALUE : status);
    setTimeout(() => this.begin(), ERROR_BACKOFF_MS);
  }
}
