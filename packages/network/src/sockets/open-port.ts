/**
 * Starts listening on an address. A killed process leaves the file of its Unix socket behind: a file on which no
 * process listens is replaced, a socket in use counts as an address that is taken, and any other file is left alone.
 * Node removes the file when the server closes.
 */
import { linkSync, lstatSync, renameSync, rmSync, type Stats } from 'node:fs';
import { connect, type Server } from 'node:net';
import { listeningHost } from './localhost.ts';
import { SOCKET_PATH_BYTES_MAX, type SocketAddress } from './socket-address.ts';

/** The system lowers it to its own limit. Node's 511 drops connections when the clients of a dead member all come at once. */
const BACKLOG = 65_535;

let accepted = 0;

/** The connections that all ports of this thread have accepted. */
export function acceptedCount(): number {
  return accepted;
}

/** Rejects if the address cannot be used; with code `EADDRINUSE` if it is taken. */
export async function openPort(server: Server, address: SocketAddress): Promise<void> {
  const place =
    'path' in address
      ? { path: address.path }
      : { host: await listeningHost(address.host), port: address.port };
  if ('path' in address) await clearPath(address.path);
  server.on('connection', () => accepted++);
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen({ ...place, backlog: BACKLOG }, () => {
      server.off('error', reject);
      resolve();
    });
  });
}

async function clearPath(path: string): Promise<void> {
  if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX)
    throw new Error(`the path of a socket can have ${SOCKET_PATH_BYTES_MAX} bytes, and ${path} is longer`);
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found === undefined) return;
  if (!found.isSocket()) throw new Error(`${path} is there already, and is no socket: choose another name`);
  if (await isListenedAt(path)) throw taken(path);
  removeStale(path, found);
}

function isListenedAt(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ path });
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    // Any other error can come from a socket in use: its queue is full, or we may not access it.
    socket.once('error', ({ code }: NodeJS.ErrnoException) =>
      resolve(code !== 'ECONNREFUSED' && code !== 'ENOENT'),
    );
  });
}

/**
 * Two processes may find the same stale file and both get here. The one that moved the other's new socket away puts
 * it back.
 */
function removeStale(path: string, stale: Stats): void {
  const aside = `${path}.${process.pid}`;
  try {
    renameSync(path, aside);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return;
    throw error;
  }
  const moved = lstatSync(aside);
  const isOther = moved.ino !== stale.ino || moved.mtimeMs !== stale.mtimeMs;
  if (isOther) linkSync(aside, path);
  rmSync(aside, { force: true });
  if (isOther) throw taken(path);
}

function taken(path: string): Error {
  return Object.assign(new Error(`another process listens at ${path}`), { code: 'EADDRINUSE' });
}

/** The port on which a server listens; 0 if it does not listen, or on a Unix socket. */
export function listeningPort(server: Server): number {
  const address = server.address();
  return typeof address === 'object' && address !== null ? address.port : 0;
}
