/** Checks that need no more than a connection: TCP, UDP, a PING of HTTP/2, and gRPC's health service. */
import { createSocket } from 'node:dgram';
import type { Socket } from 'node:net';
import { GrpcClient } from '@synod/network/grpc/client.ts';
import { Http2Client } from '@synod/network/http2/client.ts';
import { unlessAborted } from '@synod/network/sockets/open-socket.ts';
import type { CheckTask, Place } from './check-plan.ts';
import type { CheckResult, RunTools } from './check-result.ts';

type TaskOf<Kind extends CheckTask['kind']> = Extract<CheckTask, { kind: Kind }>;

const nameOf = ({ host, port }: Place): string => `${host.includes(':') ? `[${host}]` : host}:${port}`;

export async function checkTcp(
  { place, tls }: TaskOf<'tcp' | 'h2ping'>,
  tools: RunTools,
): Promise<CheckResult> {
  const socket = await tools.dialer.open(place, tools.signal, { tls, protocols: [] });
  socket.destroy();
  return { status: 'passing', output: `TCP connect ${nameOf(place)}: Success` };
}

/** Nothing needs to answer over UDP. A machine whose port is closed says so, which is an error here. */
export async function checkUdp({ place }: TaskOf<'udp'>, { dialer, signal }: RunTools): Promise<CheckResult> {
  const [target] = await dialer.resolve(place.host, signal);
  const socket = createSocket(target!.family === 6 ? 'udp6' : 'udp4');
  try {
    await new Promise<void>((resolve, reject) => {
      socket.on('error', reject);
      socket.on('message', () => resolve());
      signal.addEventListener('abort', () => resolve(), { once: true });
      // A callback of `connect` would be called after a failure too, and `send` would throw.
      socket.on('connect', () => socket.send('', (error) => error && reject(error)));
      socket.connect(place.port, target!.address);
    });
  } finally {
    socket.close();
  }
  return { status: 'passing', output: `UDP connect ${nameOf(place)}: Success` };
}

export async function checkHttp2(task: TaskOf<'tcp' | 'h2ping'>, tools: RunTools): Promise<CheckResult> {
  const { place, tls } = task;
  // Only this check needs Node's own HTTP/2, which can wait for the answer to a PING.
  const { connect } = await import('node:http2');
  const socket = await tools.dialer.open(place, tools.signal, { tls, protocols: ['h2'] });
  const session = connect(`http://${nameOf(place)}`, { createConnection: () => socket });
  try {
    await unlessAborted(
      new Promise<void>((resolve, reject) => {
        session.on('error', reject);
        session.on('close', () => reject(new Error('the connection was closed')));
        session.on('connect', () => session.ping((error) => (error === null ? resolve() : reject(error))));
      }),
      tools.signal,
    );
  } catch (error) {
    throw new Error(`HTTP2 ping failed: ${(error as Error).message}`);
  } finally {
    session.destroy();
  }
  return { status: 'passing', output: 'HTTP2 ping was successful' };
}

/** The numbers of grpc.health.v1. */
const SERVING = 1;
const STATUSES = ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'];

export async function checkGrpc(
  { place, service, tls }: TaskOf<'grpc'>,
  tools: RunTools,
): Promise<CheckResult> {
  const target = `${nameOf(place)}${service === '' ? '' : `/${service}`}`;
  const socket: Socket = await tools.dialer.open(place, tools.signal, { tls, protocols: ['h2'] });
  const http2 = new Http2Client(socket);
  const client = new GrpcClient(http2, { authority: nameOf(place), messageBytesMax: 4_096 });
  const name = Buffer.from(service);
  // Field 1 of the request: the name of the service.
  const question =
    name.length === 0 ? name : Buffer.concat([Buffer.of(0x0a, ...lengthOf(name.length)), name]);
  try {
    const { status, message } = await client.call('/grpc.health.v1.Health/Check', question, {
      signal: tools.signal,
    });
    if (status.code !== 0) throw new Error(`rpc error: code = ${status.code} desc = ${status.text}`);
    // Field 1 of the answer; 0 is left out.
    const health = message?.[0] === 0x08 ? message[1] : 0;
    return health === SERVING
      ? { status: 'passing', output: `gRPC check ${target}: success` }
      : { status: 'critical', output: `gRPC ${target} serving status: ${STATUSES[health ?? 0] ?? health}` };
  } finally {
    http2.destroy();
  }
}

/** As protobuf writes lengths. */
function lengthOf(bytes: number): number[] {
  return bytes < 0x80 ? [bytes] : [(bytes & 0x7f) | 0x80, ...lengthOf(bytes >> 7)];
}
