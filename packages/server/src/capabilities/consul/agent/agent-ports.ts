/** An agent's TCP ports: that of the HTTP API, and those whose bytes go to a member unread, so that TLS stays end to end. */
import { createServer, type Socket } from 'node:net';
import { DEAD_PEER_MS } from '@synod/network/http1/limits.ts';
import { listeningPort, openPort } from '@synod/network/sockets/open-port.ts';
import type { TcpAddress } from '@synod/network/sockets/socket-address.ts';
import type { Listener } from '../../../host/listeners.ts';

export async function openTcpPort(
  address: TcpAddress,
  accept: (socket: Socket) => void,
  onTrouble: (error: Error) => void,
): Promise<Listener> {
  const server = createServer(
    { noDelay: true, allowHalfOpen: true, keepAlive: true, keepAliveInitialDelay: DEAD_PEER_MS },
    accept,
  );
  await openPort(server, address);
  server.on('error', onTrouble);
  return { ports: [listeningPort(server)], close: () => void server.close() };
}

export async function passThrough(client: Socket, opening: Promise<Socket | undefined>): Promise<void> {
  client.on('error', () => client.destroy());
  const member = await opening;
  if (member === undefined || client.destroyed) {
    member?.destroy();
    client.destroy();
    return;
  }
  member.setKeepAlive(true, DEAD_PEER_MS).on('error', () => client.destroy());
  member.on('close', () => client.destroySoon());
  client.on('close', () => member.destroySoon());
  client.pipe(member).pipe(client);
}
