/**
 * Finds unused TCP ports. They are below the range for outgoing connections, because on a busy machine a port in that range could be
 * taken again at any moment. A port stays claimed until this process ends, so no other test gets it before its server listens, or
 * while that restarts.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

const FIRST_PORT = 10_000;
const PORT_COUNT = 22_000;

export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}

function freePort(): Promise<number> {
  return freePortsFrom([0]);
}

/** A port N such that N plus each of these offsets is free. */
export async function freePortsFrom(offsets: readonly number[]): Promise<number> {
  const isFree = async (port: number): Promise<boolean> => (await claim(port)) && (await isUnused(port));
  for (;;) {
    const port = FIRST_PORT + Math.floor(Math.random() * (PORT_COUNT - Math.max(...offsets)));
    if (!(await Promise.all(offsets.map((offset) => isFree(port + offset)))).includes(false)) return port;
  }
}

/** A claim is a UDP socket on another port, which leaves the port itself to servers of TCP and UDP. */
async function claim(port: number): Promise<boolean> {
  const socket = createSocket('udp4');
  const isClaimed = await listens(socket.bind(port + PORT_COUNT, '127.0.0.1'));
  if (isClaimed) socket.unref();
  else socket.close();
  return isClaimed;
}

async function isUnused(port: number): Promise<boolean> {
  const server = createServer().listen(port, '127.0.0.1');
  if (!(await listens(server))) return false;
  await once(server.close(), 'close');
  return true;
}

/** False if the address is in use. */
async function listens(listener: NodeJS.EventEmitter): Promise<boolean> {
  try {
    await once(listener, 'listening');
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return false;
    throw error;
  }
}
