/**
 * Connects to any address: a port of a host, or a Unix socket.
 * For a host with several addresses, Node tries one after the other and gives up on each but the last after 250 ms,
 * so a host behind a slow link is never reached. Here the attempts overlap instead.
 */

import type { LookupAddress } from 'node:dns';
import { connect, isIP, type Socket } from 'node:net';
import { firstSuccess } from './first-success.ts';
import { addressesOf } from './localhost.ts';
import type { SocketAddress, TcpAddress } from './socket-address.ts';

/** Resolves to a connected socket. Rejects with the system's error, or when the signal aborts. */
export async function openSocket(address: SocketAddress, signal: AbortSignal): Promise<Socket> {
  if ('path' in address) return await socketReady(connect({ path: address.path }), 'connect', signal);
  return await connectToHost({ host: address.ip ?? address.host, port: address.port }, signal);
}

/** The delay between two attempts that RFC 8305 (section 5) recommends. */
const ADDRESS_STAGGER_MS = 250;

export interface HostResolution {
  /** The addresses of a name, preferred ones first. */
  addressesOf(host: string): Promise<readonly LookupAddress[]>;
  connect(place: { readonly host: string; readonly port: number }): Socket;
  readonly staggerMs: number;
}

const SYSTEM: HostResolution = {
  addressesOf: (host) => addressesOf(host),
  connect: (place) => connect({ ...place, noDelay: true }),
  staggerMs: ADDRESS_STAGGER_MS,
};

/** Resolves to a connected socket. Rejects with the system's error, or when the signal aborts. */
export async function connectToHost(
  { host, port }: TcpAddress,
  signal: AbortSignal,
  system: HostResolution = SYSTEM,
): Promise<Socket> {
  const addresses =
    isIP(host) === 0 ? alternating(await unlessAborted(system.addressesOf(host), signal)) : [host];
  const first = await firstSuccess(
    addresses.map(
      (address) => (calledOff) => socketReady(system.connect({ host: address, port }), 'connect', calledOff),
    ),
    { staggerMs: system.staggerMs, signal, discard: (late) => late.destroy() },
  );
  if (first.kind === 'success') return first.result;
  const errors = first.errors as readonly NodeJS.ErrnoException[];
  // A machine without IPv6 reports that for every such address. The other errors say why there is no connection.
  throw errors.find(({ code }) => code !== 'ENETUNREACH' && code !== 'EADDRNOTAVAIL') ?? errors[0]!;
}

/** Stops waiting at the signal, for work that cannot be stopped, such as that of the system's resolver. */
export function unlessAborted<Result>(work: Promise<Result>, signal: AbortSignal): Promise<Result> {
  return new Promise((resolve, reject) => {
    const giveUp = (): void => reject(new Error('given up'));
    if (signal.aborted) giveUp();
    signal.addEventListener('abort', giveUp, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', giveUp));
  });
}

/** IPv6 and IPv4 alternating, starting with the family that the system prefers. */
function alternating(addresses: readonly LookupAddress[]): string[] {
  const preferred = addresses.filter(({ family }) => family === addresses[0]!.family);
  const others = addresses.filter(({ family }) => family !== addresses[0]!.family);
  return Array.from({ length: Math.max(preferred.length, others.length) }, (_, at) => [
    preferred[at],
    others[at],
  ])
    .flat()
    .flatMap((address) => (address === undefined ? [] : [address.address]));
}

/** Waits until a connecting socket is ready. Rejects with the socket's error. The signal destroys the socket. */
export function socketReady<Ready extends Socket>(
  socket: Ready,
  event: 'connect' | 'secureConnect',
  signal: AbortSignal,
): Promise<Ready> {
  return new Promise((resolve, reject) => {
    const giveUp = (): void => void socket.destroy(new Error('given up'));
    const failed = (error: Error): void => {
      signal.removeEventListener('abort', giveUp);
      reject(error);
    };
    socket.once('error', failed);
    socket.once(event, () => {
      signal.removeEventListener('abort', giveUp);
      socket.off('error', failed);
      resolve(socket);
    });
    if (signal.aborted) giveUp();
    else signal.addEventListener('abort', giveUp, { once: true });
  });
}
