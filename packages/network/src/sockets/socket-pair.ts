/** Sockets that can be handed to another process. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** After one of two joined sockets has closed, the other's peer has this long to read the rest. */
const LAST_BYTES_MS = 5_000;

/** Two connected sockets, both paused. Node has no `socketpair`, and on Windows it can hand over only those of TCP. */
export async function socketPair(): Promise<[Socket, Socket]> {
  const server = createServer({ noDelay: true, pauseOnConnect: true });
  const accepted: Socket[] = [];
  server.on('connection', (socket) => accepted.push(socket.on('error', () => {})));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  try {
    const { port } = server.address() as AddressInfo;
    const near = connect({ host: '127.0.0.1', port, noDelay: true }).pause();
    await once(near, 'connect');
    near.on('error', () => {});
    for (;;) {
      // Any program on this machine may have connected meanwhile.
      const at = accepted.findIndex(
        (one) => one.remotePort === near.localPort && one.remoteAddress === near.localAddress,
      );
      if (at >= 0) return [near, accepted.splice(at, 1)[0]!];
      await once(server, 'connection');
    }
  } finally {
    server.close();
    for (const stranger of accepted) stranger.destroy();
  }
}

/** Closes the socket in this process. Its peer must have sent nothing that this process has read ahead. */
export function giveSocket(child: ChildProcess, message: object, socket: Socket): void {
  const inner = socket as { _handle?: { readStop?(): void }; server?: unknown };
  // A paused socket still reads ahead, and Node drops what it reads while the socket is on its way.
  inner._handle?.readStop?.();
  // Otherwise the server would count the socket's end twice, and never close.
  inner.server = undefined;
  if (child.connected) child.send(message, socket, () => socket.destroy());
  else socket.destroy();
}

/** Passes the bytes and the end of each socket to the other. */
export function joinSockets(one: Socket, other: Socket): void {
  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const) {
    from.pipe(to);
    from.once('close', () => {
      if (to.destroyed) return;
      to.destroySoon();
      setTimeout(() => to.destroy(), LAST_BYTES_MS).unref();
    });
  }
}
