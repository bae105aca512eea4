/**
 * grpc.health.v1, for load balancers and probes. Like etcd, it knows only the server as a whole (the empty name), and reports
 * SERVING as long as the process answers.
 */
import { MessageTypes } from '@synod/client/protobuf/message-type.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { RpcMethod, StreamCall, StreamListener, UnaryCall } from '../calls/rpc.ts';

export function healthHandlers(context: EtcdContext): readonly (readonly [string, RpcMethod])[] {
  return [
    ['/grpc.health.v1.Health/Check', { kind: 'unary', handler: (call) => check(context, call) }],
    ['/grpc.health.v1.Health/List', { kind: 'unary', handler: (call) => list(context, call) }],
    ['/grpc.health.v1.Health/Watch', { kind: 'stream', open: (call) => new HealthWatch(context, call) }],
  ];
}

const STATUS_ENUM = 'grpc.health.v1.HealthCheckResponse.ServingStatus';
const MESSAGES = new MessageTypes(
  {
    'grpc.health.v1.HealthCheckRequest': { service: [1, 'string'] },
    'grpc.health.v1.HealthCheckResponse': { status: [1, STATUS_ENUM] },
  },
  { [STATUS_ENUM]: ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'] },
);
const healthCheckRequest = MESSAGES.type('grpc.health.v1.HealthCheckRequest');
const healthCheckResponse = MESSAGES.type('grpc.health.v1.HealthCheckResponse');
const SERVING = 1;
const SERVICE_UNKNOWN = 3;

/** A map with one entry: SERVING for the empty name. As in Go, the key is written although it is the default. */
const ALL_STATUSES = Buffer.from([0x0a, 6, 0x0a, 0, 0x12, 2, 0x08, SERVING]);

function list(context: EtcdContext, call: UnaryCall): void {
  if (context.isMessage(call)) call.respond(ALL_STATUSES);
}

function check(context: EtcdContext, call: UnaryCall): void {
  const request = context.decode(call, healthCheckRequest.decode);
  if (request === undefined) return;
  if (request.service !== '') {
    call.fail(STATUS.notFound, 'unknown service');
    return;
  }
  healthCheckResponse.encode(context.writer, { status: SERVING });
  call.respond(context.writer.finish());
}

/** Sends the status once. It never changes, so the stream is silent afterwards. */
class HealthWatch implements StreamListener {
  private readonly context: EtcdContext;
  private readonly call: StreamCall;
  private isAnswered = false;

  constructor(context: EtcdContext, call: StreamCall) {
    this.context = context;
    this.call = call;
  }

  onMessage(bytes: Uint8Array): void {
    if (this.isAnswered) return;
    this.isAnswered = true;
    const request = this.context.decodeStreamed(this.call, bytes, healthCheckRequest.decode);
    if (request === undefined) return;
    healthCheckResponse.encode(this.context.writer, {
      status: request.service === '' ? SERVING : SERVICE_UNKNOWN,
    });
    this.call.send(this.context.writer.finish());
  }

  onHalfClose(): void {}
  onDrain(): void {}
  onCancel(): void {}
}
