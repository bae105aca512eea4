/** Bounds the memory of the handshakes at one port. A client that begins very many waits for its own to end. */
import type { Socket } from 'node:net';
import { sourceOf, UnprovedSockets } from '../sockets/connection-budget.ts';
import { HANDSHAKES_MAX } from './limits.ts';

export class HandshakePlaces {
  private readonly underWay: UnprovedSockets;
  /** By source, oldest first. Each source here has handshakes under way, and the end of one lets the next begin. */
  private readonly waiting = new Map<string, Map<Socket, () => void>>();

  /** @param onDropped so many addresses are busy that a handshake had to make way */
  constructor(onDropped: (remoteAddress: string) => void) {
    this.underWay = new UnprovedSockets(HANDSHAKES_MAX, onDropped);
  }

  /** Calls `begin` when the connection has a place. The place is taken until `free` is called or the socket closes. */
  take(socket: Socket, begin: (free: () => void) => void): void {
    const source = sourceOf(socket.remoteAddress ?? '');
    const free = (): void => {
      socket.off('close', free);
      this.waiting.get(source)?.delete(socket);
      this.underWay.release(socket);
      this.beginWaiting(source);
    };
    socket.once('close', free);
    this.waiting.set(
      source,
      (this.waiting.get(source) ?? new Map()).set(socket, () => begin(free)),
    );
    this.beginWaiting(source);
  }

  private beginWaiting(source: string): void {
    const { underWay, waiting } = this;
    for (const [socket, begin] of waiting.get(source) ?? []) {
      // An address waits once it holds as many places as are still free. Its first handshake never waits.
      if (underWay.countOf(source) >= Math.max(1, HANDSHAKES_MAX - underWay.size)) return;
      waiting.get(source)?.delete(socket);
      if (socket.destroyed) continue;
      underWay.admit(socket);
      begin();
    }
    waiting.delete(source);
  }
}
