/**
 * A TCP relay for the tests of all packages. Its address is known before its target starts and stays the same over restarts, and
 * its connections can be cut. Subclasses add other faults.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

export interface RelayedLink {
  /** From the caller. */
  readonly near: Socket;
  /** To the target. */
  readonly far: Socket;
}

export class Relay {
  targetHost = '127.0.0.1';
  /** Undefined while the target is down. */
  targetPort: number | undefined;
  /** Refuses new connections, whether the target runs or not. */
  isHidden = false;
  /** Those with an end that is still open. */
  readonly links = new Set<RelayedLink>();
  private readonly sockets = new Set<Socket>();
  private readonly server = createServer({ noDelay: true }, (near) => this.accept(this.own(near)));

  /** On 127.0.0.1. Default: a free port. */
  async listen(port = 0): Promise<this> {
    await once(this.server.listen(port, '127.0.0.1'), 'listening');
    return this;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  /** New connections go to the first of these endpoints, each a URL or `host:port`. */
  leadTo(endpoints: string): this {
    const first = endpoints.split(',')[0]!;
    const { hostname, port } = new URL(first.includes('://') ? first : `http://${first}`);
    if (port === '') throw new Error(`${first} names no port`);
    this.targetHost = hostname;
    this.targetPort = Number(port);
    return this;
  }

  /** Ends all connections. New ones can be opened. */
  disconnect(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  /** Ends all connections, and refuses new ones until there is a target again. */
  cut(): void {
    this.targetPort = undefined;
    this.disconnect();
  }

  close(): void {
    this.cut();
    this.server.close();
  }

  /** Connects a caller to the target, or refuses it. */
  protected accept(near: Socket): RelayedLink | undefined {
    if (this.isHidden || this.targetPort === undefined) return void near.destroy();
    const far = this.own(connect({ host: this.targetHost, port: this.targetPort, noDelay: true }));
    const link = { near, far };
    this.links.add(link);
    for (const [one, other] of [
      [near, far],
      [far, near],
    ] as const)
      one.on('close', () => {
        if (other.destroyed) this.links.delete(link);
        else this.passClose(other);
      });
    near.pipe(far);
    this.passAnswers(link);
    return link;
  }

  protected passAnswers({ near, far }: RelayedLink): void {
    far.pipe(near);
  }

  /** One end has closed. The other follows at once, as when a process dies. */
  protected passClose(other: Socket): void {
    other.destroySoon();
  }

  private own(socket: Socket): Socket {
    this.sockets.add(socket);
    return socket.on('error', () => {}).on('close', () => this.sockets.delete(socket));
  }
}
