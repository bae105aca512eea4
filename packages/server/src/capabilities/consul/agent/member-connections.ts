/** An agent's connections to one member. Tells a request that was never sent from one whose outcome is unknown. */
import { Agent, type IncomingMessage, type OutgoingHttpHeaders, request } from 'node:http';
import { isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { openSocket, socketReady } from '@synod/network/sockets/open-socket.ts';
import { hostOf, isSecureUrl, portOf } from '@synod/network/sockets/socket-url.ts';

const CONNECT_MS = 3_000;
/** An unused connection is closed before a firewall on the way forgets it. */
const IDLE_MS = 30_000;
const IDLE_CONNECTIONS_MAX = 16;

/** The URLs of a member. */
export type MemberDoors = Readonly<
  Record<'clients' | 'consul' | 'postgres' | 'sqs' | 's3' | 'webdav', string>
>;

export interface RequestToMember {
  readonly method: string;
  readonly path: string;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: Uint8Array | string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** No byte of the request has left this host. */
export class NeverSent extends Error {}

export class MemberConnections {
  readonly doors: MemberDoors;
  /** The connections that the agent forwards. */
  private readonly pipes = new Set<Socket>();
  private readonly pool = new Agent({
    keepAlive: true,
    timeout: IDLE_MS,
    maxFreeSockets: IDLE_CONNECTIONS_MAX,
  });

  /** @param authorities gives the current ones, as PEM */
  constructor(doors: MemberDoors, authorities: () => string) {
    this.doors = doors;
    const host = hostOf(doors.consul);
    const open = async (port: number): Promise<Socket> => {
      const signal = AbortSignal.timeout(CONNECT_MS);
      const socket = await openSocket({ host, port }, signal);
      if (!isSecureUrl(doors.consul)) return socket;
      const name = isIP(host) === 0 ? { servername: host } : {};
      return socketReady(
        connectTls({ socket, host, ...name, ca: authorities(), ALPNProtocols: ['http/1.1'] }),
        'secureConnect',
        signal,
      );
    };
    this.pool.createConnection = ({ port }, done) =>
      void open(Number(port)).then(
        (socket) => done!(null, socket),
        (error: Error) => done!(new NeverSent(error.message), undefined as never),
      );
  }

  get isInUse(): boolean {
    return this.pipes.size > 0 || Object.values(this.pool.sockets).some((sockets) => sockets?.length);
  }

  /** Resolves when the head of the answer has come. */
  send(
    { body, ...options }: RequestToMember,
    door: 'consul' | 'clients' = 'consul',
  ): Promise<IncomingMessage> {
    const url = this.doors[door];
    return new Promise((resolve, reject) => {
      request({ ...options, host: hostOf(url), port: portOf(url), agent: this.pool }, resolve)
        .on('error', reject)
        .end(body);
    });
  }

  /** A plain TCP connection. */
  async openPipe(door: keyof MemberDoors): Promise<Socket> {
    const url = this.doors[door];
    const socket = await openSocket(
      { host: hostOf(url), port: portOf(url) },
      AbortSignal.timeout(CONNECT_MS),
    );
    this.pipes.add(socket);
    return socket.on('close', () => this.pipes.delete(socket));
  }

  /** Open requests fail. New ones can be sent. */
  endRequests(): void {
    this.pool.destroy();
  }

  endAll(): void {
    this.endRequests();
    for (const socket of this.pipes) socket.destroy();
  }
}
