/** Relays in front of the members' peer ports, which can silence all connections from and to one member. */
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';

export class CuttableNetwork {
  private readonly servers: Server[] = [];
  /** With the first bytes of their connection, which have the ids of both members. */
  private readonly sockets = new Map<Socket, Buffer>();
  private cutOff: Buffer | undefined;

  async relay({ from, to }: { readonly from: number; readonly to: number }): Promise<void> {
    const server = createServer({ noDelay: true }, (socket) => {
      socket.on('error', () => {}).once('data', (hello: Buffer) => this.forward(socket, hello, to));
    });
    this.servers.push(server);
    await once(server.listen(from, '127.0.0.1'), 'listening');
  }

  cut(memberId: string): void {
    this.cutOff = Buffer.from(memberId, 'hex');
    for (const [socket, hello] of this.sockets) if (this.isCut(hello)) socket.unpipe();
  }

  heal(): void {
    for (const [socket, hello] of this.sockets) if (this.isCut(hello)) socket.destroy();
    this.cutOff = undefined;
  }

  close(): void {
    for (const server of this.servers) server.close();
    for (const socket of this.sockets.keys()) socket.destroy();
  }

  private isCut(hello: Buffer): boolean {
    return this.cutOff !== undefined && hello.includes(this.cutOff);
  }

  private forward(near: Socket, hello: Buffer, port: number): void {
    this.sockets.set(near, hello);
    if (this.isCut(hello)) return;
    const far = connect({ host: '127.0.0.1', port, noDelay: true }).on('error', () => {});
    this.sockets.set(far, hello);
    far.write(hello);
    for (const [one, other] of [
      [near, far],
      [far, near],
    ] as const) {
      one.pipe(other);
      one.on('close', () => {
        this.sockets.delete(one);
        if (!this.isCut(hello)) other.destroySoon();
      });
    }
  }
}
