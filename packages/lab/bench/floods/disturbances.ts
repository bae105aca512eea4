/** The badly behaved clients of `main.ts`: what each sends to which port. Knows no socket. */
import { NO_SESSION } from '@synod/coordination/tree/znode.ts';
import { withLength } from '@synod/network/dns/dns-listener.ts';
import { type Format, framed } from '../../../server/src/capabilities/zookeeper/records/jute.ts';
import { OPCODE } from '../../../server/src/capabilities/zookeeper/records/opcodes.ts';
import {
  CONNECT_REQUEST,
  REQUEST_HEADER,
  REQUESTS,
} from '../../../server/src/capabilities/zookeeper/records/records.ts';
import {
  call,
  FLOODS,
  type Flood,
  greeting,
  PUT_OF_A,
  RANGE_OF_A,
} from '../../../server/test/member/flood-frames.ts';
import { IDLE_CONNECTIONS, SLOW_READERS, SLOW_WRITERS } from '../limits.ts';

export type PortName = 'etcd' | 'consul' | 'zookeeper' | 'dns' | 'sqs' | 's3' | 'webdav';

/** The bytes of a connection's request with this number, from 0. */
type Step = (number: number) => readonly Buffer[];

export interface Disturbance {
  readonly port: PortName;
  readonly habit: 'idle' | 'slowWriter' | 'slowReader' | 'flood';
  readonly connections: number;
  /** The first bytes of each connection. */
  readonly greeting: Buffer;
  readonly step: Step;
  /** From the last greeting until the measurement begins. */
  readonly warmUpMs: number;
}

interface PortRequests {
  readonly greeting: Buffer;
  readonly read: Step;
  /** Reads the key `large`. Default: `read`. */
  readonly readLarge?: Step;
  readonly write?: Step;
}

const WARM_UP_MS = 500;
/** By then, an HTTP/2 connection has used up its initial budget for overhead. */
const OVERHEAD_WARM_UP_MS = 8_000;
const DNS_QUERY = withLength(
  Buffer.from('\0\x01\0\0\0\x01\0\0\0\0\0\0\x01a\x07service\x06consul\0\0\x01\0\x01'),
);

export const ZOOKEEPER_GREETING = framed((writer) =>
  CONNECT_REQUEST.write(writer, {
    protocolVersion: 0,
    lastZxidSeen: 0,
    timeOut: 40_000,
    sessionId: NO_SESSION,
    passwd: Buffer.alloc(16),
    readOnly: false,
  }),
);

const always =
  (bytes: Buffer): Step =>
  () => [bytes];
const grpc =
  (method: string, request: Buffer): Step =>
  (number) =>
    call(2 * number + 1, method, request);

const PORTS: Readonly<Record<PortName, PortRequests>> = {
  etcd: {
    greeting: greeting(),
    read: grpc('KV/Range', RANGE_OF_A),
    readLarge: grpc('KV/Range', Buffer.from('\x0a\x05large')),
    write: grpc('KV/Put', PUT_OF_A),
  },
  consul: {
    ...httpPort('/v1/kv/a'),
    readLarge: always(http('GET /v1/kv/large')),
    write: always(http('PUT /v1/kv/a', 'b')),
  },
  zookeeper: {
    greeting: ZOOKEEPER_GREETING,
    read: always(jute(OPCODE.getData, REQUESTS.watch, { path: '/a', watch: false })),
    readLarge: always(jute(OPCODE.getData, REQUESTS.watch, { path: '/large', watch: false })),
    write: always(
      jute(OPCODE.setData, REQUESTS.setData, { path: '/a', data: Buffer.from('b'), version: -1 }),
    ),
  },
  dns: { greeting: DNS_QUERY, read: always(DNS_QUERY) },
  sqs: httpPort('/?Action=ListQueues'),
  s3: httpPort('/'),
  webdav: httpPort('/'),
};

export const DISTURBANCES: ReadonlyMap<string, Disturbance> = new Map([
  ...(Object.keys(PORTS) as PortName[]).flatMap(disturbancesOf),
  ...Object.entries<Flood>(FLOODS).map(([name, { step, streamsBefore = 0 }]): [string, Disturbance] => [
    `http2/${name}`,
    {
      port: 'etcd',
      habit: 'flood',
      connections: 1,
      greeting: greeting(streamsBefore),
      step: (number) => step(2 * (streamsBefore + number) + 1),
      warmUpMs: OVERHEAD_WARM_UP_MS,
    },
  ]),
]);

function disturbancesOf(port: PortName): [string, Disturbance][] {
  const { greeting, read, readLarge = read, write } = PORTS[port];
  const rows = [
    ['read-flood', 'flood', 1, read],
    ['write-flood', 'flood', 1, write],
    ['slow-writers', 'slowWriter', SLOW_WRITERS, write ?? read],
    ['slow-readers', 'slowReader', SLOW_READERS, readLarge],
    ['idle', 'idle', IDLE_CONNECTIONS, read],
  ] as const;
  return rows.flatMap(([name, habit, connections, step]) =>
    step === undefined
      ? []
      : [[`${port}/${name}`, { port, habit, connections, greeting, step, warmUpMs: WARM_UP_MS }]],
  );
}

function httpPort(target: string): PortRequests {
  return { greeting: http('GET /'), read: always(http(`GET ${target}`)) };
}

function http(line: string, body = ''): Buffer {
  return Buffer.from(`${line} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
}

export function jute<Request>(type: number, format: Format<Request>, request: Request): Buffer {
  return framed((writer) => {
    REQUEST_HEADER.write(writer, { xid: 1, type });
    format.write(writer, request);
  });
}
