/** Relays in front of the members' peer ports, which can silence all connections from and to one member. */
import type { Socket } from 'node:net';
import { Relay } from '@synod/network/test/relay.ts';

export class CuttableNetwork {
  private readonly relays: SilencingRelay[] = [];

  async relay({ from, to }: { readonly from: number; readonly to: number }): Promise<void> {
    this.relays.push(await new SilencingRelay().leadTo(`127.0.0.1:${to}`).listen(from));
  }

  cut(memberId: string): void {
    for (const relay of this.relays) relay.silence(Buffer.from(memberId, 'hex'));
  }

  heal(): void {
    for (const relay of this.relays) relay.heal();
  }

  close(): void {
    for (const relay of this.relays) relay.close();
  }
}

class SilencingRelay extends Relay {
  /** Each socket with the first bytes of its connection, which have the ids of both members. */
  private readonly hellos = new Map<Socket, Buffer>();
  private silenced: Buffer | undefined;

  silence(memberId: Buffer): void {
    this.silenced = memberId;
    for (const socket of this.hellos.keys()) if (this.isSilenced(socket)) socket.unpipe();
  }

  heal(): void {
    for (const socket of this.hellos.keys()) if (this.isSilenced(socket)) socket.destroy();
    this.silenced = undefined;
  }

  protected override accept(near: Socket): undefined {
    near.once('data', (hello: Buffer) => {
      this.remember(near, hello);
      const link = this.isSilenced(near) ? undefined : super.accept(near);
      if (link !== undefined) this.remember(link.far, hello).write(hello);
    });
  }

  protected override passClose(other: Socket): void {
    if (!this.isSilenced(other)) super.passClose(other);
  }

  private remember(socket: Socket, hello: Buffer): Socket {
    this.hellos.set(socket, hello);
    return socket.on('close', () => this.hellos.delete(socket));
  }

  private isSilenced(socket: Socket): boolean {
    return this.silenced !== undefined && this.hellos.get(socket)?.includes(this.silenced) === true;
  }
}
